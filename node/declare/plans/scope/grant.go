package scope

import (
	"strings"

	"meridian/configs"
)

// Grant is a pattern for the destinations that a token may add to the plan.
type Grant configs.AddressGrant

// ParseGrants parses the values of --allow-address.
func ParseGrants(patterns []string) (out []Grant, _ error) {
	for _, text := range patterns {
		g, err := configs.ParseAddressGrant(text)
		if err != nil {
			return nil, err
		}
		out = append(out, Grant(g))
	}
	return out, nil
}

// matches reports whether g covers d. If exact is set, g must name a single host.
// ICMP has no port, so it matches only grants without one.
func (g Grant) matches(d destination, exact bool) bool {
	switch {
	case g.Port != "" && g.Port != d.port:
		return false
	case d.ip.IsValid():
		return g.Network.Contains(d.ip) && (!exact || g.Network.IsSingleIP())
	case strings.HasPrefix(g.Name, "*."):
		return !exact && isASCII(d.host) && strings.HasSuffix(d.host, g.Name[1:])
	case strings.HasSuffix(g.Name, "/*"):
		return strings.HasPrefix(d.host, strings.TrimSuffix(g.Name, "*"))
	}
	return g.Name != "" && g.Name == d.host
}
