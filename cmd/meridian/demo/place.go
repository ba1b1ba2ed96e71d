package demo

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/routing"
)

// place is one of the demo's locations.
type place struct {
	ID      routing.LocationName
	Display string     // display name
	Addr    netip.Addr // address of the name server and the gateway
	Admin   netip.Addr // address of the admin API
	Primary bool       // its node is the primary
}

// places lists the locations. The first one's admin API is at the address that the CLI
// uses by default.
func places() []place {
	out := make([]place, 0, 3)
	for i, display := range []string{"West US 2", "West Europe", "Japan East"} {
		addr := netip.AddrFrom4([4]byte{127, 0, byte(i + 1), 1})
		p := place{ID: routing.ParseLocationName(display), Display: display, Addr: addr, Admin: addr, Primary: i == 0}
		if p.Primary {
			p.Admin = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
		out = append(out, p)
	}
	return out
}

// Network returns the prefix that the location's gateway addresses share, such as
// 127.0.3 for 127.0.3.1 and 127.0.3.2.
func (p place) Network() string { return strings.TrimSuffix(p.Addr.String(), ".1") }

// findPlace returns the index of a location, given its name ("West Europe") or ID
// (westeurope).
func findPlace(name string) (int, error) {
	var known []string
	for i, p := range places() {
		if p.ID == routing.ParseLocationName(name) {
			return i, nil
		}
		known = append(known, fmt.Sprintf("%s (%s)", p.ID, p.Display))
	}
	return 0, fmt.Errorf("unknown location %q; the demo's locations are %s", name, strings.Join(known, ", "))
}

// placeName returns the display name of the location with the given address, or the
// address itself if there is none.
func placeName(a netip.Addr) string {
	i := slices.IndexFunc(places(), func(p place) bool { return p.Addr == a })
	if i >= 0 {
		return places()[i].Display
	}
	return a.String()
}

// hostPort joins an address and a port.
func hostPort(a netip.Addr, port int) string { return a.String() + ":" + strconv.Itoa(port) }

// sampleClient is a client network. The demo uses universities and research networks,
// because their country does not change.
type sampleClient struct {
	Code    string // ISO 3166
	Country string
	Net     netip.Prefix // sent as the EDNS client subnet
}

// sampleClients returns clients in fifteen countries.
func sampleClients() []sampleClient {
	return []sampleClient{
		{"US", "United States", university(128, 32)},
		{"CA", "Canada", university(142, 150)},
		{"MX", "Mexico", university(132, 248)},
		{"DE", "Germany", university(141, 20)},
		{"FR", "France", university(193, 51)},
		{"GB", "United Kingdom", university(131, 111)},
		{"SE", "Sweden", university(130, 237)},
		{"IT", "Italy", university(131, 114)},
		{"ZA", "South Africa", university(146, 141)},
		{"JP", "Japan", university(133, 11)},
		{"KR", "South Korea", university(147, 46)},
		{"TW", "Taiwan", university(140, 112)},
		{"CN", "China", university(166, 111)},
		{"AU", "Australia", university(128, 250)},
		{"NZ", "New Zealand", university(130, 216)},
	}
}

// university returns a /24 within an institution's /16.
func university(a, b byte) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{a, b, 1, 0}), 24)
}
