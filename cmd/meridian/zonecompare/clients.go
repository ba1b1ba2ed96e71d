package zonecompare

import "net/netip"

// client is a network on whose behalf queries are sent. No packet is sent to it.
type client struct {
	country string
	network netip.Prefix
}

// worldClients returns networks of universities and carriers that each lie in one country.
// There are 24 of them. Profiles are also queried for the networks of their Subnet endpoints, and for --client.
func worldClients() (out []client) {
	for _, c := range [][2]string{
		{"US", "128.32.0.0/16"},
		{"DE", "141.20.0.0/16"},
		{"JP", "133.11.0.0/16"},
		{"US", "128.59.0.0/16"},
		{"US", "128.83.0.0/16"},
		{"CA", "128.100.0.0/16"},
		{"MX", "132.248.0.0/16"},
		{"BR", "143.107.0.0/16"},
		{"AR", "157.92.0.0/16"},
		{"GB", "131.111.0.0/16"},
		{"FR", "134.157.0.0/16"},
		{"SE", "130.237.0.0/16"},
		{"ES", "147.96.0.0/16"},
		{"PL", "149.156.0.0/16"},
		{"ZA", "137.158.0.0/16"},
		{"EG", "41.32.0.0/16"},
		{"IL", "132.66.0.0/16"},
		{"IN", "14.139.0.0/16"},
		{"SG", "137.132.0.0/16"},
		{"CN", "166.111.0.0/16"},
		{"KR", "147.46.0.0/16"},
		{"AU", "129.78.0.0/16"},
		{"US", "2607:f140::/40"},
		{"DE", "2003:c0::/40"},
	} {
		out = append(out, client{c[0], netip.MustParsePrefix(c[1])})
	}
	return out
}

// subnet returns one of 256 subnets of the network, or always the same if it is too small.
func (c client) subnet(i int) netip.Prefix {
	bytes, bits := c.network.Masked().Addr().AsSlice(), 24
	if c.network.Addr().Is6() {
		bits = 48
	}
	if c.network.Bits() <= bits-8 {
		bytes[bits/8-1] = byte(i)
	}
	addr, _ := netip.AddrFromSlice(bytes)
	return netip.PrefixFrom(addr, max(bits, c.network.Bits()))
}

func (c client) String() string {
	if c.country == "" {
		return c.subnet(0).String()
	}
	return c.subnet(0).String() + " (" + c.country + ")"
}
