package proxyheader

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
)

// v2 returns a version 2 header.
func v2(command, family byte, rest string) string {
	return signatureV2 + string([]byte{0x20 | command, family, byte(len(rest) >> 8), byte(len(rest))}) + rest
}

const addressesV4 = "\xc0\x00\x02\x07\xc0\x00\x02\x01\x12\x67\x01\xbb" // from 192.0.2.7:4711 to 192.0.2.1:443

// oneByteReads is a socket that returns one byte per call to Read.
type oneByteReads struct{ *net.TCPConn }

func (c oneByteReads) Read(p []byte) (int, error) { return c.TCPConn.Read(p[:min(1, len(p))]) }

// receiving returns a socket on which the pieces arrive, followed by EOF.
func receiving(t *testing.T, pieces ...string) *net.TCPConn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	sender, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	go func() {
		defer sender.Close()
		for _, piece := range pieces {
			io.WriteString(sender, piece)
		}
	}()
	return c.(*net.TCPConn)
}

// TestRead checks that Read finds the client and consumes exactly the header, however
// the data is split.
func TestRead(t *testing.T) {
	t.Parallel()
	const payload = "GET / HTTP/1.1\r\n\r\n"
	for name, c := range map[string]struct{ header, client string }{
		"v1":               {"PROXY TCP4 192.0.2.7 192.0.2.1 4711 443\r\n", "192.0.2.7:4711"},
		"v1 IPv6":          {"PROXY TCP6 2001:db8::7 2001:db8::1 4711 443\r\n", "[2001:db8::7]:4711"},
		"v1 mapped":        {"PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.1 4711 443\r\n", "192.0.2.7:4711"},
		"v1 UNKNOWN":       {"PROXY UNKNOWN\r\n", ""},
		"v2":               {v2(1, 0x11, addressesV4), "192.0.2.7:4711"},
		"v2 with TLVs":     {v2(1, 0x11, addressesV4+"\xea\x00\x07\x01vpce-1"+"\x04\x02\x00"+strings.Repeat("\x00", 512)), "192.0.2.7:4711"},
		"v2 LOCAL":         {v2(0, 0, ""), ""},
		"v2 LOCAL and TLV": {v2(0, 0, "\x04\x00\x02\x00\x00"), ""},
		"v2 LOCAL address": {v2(0, 0x11, addressesV4), ""},
	} {
		want, _ := netip.ParseAddrPort(c.client)
		for _, conn := range []net.Conn{
			receiving(t, c.header+payload),
			oneByteReads{receiving(t, strings.Split(c.header+payload, "")...)},
		} {
			got, err := Read(conn)
			if rest, _ := io.ReadAll(conn); err != nil || got.Client != want || string(rest) != payload {
				t.Errorf("%s: got %v and %v, followed by %q; want %v, followed by the payload", name, got, err, rest, want)
			}
		}
	}
}

func TestReadErrors(t *testing.T) {
	t.Parallel()
	if _, err := Read(receiving(t)); !errors.Is(err, ErrNoData) {
		t.Errorf("no data: got %v, want %v", err, ErrNoData)
	}
	for _, data := range []string{"GET / HTTP/1.1\r\n", "PRI * HTTP/2.0\r\n", "\x16\x03\x01"} {
		c := receiving(t, data)
		_, err := Read(c)
		if rest, _ := io.ReadAll(c); !errors.Is(err, ErrMissing) || string(rest) != data {
			t.Errorf("%q: got %v with %q left, want %v with all data left", data, err, rest, ErrMissing)
		}
	}
	for _, c := range []struct{ data, want string }{
		{"PROXY TCP4 192.0.2.7", "EOF"},
		{"PROXY " + strings.Repeat("x", 200), "longer than 107"},
		{"PROXY TCP4 example.com 192.0.2.1 4711 443\r\n", "invalid address"},
		{v2(1, 0x11, addressesV4)[:20], "EOF"},
		{v2(1, 0x11, "short"), "invalid length"},
		{signatureV2 + "\x21\x11\xff\xff", "at most 4096"},
	} {
		if _, err := Read(receiving(t, c.data)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want an error with %q", c.data, err, c.want)
		}
	}
}
