package healthprobe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// maxDatagram is the size of the buffer for a reply.
const maxDatagram = 4 << 10

// datagramConn exchanges datagrams with one peer.
type datagramConn interface {
	io.ReadWriter
	SetReadDeadline(time.Time) error
}

// repeat sends a request until it gets a datagram for which isReply is true. It makes at least four
// attempts within the timeout, so that a lost packet is not a failure.
func (x *exchange) repeat(ctx context.Context, conn datagramConn, request []byte, isReply func([]byte) bool) error {
	start, buf := time.Now(), make([]byte, maxDatagram)
	deadline, _ := ctx.Deadline()
	pause := min(max(deadline.Sub(start), MinTimeout)/4, time.Second)
	for ctx.Err() == nil {
		if _, err := conn.Write(request); err != nil && !isFiltered(err) && ctx.Err() == nil {
			return err
		}
		_ = conn.SetReadDeadline(time.Now().Add(pause)) // fails only if Read does
		for ctx.Err() == nil {
			n, err := conn.Read(buf)
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if isFiltered(err) {
				continue
			}
			if err != nil {
				return err
			}
			if isReply(buf[:n]) {
				x.answered, x.phases.FirstByte = true, time.Since(start)
				return nil
			}
		}
	}
	return fmt.Errorf("no reply from %s", x.addr)
}

// isFiltered reports whether a firewall has stopped a datagram, which counts as a lost packet. Linux
// returns EPERM if a local rule drops it, and EACCES if an IPv6 host or router prohibits it.
func isFiltered(err error) bool { return errors.Is(err, os.ErrPermission) }
