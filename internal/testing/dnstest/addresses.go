package dnstest

import (
	"net/netip"
	"time"

	"github.com/miekg/dns"
)

// Addresses returns the A and AAAA records of a reply, and their TTL. If final is false, a resolver would ask
// again, because the reply is missing, truncated or an error other than NXDOMAIN.
func Addresses(reply []byte) (addresses []netip.Addr, ttl time.Duration, final bool) {
	var m dns.Msg
	if m.Unpack(reply) != nil || m.Truncated || m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError {
		return nil, 0, false
	}
	for _, record := range m.Answer {
		if h := record.Header(); h.Rrtype == dns.TypeA || h.Rrtype == dns.TypeAAAA {
			addresses = append(addresses, netip.MustParseAddr(dns.Field(record, 1)))
			ttl = time.Duration(h.Ttl) * time.Second
		}
	}
	return addresses, ttl, true
}

// ALPN returns the application protocols in the HTTPS record of a reply, or nil if it has none.
func ALPN(reply []byte) []string {
	var m dns.Msg
	if m.Unpack(reply) != nil || len(m.Answer) == 0 {
		return nil
	}
	if record, ok := m.Answer[0].(*dns.HTTPS); ok {
		for _, value := range record.Value {
			if alpn, ok := value.(*dns.SVCBAlpn); ok {
				return alpn.Alpn
			}
		}
	}
	return nil
}
