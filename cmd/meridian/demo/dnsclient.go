package demo

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// question is a DNS query for the IPv4 addresses of a name.
type question struct {
	name   dnswire.Name
	client netip.Prefix // IPv4 client subnet; omitted if zero
}

// answer holds the parts of a DNS response that the demo uses.
type answer struct {
	Rcode int
	Addrs []netip.Addr // from the A records, in order
	TTL   uint32       // TTL of the last A record, in seconds
	Scope int          // scope of the EDNS client subnet (RFC 7871); -1 if the option is absent
}

// first returns the first address, or the zero Addr if there is none.
func (a answer) first() netip.Addr {
	if len(a.Addrs) == 0 {
		return netip.Addr{}
	}
	return a.Addrs[0]
}

// message returns the question as a DNS message.
func (q question) message() *dns.Msg {
	m := new(dns.Msg).SetQuestion(string(q.name), dns.TypeA).SetEdns0(1232, false) // UDP payload size from RFC 9715
	m.RecursionDesired = false
	if q.client.IsValid() {
		opt := m.IsEdns0()
		opt.Option = append(opt.Option, dnswire.SubnetOption(q.client))
	}
	return m
}

// parseAnswer extracts an answer from a DNS response.
func parseAnswer(reply *dns.Msg) answer {
	a := answer{Rcode: reply.Rcode, Scope: -1}
	for _, rr := range reply.Answer {
		if r, ok := rr.(*dns.A); ok {
			addr, _ := netip.AddrFromSlice(r.A.To4())
			a.Addrs, a.TTL = append(a.Addrs, addr), r.Hdr.Ttl
		}
	}
	slices.SortFunc(a.Addrs, netip.Addr.Compare) // servers vary the order
	if opt := reply.IsEdns0(); opt != nil {
		for _, o := range opt.Option {
			if subnet, ok := o.(*dns.EDNS0_SUBNET); ok {
				a.Scope = int(subnet.SourceScope)
			}
		}
	}
	return a
}

// queryTimeout is the timeout of a DNS query.
const queryTimeout = 2 * time.Second

// query sends a query to the site's name server over UDP.
func (s *site) query(q question) (answer, error) { return s.queryOver("udp", q) }

// queryOver is like query for the network udp or tcp.
func (s *site) queryOver(network string, q question) (answer, error) {
	c := dns.Client{Net: network, Timeout: queryTimeout}
	reply, _, err := c.Exchange(q.message(), s.dns)
	if err != nil {
		return answer{}, fmt.Errorf("querying %s for %s over %s: %w", s.dns, q.name, network, err)
	}
	return parseAnswer(reply), nil
}

// profileName returns the DNS name of a profile in the demo's zone.
func profileName(p routing.ProfileName) dnswire.Name {
	return dnswire.Name(string(p) + "." + zoneName)
}

// sweep returns the gateway address that a name server gives to each client.
func sweep(s *site, clients []sampleClient) ([]netip.Addr, error) {
	out := make([]netip.Addr, len(clients))
	for i, c := range clients {
		a, err := s.query(question{name: profileName(serviceName), client: c.Net})
		if err != nil {
			return nil, err
		}
		out[i] = a.first()
	}
	return out, nil
}
