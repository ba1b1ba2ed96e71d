package l4_test

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"meridian/gateway/l4"
	"meridian/gateway/wire/proxyheader"
)

// TestProxyHeader checks that the client's address is accepted only from trusted
// proxies.
func TestProxyHeader(t *testing.T) {
	t.Parallel()
	source, there := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 4711}, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 443}
	format := func(h *proxyproto.Header) string {
		b, err := h.Format()
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	var senders proxyheader.Senders
	w := start(t, map[string]string{"echo": echo(t)},
		func(o *l4.Options) {
			o.Trusted, o.Senders = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, &senders
		},
		l4.Listener{Name: "l", Target: "echo", AcceptProxy: true})
	for name, header := range map[string]string{
		"v1": format(proxyproto.HeaderProxyFromAddrs(1, source, there)),
		"v2": format(proxyproto.HeaderProxyFromAddrs(2, source, there)),
	} {
		c := w.connect("l")
		_, _ = io.WriteString(c, header+"with the header ")
		_, _ = io.WriteString(c, "and after it")
		_ = c.CloseWrite()
		if got, err := io.ReadAll(c); string(got) != "with the header and after it" || err != nil {
			t.Errorf("%s: got %q and %v, want all but the header", name, got, err)
		}
		if got := w.last(); got.Client.String() != "192.0.2.7:4711" || got.Received != 28 {
			t.Errorf("%s: got %+v, want the client of the header", name, got)
		}
	}

	c := w.connect("l") // a balancer's check with a header of its own
	_, _ = io.WriteString(c, format(&proxyproto.Header{Version: 2, Command: proxyproto.LOCAL}))
	_ = c.CloseWrite()
	if got, err := io.ReadAll(c); len(got) != 0 || err != nil {
		t.Errorf("LOCAL: got %q and %v, want a stream without octets", got, err)
	}
	if got := w.last(); got.Client.String() != c.LocalAddr().String() || got.Reason != "" {
		t.Errorf("LOCAL: got %+v, want the address of the balancer itself", got)
	}

	c = w.connect("l")
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\n")
	wantReset(t, c)
	if got := w.last(); got.Reason != l4.ReasonProxyHeader {
		t.Errorf("no header: got %+v", got)
	}

	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}
	other, err := from.DialContext(t.Context(), "tcp", w.address("l"))
	if err == nil {
		if _, err = io.WriteString(other, format(proxyproto.HeaderProxyFromAddrs(1, source, there))); err == nil {
			_, err = io.ReadAll(other)
		}
		other.Close()
	}
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("not trusted: got %v, want %v", err, syscall.ECONNRESET)
	}
	if got := w.last(); got.Reason != l4.ReasonProxyHeader || got.Client.Addr().String() != "127.0.0.9" {
		t.Errorf("not trusted: got %+v", got)
	}
	for try := 0; try < 20 && senders.Refusals(time.Time{}) == nil; try++ { // a busy machine may send the header too late
		if other, err := from.DialContext(t.Context(), "tcp", w.address("l")); err == nil {
			_, _ = io.WriteString(other, format(proxyproto.HeaderProxyFromAddrs(1, source, there)))
			_, _ = io.ReadAll(other)
			other.Close()
		}
	}
	if got := senders.Refusals(time.Time{}); len(got) != 1 || got[0].From.String() != "127.0.0.9" || got[0].AllClients {
		t.Errorf("got the refusals %+v, want one of 127.0.0.9 beside accepted clients", got)
	}
}
