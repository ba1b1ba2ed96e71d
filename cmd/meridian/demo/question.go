package demo

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// question is a query for the IPv4 addresses of a name, with a client subnet.
type question struct {
	name   dnswire.Name
	client netip.Prefix // IPv4; the zero Prefix sends none
}

// answer is the reply of a server.
type answer struct {
	Rcode int
	Addrs []netip.Addr // of A records, in the order of the reply
	TTL   uint32       // of the last of them, seconds
	Scope int          // of the EDNS client subnet (RFC 7871); -1 without the option
}

// first returns the first address, the zero Addr where there is none.
func (a answer) first() netip.Addr {
	if len(a.Addrs) == 0 {
		return netip.Addr{}
	}
	return a.Addrs[0]
}

// message returns the question as a message.
func (q question) message() *dns.Msg {
	m := new(dns.Msg).SetQuestion(string(q.name), dns.TypeA).SetEdns0(1232, false) // octets, RFC 9715
	m.RecursionDesired = false
	if q.client.IsValid() {
		opt := m.IsEdns0()
		opt.Option = append(opt.Option, &dns.EDNS0_SUBNET{
			Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: uint8(q.client.Bits()), Address: q.client.Masked().Addr().AsSlice(),
		})
	}
	return m
}

// read takes the relevant parts out of a reply.
func read(reply *dns.Msg) answer {
	a := answer{Rcode: reply.Rcode, Scope: -1}
	for _, rr := range reply.Answer {
		if r, ok := rr.(*dns.A); ok {
			addr, _ := netip.AddrFromSlice(r.A.To4())
			a.Addrs, a.TTL = append(a.Addrs, addr), r.Hdr.Ttl
		}
	}
	if opt := reply.IsEdns0(); opt != nil {
		for _, o := range opt.Option {
			if subnet, ok := o.(*dns.EDNS0_SUBNET); ok {
				a.Scope = int(subnet.SourceScope)
			}
		}
	}
	return a
}

// patience is how long a reply may take.
const patience = 2 * time.Second

// line sends queries to one name server. It is for one goroutine.
type line struct {
	server string // host:port
	conn   *dns.Conn
}

func dial(server string) (*line, error) {
	conn, err := dns.DialTimeout("udp", server, patience)
	if err != nil {
		return nil, fmt.Errorf("connecting to name server %s: %w", server, err)
	}
	return &line{server: server, conn: conn}, nil
}

func (l *line) close() { l.conn.Close() }

// openLines connects to every server.
func openLines(sites []*site) (lines []*line, err error) {
	for _, s := range sites {
		l, err := dial(s.dns)
		if err != nil {
			closeLines(lines)
			return nil, err
		}
		lines = append(lines, l)
	}
	return lines, nil
}

func closeLines(lines []*line) {
	for _, l := range lines {
		l.close()
	}
}

// ask sends a query over UDP.
func (l *line) ask(q question) (answer, error) {
	c := dns.Client{Timeout: patience}
	reply, _, err := c.ExchangeWithConn(q.message(), l.conn)
	if err != nil {
		return answer{}, fmt.Errorf("asking %s for %s: %w", l.server, q.name, err)
	}
	return read(reply), nil
}

// askTCP sends a query over a TCP connection of its own (RFC 7766).
func (l *line) askTCP(q question) (answer, error) {
	c := dns.Client{Net: "tcp", Timeout: patience}
	reply, _, err := c.Exchange(q.message(), l.server)
	if err != nil {
		return answer{}, fmt.Errorf("asking %s over tcp: %w", l.server, err)
	}
	return read(reply), nil
}

// profileName is the name of a profile in the demo's zone.
func profileName(p routing.ProfileName) dnswire.Name {
	return dnswire.Name(string(p) + "." + zoneName)
}

// sweep asks a server where to send each client.
func sweep(l *line, clients []sampleClient) ([]netip.Addr, error) {
	out := make([]netip.Addr, len(clients))
	for i, c := range clients {
		a, err := l.ask(question{name: profileName(serviceName), client: c.Net})
		if err != nil {
			return nil, err
		}
		out[i] = a.first()
	}
	return out, nil
}
