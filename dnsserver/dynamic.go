package dnsserver

import (
	"github.com/miekg/dns"

	"meridian/routing"
)

// answerDynamic answers from the profile at a node. It returns false if the node's
// static data, or a negative answer, must be used instead.
func (x *exchange) answerDynamic(n *node, o owner, hop int) bool {
	answers := x.view.content.Snapshot.Answers(n.profile)
	x.decide(n.profile, routing.IPv4)
	switch rrtype := x.query.rrtype; {
	case x.decision.Reason == routing.ReasonOff && x.decision.Scope == 0:
		return x.answerOff(n)
	case x.decision.Reason == routing.ReasonNoAddress && x.decision.Scope == 0:
		return x.answerNoAddress(n)
	case answers.CNAME && (n.literal == nil || n.literal.set(rrtype) == nil):
		x.answerDecided(o, hop, func(a *answer) *rrset { return a.name })
	case rrtype == dns.TypeA && answers.IPv4:
		x.answerDecided(o, hop, func(a *answer) *rrset { return a.addrs[routing.IPv4] })
	case rrtype == dns.TypeAAAA && answers.IPv6:
		x.decide(n.profile, routing.IPv6)
		x.answerDecided(o, hop, func(a *answer) *rrset { return a.addrs[routing.IPv6] })
	case rrtype == dns.TypeHTTPS && int(n.profile) < len(x.view.secure) && x.view.secure[n.profile]:
		x.answerHTTPS(n, answers, o, hop)
	default:
		return false
	}
	return true
}

// decide gets a routing decision for the client subnet, or for the resolver if there is
// no subnet. All decisions in one exchange use the same random number, so that hints
// and addresses agree.
func (x *exchange) decide(id routing.ProfileID, family routing.Family) {
	x.question.Profile, x.question.Family = id, family
	x.question.Resolver = x.view.resolver(x.peer.Addr)
	x.question.Client = x.query.edns.subnet.client(x.question.Resolver)
	x.view.content.Snapshot.Decide(&x.question, &x.decision)
}

// answerOff answers for a profile whose endpoints are all disabled. NXDOMAIN,
// as Azure answers, would also deny all other names and records at or below the
// name (RFC 8020).
func (x *exchange) answerOff(n *node) bool {
	x.countDecision()
	if n.set(x.query.rrtype) != nil {
		return false
	}
	if n.inhabited() {
		x.extend(edeOff())
		x.deny(rcodeSuccess, maxSOATTL)
		return true
	}
	x.deny(rcodeNXDomain, maxSOATTL)
	return true
}

// answerNoAddress answers for an enabled profile without any known address, for
// example before the first lookup of a flattened name. The name exists, and the
// negative answer must not be cached for long.
func (x *exchange) answerNoAddress(n *node) bool {
	x.countDecision()
	if n.set(x.query.rrtype) != nil {
		return false
	}
	x.extend(edeNoAddress())
	x.deny(rcodeSuccess, minSOATTL)
	return true
}

// answerDecided answers with the set that pick selects from the decision's
// answer.
func (x *exchange) answerDecided(o owner, hop int, pick func(*answer) *rrset) {
	scope := x.query.edns.subnet.scope(x.decision.Scope)
	if hop > 0 && scope != 0 {
		return // a message has only one scope: send the CNAME alone (RFC 7871 §7.2.1)
	}
	if x.countDecision(); x.decision.Reason == routing.ReasonNoMajority { // the resolver tries another name server
		x.extend(edeNoMajority())
		x.fail()
		return
	}
	var s *rrset
	if x.decision.Set != routing.NoSet {
		s = pick(x.view.answers.at(x.decision.Set))
	}
	if s == nil {
		x.denyClient(o, scope)
		return
	}
	x.scope = scope
	ttl, start := x.ttl(), len(x.buf)
	if !x.addUnsigned(sectionAnswer, s, o, ttl, true) {
		return
	}
	if s.count > 1 && x.worker.counters.asked != nil { // only addresses come in groups; View.Ask keeps their order
		varyFirstAddress(x.buf[start:], s, x.worker.rng.Uint64())
	}
	// The signature has the TTL of the profile, so it stays the same while a TTL counts down.
	if !x.signs || x.addSignatures(sectionAnswer, s, o, ttl, x.decision.TTL) {
		x.view.counts.count(&x.view.counts.shards[x.worker.id%countShards], x.question.Profile, &x.view.answers.at(x.decision.Set).from)
	}
}

// varyFirstAddress swaps the first of the packed A or AAAA records of s with a random one,
// because many clients connect to the first. Signatures do not depend on the order (RFC 4034 §6.3).
func varyFirstAddress(records []byte, s *rrset, random uint64) {
	i := int(random >> 32 * uint64(s.count) >> 32)
	size, body := len(records)/s.count, s.bodySize(0)
	copy(records[size-body+recordHead:size], s.bodies[i*body+recordHead:])
	copy(records[(i+1)*size-body+recordHead:], s.bodies[recordHead:body])
}

// ttl is the time to live of the decision's answer.
func (x *exchange) ttl() uint32 {
	ttl := x.view.answers.at(x.decision.Set).ttl(x.decision.TTL, x.query.rrtype, x.now)
	if x.view.content.Stale {
		return min(ttl, staleTTL)
	}
	return ttl
}

func (x *exchange) countDecision() {
	method := x.view.plan().Profiles[x.question.Profile].Method
	x.worker.counters.decisions[method][x.decision.Reason].Add(1)
	if x.decision.Explored {
		x.worker.counters.explored.Add(1)
	}
	if s := x.worker.counters.asked; s != nil {
		s.note(x)
		markUsed(&x.view.used[x.question.Profile])
	}
}

// answerHTTPS answers an HTTPS record whose hints are the answers to A and AAAA
// queries with the same draw (RFC 9460 §7.3).
func (x *exchange) answerHTTPS(n *node, answers routing.Answers, o owner, hop int) {
	first := x.decision
	var other routing.Decision
	if answers.IPv6 {
		other = x.decideAlso(n.profile, routing.IPv6)
	}
	x.answerDecided(o, hop, func(a *answer) *rrset {
		if a.https == nil {
			return nil
		}
		s := &x.scratch
		s.reset(dns.TypeHTTPS)
		s.addParts(a.https.head, x.hints(answers.IPv4, first, routing.IPv4), x.hints(answers.IPv6, other, routing.IPv6))
		return s
	})
}

// decideAlso returns the decision for another family. It keeps the present
// decision, with a scope that is valid for both.
func (x *exchange) decideAlso(p routing.ProfileID, f routing.Family) routing.Decision {
	first, family := x.decision, x.question.Family
	x.decide(p, f)
	other := x.decision
	x.decision, x.question.Family = first, family
	x.decision.Scope = max(first.Scope, other.Scope)
	return other
}

// hints returns the hint of a family for a decision.
func (x *exchange) hints(wanted bool, d routing.Decision, f routing.Family) []byte {
	if !wanted || d.Set == routing.NoSet {
		return nil
	}
	if b := x.view.answers.at(d.Set).https; b != nil {
		return b.hints[f]
	}
	return nil
}
