package upstream

import (
	"net/netip"
	"testing"
)

// TestControlGuard only classifies addresses, and opens no connection.
func TestControlGuard(t *testing.T) {
	g := NewControlGuard([]netip.Prefix{netip.MustParsePrefix("169.254.20.10/32")})
	for address, want := range map[string]bool{
		"127.0.0.1": true, "::1": true, "0.0.0.0": true, "10.0.0.1": true, "169.254.20.10": true,
		"169.254.1.1": false, "::ffff:169.254.1.1": false, "64:ff9b::a9fe:101": false, "fe80::1%eth0": false, "fd00:ec2::254": false, "224.0.0.1": false,
	} {
		if err := g.Allows(netip.MustParseAddr(address)); (err == nil) != want {
			t.Errorf("%s: got %v; want allowed: %v", address, err, want)
		}
	}
}
