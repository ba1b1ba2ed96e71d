package bgp

import (
	"net/netip"
	"testing"

	"meridian/internal/testing/hosttest"
)

func TestIsAssignedWithNonlocalBind(t *testing.T) {
	ns := hosttest.NewNamespace(t, "198.18.1.10/32", "2001:db8:1::10/128")
	ns.Batch(t, "link add up0 type veth peer name up1", "link set up0 up", "link set up1 up",
		"address add 203.0.113.10/24 dev up0", "address add 203.0.113.11/24 dev up0", "route add default via 203.0.113.1",
		"address add 2001:db8::10/64 dev up0 nodad", "route add default via 2001:db8::1")
	for _, setting := range []string{"0", "1"} {
		hosttest.Run(t, "ip", "netns", "exec", string(ns), "sh", "-c",
			"echo "+setting+" | tee /proc/sys/net/ipv4/ip_nonlocal_bind /proc/sys/net/ipv6/ip_nonlocal_bind")
		ns.Inside(t, func() {
			for address, want := range map[string]bool{
				"198.18.1.10": true, "203.0.113.10": true, "203.0.113.11": true, "2001:db8:1::10": true, "2001:db8::10": true,
				"198.18.2.10": false, "203.0.113.12": false, "2001:db8:2::10": false, "2001:db8::11": false,
			} {
				if got := IsAssigned(netip.MustParseAddr(address)); got != want {
					t.Errorf("%s with ip_nonlocal_bind %s: got %t, want %t", address, setting, got, want)
				}
			}
		})
	}
}
