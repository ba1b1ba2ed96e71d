package dnswire

import (
	"net/netip"

	"github.com/miekg/dns"
)

// SubnetOption returns the EDNS option of a query on behalf of a client network
// (RFC 7871 §6).
func SubnetOption(client netip.Prefix) *dns.EDNS0_SUBNET {
	family := uint16(1)
	if client.Addr().Is6() {
		family = 2
	}
	return &dns.EDNS0_SUBNET{
		Code: dns.EDNS0SUBNET, Family: family, SourceNetmask: uint8(client.Bits()), Address: client.Masked().Addr().AsSlice(),
	}
}

// SubnetScope returns the length of the prefix for which a reply is valid.
func SubnetScope(reply *dns.Msg) uint8 {
	if opt := reply.IsEdns0(); opt != nil {
		for _, o := range opt.Option {
			if subnet, ok := o.(*dns.EDNS0_SUBNET); ok {
				return subnet.SourceScope
			}
		}
	}
	return 0
}
