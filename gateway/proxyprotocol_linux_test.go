package gateway

import (
	"net/netip"
	"testing"
)

// TestProxyProtocolIsNotSampled checks that the round-trip time to a load balancer is not
// attributed to its client.
func TestProxyProtocolIsNotSampled(t *testing.T) {
	t.Parallel()
	log := &sampleLog{}
	g := start(t, Options{
		Listen: []Listener{{Address: "127.0.0.1:0", AcceptProxy: true}}, Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		Router: routeFunc(here), Local: instant{}, Samples: log,
	})
	get := "GET / HTTP/1.1\r\nHost: a.example\r\n\r\n"
	if _, err := sendPrefix(t, g.Addrs()[0], headerOfClient+get).Read(make([]byte, 1)); err != nil || log.String() != "proxy" {
		t.Errorf("got samples %q and error %v, want one skipped as proxy", log, err)
	}
}
