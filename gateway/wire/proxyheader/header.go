package proxyheader

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/pires/go-proxyproto"
)

// Header holds the addresses in a PROXY protocol header. Both are zero if the header
// names no TCP client, as with the LOCAL command that load balancers use for their own
// health checks.
type Header struct {
	Client netip.AddrPort // IPv4 addresses are unmapped
	Local  netip.AddrPort // the address that the client connected to
}

// Errors that Read returns.
var (
	// ErrNoData means that the peer closed the connection without sending anything, as a
	// load balancer does when it checks whether the port is open.
	ErrNoData = errors.New("the peer closed the connection without sending data")
	// ErrMissing means that the peer sent something other than a header. None of its data
	// has been consumed.
	ErrMissing = errors.New("the connection does not begin with a PROXY protocol header")
)

const (
	signatureV1 = "PROXY "
	signatureV2 = "\r\n\r\n\x00\r\nQUIT\n"
	maxV1       = 107  // length of the longest version 1 header (PROXY protocol §2.1)
	fixedV2     = 16   // length of the fixed part of a version 2 header, which ends with the length of the rest
	maxV2       = 4096 // limit for the addresses and TLVs of a version 2 header
)

// Read reads the header at the start of c, which must be a socket. It skips TLVs. The
// caller sets the deadline, and decides whether the peer may send a header.
func Read(c net.Conn) (Header, error) {
	buffer := make([]byte, maxV1)
	start, err := peek(c, buffer)
	var raw []byte
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return Header{}, ErrNoData
	case err != nil:
	case mayBeginWith(start, signatureV1):
		raw, err = readV1(c, buffer)
	case mayBeginWith(start, signatureV2):
		raw, err = readV2(c, buffer)
	default:
		return Header{}, ErrMissing
	}
	if err != nil {
		return Header{}, fmt.Errorf("reading the PROXY protocol header: %w", err)
	}
	return parse(raw)
}

// mayBeginWith reports whether the data that has arrived so far matches a signature.
func mayBeginWith(data []byte, signature string) bool {
	n := min(len(data), len(signature))
	return string(data[:n]) == signature[:n]
}

// readV1 reads one line into buffer.
func readV1(c net.Conn, buffer []byte) ([]byte, error) {
	for n := 0; n < len(buffer); {
		next, err := peek(c, buffer[n:])
		if err != nil {
			return nil, err
		}
		end := bytes.IndexByte(next, '\n')
		if end >= 0 {
			next = next[:end+1]
		}
		if _, err := io.ReadFull(c, next); err != nil {
			return nil, err
		}
		if n += len(next); end >= 0 {
			return buffer[:n], nil
		}
	}
	return nil, fmt.Errorf("a version 1 header must not be longer than %d bytes", maxV1)
}

// readV2 reads a binary header, into buffer if it fits.
func readV2(c net.Conn, buffer []byte) ([]byte, error) {
	raw := buffer[:fixedV2]
	if _, err := io.ReadFull(c, raw); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(raw[fixedV2-2:]))
	switch {
	case !mayBeginWith(raw, signatureV2):
		return nil, errors.New("the version 2 signature is invalid")
	case n > maxV2:
		return nil, fmt.Errorf("the addresses and TLVs have %d bytes, but at most %d are allowed", n, maxV2)
	}
	raw = slices.Grow(raw, n)[:fixedV2+n]
	_, err := io.ReadFull(c, raw[fixedV2:])
	return raw, err
}

// parse returns the addresses in a complete header.
func parse(raw []byte) (Header, error) {
	h, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(raw), len(raw)))
	if err != nil {
		return Header{}, fmt.Errorf("parsing the PROXY protocol header: %w", err)
	}
	client, local, ok := h.TCPAddrs()
	if !ok || !h.Command.IsProxy() {
		return Header{}, nil
	}
	return Header{Client: unmapped(client), Local: unmapped(local)}, nil
}

func unmapped(a *net.TCPAddr) netip.AddrPort {
	p := a.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}

// peek waits for data on c and copies it to buffer without consuming it.
func peek(c net.Conn, buffer []byte) ([]byte, error) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return nil, fmt.Errorf("%T is not a socket", c)
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var n int
	var readErr error
	err = raw.Read(func(fd uintptr) bool {
		for {
			n, _, readErr = syscall.Recvfrom(int(fd), buffer, syscall.MSG_PEEK)
			if !errors.Is(readErr, syscall.EINTR) {
				return !errors.Is(readErr, syscall.EAGAIN)
			}
		}
	})
	switch {
	case err != nil:
		return nil, err
	case readErr != nil:
		return nil, readErr
	case n == 0:
		return nil, io.EOF
	}
	return buffer[:n], nil
}
