package querylog

import (
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// truncation removes data that identifies a client. ipv6Bits is at most 64, which also
// removes the IPv4 address from mapped and Teredo addresses.
type truncation struct{ ipv4Bits, ipv6Bits int }

func (t *truncation) bits(a netip.Addr) int {
	switch b := a.As16(); {
	case a.Is4():
		return t.ipv4Bits
	case b[0] == 0x20 && b[1] == 0x02: // 6to4: an IPv4 address follows (RFC 3056)
		return min(t.ipv6Bits, 16+t.ipv4Bits)
	}
	return t.ipv6Bits
}

func (t *truncation) address(a netip.Addr) netip.Addr {
	return netip.PrefixFrom(a, t.bits(a)).Masked().Addr()
}

// message returns a DNS message with a shortened client subnet. Of a query, it keeps only
// the first question and the OPT record. Of a malformed message, it keeps only the ID and
// the flags, because an address could be anywhere in the rest.
// Entries that were logged before truncation was enabled are not changed.
func (t *truncation) message(wire []byte) []byte {
	if len(wire) == 0 {
		return nil
	}
	var m dns.Msg
	if dnswire.Unpack(&m, wire) == nil {
		opt := m.IsEdns0()
		if !m.Response {
			m.Question, m.Answer, m.Ns = m.Question[:min(len(m.Question), 1)], nil, nil
			m.Extra = slices.DeleteFunc(m.Extra, func(rr dns.RR) bool { return rr != dns.RR(opt) })
		}
		if opt != nil {
			opt.Option = t.options(opt.Option, m.Response)
		}
		m.Compress = true
		if out, err := m.Pack(); err == nil {
			return out
		}
	}
	var header [12]byte
	copy(header[:4], wire)
	return header[:]
}

// options keeps the EDNS options that are known to be harmless. Cookies identify a client,
// and some forwarders send its IP or MAC address in a private option.
// Apart from the client subnet, only a reply's NSID, TCP keepalive and extended errors are kept.
func (t *truncation) options(all []dns.EDNS0, reply bool) (kept []dns.EDNS0) {
	for _, option := range all {
		switch o := option.(type) {
		case *dns.EDNS0_SUBNET:
			a, _ := netip.AddrFromSlice(o.Address)
			if o.Family == 1 {
				a = a.Unmap()
			}
			o.SourceNetmask = min(o.SourceNetmask, uint8(t.bits(a))) // Pack masks the address
			kept = append(kept, o)
		case *dns.EDNS0_NSID, *dns.EDNS0_EDE, *dns.EDNS0_TCP_KEEPALIVE:
			if reply { // in a query, the client chooses their contents
				kept = append(kept, o)
			}
		}
	}
	return kept
}
