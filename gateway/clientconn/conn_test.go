package clientconn

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"unsafe"

	"meridian/gateway/headers"
)

// TestElementIsKept checks that a connection's cached Forwarded element changes with
// the host and scheme.
func TestElementIsKept(t *testing.T) {
	c := &Conn{Client: addrOf(&net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7})}
	for _, host := range []string{"a", "a", `b"`, "a"} {
		if got, want := c.ForwardedElement(host, "http"), headers.ForwardedElement(c.Client.Addr(), host, "http"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestIdleConnKeepsNoRequestHead checks that the cached host is a copy. The original is
// part of a string with all the request's headers.
func TestIdleConnKeepsNoRequestHead(t *testing.T) {
	host := ("api.contoso.com\r\nCookie: " + strings.Repeat("a", 8<<10))[:15]
	c := &Conn{Client: netip.MustParseAddrPort("192.0.2.1:1")}
	c.ForwardedElement(host, "http")
	if got := c.forwarded.Load().host; got != host || unsafe.StringData(got) == unsafe.StringData(host) {
		t.Errorf("got %q, want a separate copy of %q", got, host)
	}
}
