package configs

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// AddressGrant is a pattern for the destinations that a team may add to the plan.
type AddressGrant struct {
	Network netip.Prefix
	Name    string // NAME, *.SUFFIX, NAMESPACE/NAME or NAMESPACE/*; empty if Network is set
	Port    string // empty for all ports
}

// ParseAddressGrant parses a value of --allow-address or allowedAddresses.
func ParseAddressGrant(text string) (g AddressGrant, _ error) {
	name := regexp.MustCompile(`^((\*\.)?([\w-]+\.)*[a-zA-Z][\w-]*|[a-zA-Z0-9-]+/(\*|[a-zA-Z][a-zA-Z0-9-]*))\.?$`)
	host := text
	if h, port, err := net.SplitHostPort(text); err == nil {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return g, fmt.Errorf("address %.80q: the port must be between 1 and 65535", text)
		}
		host, g.Port = h, strings.TrimLeft(port, "0")
	}
	ip, _ := netip.ParseAddr(host)
	g.Network, _ = netip.ParsePrefix(host) // invalid for all other forms
	switch {
	case len(text) > 260 || strings.ContainsAny(text, "% "):
		return g, fmt.Errorf("address %.80q: must have at most 260 characters, and no space or %%", text)
	case g.Network != g.Network.Masked():
		return g, fmt.Errorf("address %.80q is not the start of a network; did you mean %s?", text, g.Network.Masked())
	case g.Network.IsValid():
	case ip.IsValid():
		g.Network = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	case name.MatchString(host):
		g.Name = strings.TrimSuffix(lower(host), ".")
	default:
		return g, fmt.Errorf("address %.80q: must be an IP address, a CIDR, NAME, *.SUFFIX, NAMESPACE/NAME or "+
			"NAMESPACE/*, with an optional :PORT", text)
	}
	return g, nil
}
