package scope

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// Grant is a pattern for the destinations that a token may add to the plan.
type Grant struct {
	network netip.Prefix
	name    string // NAME, *.SUFFIX, NAMESPACE/NAME or NAMESPACE/*; empty if network is set
	port    string // empty for all ports
}

// ParseGrants parses the values of --allow-address.
func ParseGrants(patterns []string) (out []Grant, err error) {
	name := regexp.MustCompile(`^((\*\.)?([\w-]+\.)*[a-z][\w-]*|[a-z0-9-]+/(\*|[a-z][a-z0-9-]*))$`)
	for _, text := range patterns {
		host, g := text, Grant{}
		if h, port, err := net.SplitHostPort(text); err == nil {
			if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
				return nil, fmt.Errorf("address %.80q: the port must be between 1 and 65535", text)
			}
			host, g.port = h, strings.TrimLeft(port, "0")
		}
		d := newDestination(host, g.port, forRequests)
		g.network, _ = netip.ParsePrefix(host) // invalid for all other forms
		switch {
		case len(text) > 260 || strings.ContainsAny(text, "% "):
			return nil, fmt.Errorf("address %.80q: must have at most 260 characters, and no space or %%", text)
		case g.network != g.network.Masked():
			return nil, fmt.Errorf("address %.80q is not the start of a network; did you mean %s?", text, g.network.Masked())
		case g.network.IsValid():
		case d.ip.IsValid():
			g.network = netip.PrefixFrom(d.ip, d.ip.BitLen())
		case name.MatchString(d.host):
			g.name = d.host
		default:
			return nil, fmt.Errorf("address %.80q: must be an IP address, a CIDR, NAME, *.SUFFIX, NAMESPACE/NAME or NAMESPACE/*, with an optional :PORT", text)
		}
		out = append(out, g)
	}
	return out, nil
}

// matches reports whether g covers d. If exact is set, g must name a single host.
func (g Grant) matches(d destination, exact bool) bool {
	switch {
	case g.port != "" && g.port != d.port:
		return false
	case d.ip.IsValid():
		return g.network.Contains(d.ip) && (!exact || g.network.IsSingleIP())
	case strings.HasPrefix(g.name, "*."):
		return !exact && isASCII(d.host) && strings.HasSuffix(d.host, g.name[1:])
	case strings.HasSuffix(g.name, "/*"):
		return strings.HasPrefix(d.host, strings.TrimSuffix(g.name, "*"))
	}
	return g.name != "" && g.name == d.host
}
