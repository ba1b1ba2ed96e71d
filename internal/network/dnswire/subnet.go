package dnswire

import (
	"net/netip"

	"github.com/miekg/dns"
)

// SubnetOption returns the EDNS Client Subnet option for a query made on behalf of the given client
// network (RFC 7871 §6).
func SubnetOption(client netip.Prefix) *dns.EDNS0_SUBNET {
	family := uint16(1)
	if client.Addr().Is6() {
		family = 2
	}
	return &dns.EDNS0_SUBNET{
		Code: dns.EDNS0SUBNET, Family: family, SourceNetmask: uint8(client.Bits()), Address: client.Masked().Addr().AsSlice(),
	}
}

// SubnetScope returns the scope prefix length in a reply's EDNS Client Subnet option, or 0 if the
// reply has no such option. The scope is the number of client address bits that the answer depends
// on.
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
