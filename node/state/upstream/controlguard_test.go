package upstream

import (
	"net/netip"
	"testing"
)

// TestControlGuard only classifies addresses, and opens no connection.
func TestControlGuard(t *testing.T) {
	g := NewControlGuard([]netip.Prefix{netip.MustParsePrefix("169.254.42.42/32")})
	for address, want := range map[string]bool{
		"127.0.0.1": true, "::1": true, "0.0.0.0": true, "10.0.0.1": true, "169.254.42.42": true,
		"169.254.1.2": true, "::ffff:169.254.1.2": true, "fe80::1%eth0": true,
		"169.254.169.254": false, "::ffff:169.254.169.254": false, "64:ff9b::a9fe:a9fe": false, "fe80::a9fe:a9fe%eth0": false,
		"169.254.170.2": false, "169.254.170.23": false, "169.254.169.252": false, "169.254.0.23": false, "100.100.100.200": false,
		"fd00:c1::a9fe:a9fe": false, "fd00:a9fe:a9fe::1": false, "fd20:ce::254": false, "fd00:ec2::23": false, "fd00:ec2::254": false, "224.0.0.1": false,
	} {
		if err := g.Allows(netip.MustParseAddr(address)); (err == nil) != want {
			t.Errorf("%s: got %v; want allowed: %v", address, err, want)
		}
	}
}
