package upstream

import (
	"net"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"meridian/configs/nodefile"
)

func TestGuardAllows(t *testing.T) {
	g := NewGuard(&nodefile.Gateway{
		Advertise:       []netip.Addr{netip.MustParseAddr("203.0.113.10")},
		Listen:          []nodefile.GatewayListener{{Address: "10.0.0.7:80"}, {Address: ":443"}},
		AllowedBackends: []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16"), netip.MustParsePrefix("127.9.0.0/16")},
	})
	for address, want := range map[string]string{
		"127.0.0.1": "loopback", "::1": "loopback", "::ffff:127.0.0.1": "loopback", "2002:7f00:1::": "loopback",
		"169.254.169.254": "link-local", "fe80::1%eth0": "link-local", "64:ff9b::a9fe:a9fe": "link-local",
		"fd00:ec2::254": "metadata", "100.100.100.200": "metadata", "0.0.0.0": "unspecified", "ff02::1": "multicast",
		"203.0.113.10": "itself", "10.0.0.7": "itself",
		"10.0.0.5": "", "2001:db8::1": "", "10.9.9.9": "", "127.9.0.1": "",
	} {
		if err := g.Allows(netip.MustParseAddr(address)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}

// TestGuardDial checks that gateway.backend allows its own port only.
func TestGuardDial(t *testing.T) {
	listen := func() netip.AddrPort {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		return netip.MustParseAddrPort(l.Addr().String())
	}
	allowed, other := listen(), listen()
	g := NewGuard(&nodefile.Gateway{Backend: &url.URL{Scheme: "http", Host: allowed.String()}})
	c, err := g.Dial(t.Context(), "tcp", allowed)
	if err != nil {
		t.Fatalf("the port of gateway.backend: got %v, want a connection", err)
	}
	_ = c.Close()
	if _, err := g.Dial(t.Context(), "tcp", other); err == nil || !strings.Contains(err.Error(), "gateway.backends.allow") {
		t.Errorf("another port: got %v, want an error that names the setting", err)
	}
}
