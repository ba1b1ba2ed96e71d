package dnsserver

import (
	"cmp"

	"github.com/miekg/dns"
)

// maxAliases is the longest chain of CNAME records in a reply.
const maxAliases = 8

// stepName answers from the zone the name lies in.
func (x *exchange) stepName() bool {
	n, exact := x.view.find(x.query.name)
	if n == nil {
		x.extend(edeNotAuthoritative())
		return x.refuse(rcodeRefused)
	}
	x.zone = n.zone
	if t := x.query.rrtype; t == dns.TypeAXFR || t == dns.TypeIXFR {
		x.zone = nil
		x.extend(edeProhibited())
		return x.refuse(rcodeRefused)
	}
	if x.query.rrtype == dns.TypeDS && exact && n.isApex() {
		x.zone = cmp.Or(x.view.signedParent(n), n.zone)
	}
	if !x.allowedBy(x.zone.sources) && (!exact || !x.asksForKeys(n)) {
		return x.refuseSource()
	}
	if !x.selectKeys() {
		return x.refuseWithoutKeys()
	}
	x.flags |= flagAA
	x.class = classPositive
	if x.view.content.Stale {
		x.extend(edeStale())
	}
	if !exact {
		if x.answerEmptyAlias() {
			return true
		}
		x.reportUnknownLabel()
	}
	if x.zone == n.zone {
		x.resolve(n, exact)
	} else {
		x.answerChildDS(n)
	}
	return true
}

// reportUnknownLabel calls Options.UnknownLabel if the query meets its conditions.
func (x *exchange) reportUnknownLabel() {
	report, name := x.worker.server.options.UnknownLabel, x.query.name
	end := 1 + int(name[0])
	if report == nil || len(name)-end != len(x.zone.origin) {
		return
	}
	if client := x.query.edns.subnet.client(x.view.resolver(x.peer.Addr)); client.Bits == 0 {
		report(name[1:end], client.Addr, x.now)
	}
}

// resolve answers a name, following CNAME records inside the zone. The RCODE is
// that of the last name (RFC 6604 §3).
func (x *exchange) resolve(n *node, exact bool) {
	o := x.asked()
	o.synthesized = !exact
	for hop := 0; ; hop++ {
		data := n
		if !exact {
			data = n.wildcard
		}
		if x.refers(n, exact, hop) || x.keys != nil && x.answerFromKeys(data, o) {
			return
		}
		if x.signs {
			x.node, x.owner = data, o
		}
		if data == nil {
			x.deny(rcodeNXDomain, 0)
			return
		}
		alias := x.answer(data, o, hop)
		if alias == nil || hop == maxAliases {
			return
		}
		if n, exact = x.view.find(alias); x.leavesZone(n, exact) {
			return
		}
		o = x.at(alias[:len(alias)-len(x.zone.origin)])
	}
}

// leavesZone reports whether another zone must answer for the target of a CNAME record.
func (x *exchange) leavesZone(n *node, exact bool) bool {
	return n == nil || n.zone != x.zone || x.signs && x.query.rrtype == dns.TypeDS && exact && n.isApex()
}

// refers answers for a name at or below a delegation. Of the data at a
// delegation, only the DS set belongs to the parent (RFC 4035 §3.1.4.1). A
// CNAME chain ends there.
func (x *exchange) refers(n *node, exact bool, hop int) bool {
	c := n.cut
	if c == nil || exact && n == c.at && x.query.rrtype == dns.TypeDS {
		return false
	}
	if hop > 0 {
		return true
	}
	x.flags &^= flagAA
	x.class = classReferral
	o := x.at(c.at.name[:len(c.at.name)-len(x.zone.origin)])
	if !x.addUnsigned(sectionAuthority, c.servers, o, c.servers.ttl, true) || x.signs && !x.proveDelegation(c.at, o) {
		return true
	}
	for _, g := range c.glue {
		if !x.addUnsigned(sectionAdditional, g.set, x.at(g.prefix), g.set.ttl, g.required) && g.required {
			break
		}
	}
	return true
}

// answer answers from a node's data. If the answer is a CNAME, it returns the target
// for the caller to follow.
func (x *exchange) answer(n *node, o owner, hop int) (alias []byte) {
	if n.dynamic && x.answerProfile(n, o, hop) {
		return nil
	}
	rrtype := x.query.rrtype
	s := n.set(rrtype)
	switch {
	case s != nil:
		x.answerSet(s, o)
	case n.alias != nil:
		s := n.set(dns.TypeCNAME)
		if x.add(sectionAnswer, s, o, s.ttl) && rrtype != dns.TypeANY {
			return n.alias
		}
	case rrtype == dns.TypeANY && (len(n.sets) > 0 || n.dynamic):
		x.answerAny(o)
	default:
		x.deny(rcodeSuccess, 0)
	}
	return nil
}

// answerSet answers with a static RRset. For NS records, it adds the name servers'
// addresses to an unsigned reply if they fit.
func (x *exchange) answerSet(s *rrset, o owner) {
	if !x.add(sectionAnswer, s, o, s.ttl) || x.signs || s != x.zone.apex.set(dns.TypeNS) {
		return
	}
	for _, g := range x.zone.servers {
		x.addUnsigned(sectionAdditional, g.set, x.at(g.prefix), g.set.ttl, false)
	}
}

// answerAny answers type ANY with a single small record, so that it cannot be
// used for amplification (RFC 8482 §4.2).
func (x *exchange) answerAny(o owner) {
	s := &x.scratch
	s.reset(dns.TypeHINFO)
	s.add([]byte("\x07RFC8482\x00"), -1, nil)
	x.add(sectionAnswer, s, o, refusedAnyTTL)
}

// deny answers NXDOMAIN or NODATA. If clientTTL is not 0, it caps the TTL of a negative
// answer that may soon be out of date.
func (x *exchange) deny(code rcode, clientTTL uint32) {
	ttl := x.zone.soa.ttl
	if clientTTL > 0 {
		ttl = min(ttl, clientTTL)
	}
	x.denyFor(code, ttl)
}

// denyFor is like deny, with a TTL of ttl seconds.
func (x *exchange) denyFor(code rcode, ttl uint32) {
	x.rcode = code
	x.class = classNoData
	if code == rcodeNXDomain {
		x.class = classNXDomain
	}
	if x.add(sectionAuthority, x.zone.soa, x.at(nil), ttl) && x.signs {
		x.proveDenial(ttl)
	}
}
