package dnsserver

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Question is a query that is answered in memory and is not counted in the metrics.
type Question struct {
	Name     dnswire.Name
	Type     uint16
	Client   netip.Prefix // EDNS client subnet; the zero Prefix sends none
	Resolver netip.Addr   // sender of the query; unmapped
	Draw     uint64       // random number for the decision

	// ChecksSource refuses the query unless the zone and the profile allow Resolver. The node's own
	// lookups leave it unset.
	ChecksSource bool
}

// Reply is the answer to a Question.
type Reply struct {
	Rcode   string
	Answers []ReplyRecord
	Scope   uint8 // ECS SCOPE PREFIX-LENGTH
	Decided bool  // the answer came from a profile; Query is the routing input
	Query   routing.Query

	Referral    []ReplyRecord // NS records and glue, if the name is delegated
	NegativeTTL uint32        // seconds for which resolvers cache a negative answer (RFC 2308)
}

// ReplyRecord is a record of a Reply.
type ReplyRecord struct {
	Name dnswire.Name
	Type string
	TTL  uint32 // seconds
	Data string // in presentation form
}

// Ask answers a question exactly as the server would over TCP, with the same steps and
// the same bytes. Exploration is disabled, so the result is the client's usual answer. An empty
// answer has no records, even if the server sends it as a CNAME (emptyalias.go).
func (v *View) Ask(q Question) (Reply, error) { return v.ask(q, false) }

func (v *View) ask(q Question, explore bool) (Reply, error) {
	msg, err := q.pack()
	if err != nil {
		return Reply{}, err
	}
	w := v.asker(q.Draw)
	w.exchange.question.NoExploration, w.exchange.ignoresSources = !explore, !q.ChecksSource
	var reply dns.Msg
	if err := dnswire.Unpack(&reply, w.respond(nil, msg, Peer{Addr: q.Resolver, Transport: TCP}, time.Now())); err != nil {
		return Reply{}, fmt.Errorf("parsing this server's reply for %q: %w", q.Name, err)
	}
	out := Reply{
		Rcode: dns.RcodeToString[reply.Rcode], Scope: dnswire.SubnetScope(&reply),
		Decided: w.counters.decided(), Query: w.exchange.question,
	}
	if w.exchange.sentAlias {
		return out, nil
	}
	for _, rr := range reply.Ns {
		if soa, ok := rr.(*dns.SOA); ok {
			out.NegativeTTL = min(soa.Hdr.Ttl, soa.Minttl)
		}
	}
	records, section := reply.Answer, &out.Answers
	if w.exchange.class == classReferral {
		records, section = slices.Concat(reply.Ns, reply.Extra), &out.Referral
	}
	for _, rr := range records {
		head := rr.Header()
		if head.Rrtype == dns.TypeOPT {
			continue
		}
		name, err := dnswire.ParseName(head.Name)
		if err != nil {
			return Reply{}, fmt.Errorf("parsing this server's reply for %q: %w", q.Name, err)
		}
		*section = append(*section, ReplyRecord{
			Name: name, Type: dnswire.TypeName(head.Rrtype), TTL: head.Ttl, Data: (&dnswire.Record{RR: rr}).Data(),
		})
	}
	return out, nil
}

// asker returns a worker that answers from v without counting in the server's
// metrics.
func (v *View) asker(draw uint64) *worker {
	shadow := *v
	shadow.counts = &answerCounts{plan: v.plan()}
	s := &Server{options: Options{}.withDefaults()}
	s.SetCookies(CookieSecrets{})
	s.view.Store(&shadow)
	w := s.newWorker(newCounters())
	w.rng = rand.NewPCG(draw, draw)
	return w
}

// decided reports whether any decision was counted.
func (c *counters) decided() bool {
	for m := range c.decisions {
		for r := range c.decisions[m] {
			if c.decisions[m][r].Load() > 0 {
				return true
			}
		}
	}
	return false
}

// pack writes the question as a query.
func (q *Question) pack() ([]byte, error) {
	msg := dns.Msg{Question: []dns.Question{{Name: string(q.Name), Qtype: q.Type, Qclass: dns.ClassINET}}}
	msg.SetEdns0(maxUDP, false)
	if q.Client.IsValid() {
		opt := msg.IsEdns0()
		opt.Option = append(opt.Option, dnswire.SubnetOption(q.Client))
	}
	out, err := msg.Pack()
	if err != nil {
		return nil, fmt.Errorf("writing query for %q: %w", q.Name, err)
	}
	return out, nil
}
