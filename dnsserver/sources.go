package dnsserver

import (
	"github.com/miekg/dns"

	"meridian/dnsserver/dnsconfig"
)

// allowedBy reports whether s allows the source of the packet. A client subnet does not count,
// because anyone can send one.
func (x *exchange) allowedBy(s dnsconfig.Sources) bool {
	return s == nil || x.ignoresSources || s.Allows(x.peer.Addr)
}

// asksForKeys reports whether the query is for the keys or the SOA record of a signed zone. Anyone gets
// those, because key changes wait until the parent and the primary node have seen them.
func (x *exchange) asksForKeys(n *node) bool {
	_, signed := x.view.content.ZoneKeys[x.zone.name]
	rrtype := x.query.rrtype
	return signed && n.isApex() && (isKeyType(rrtype) || rrtype == dns.TypeDS || rrtype == dns.TypeSOA)
}

// refuseSource refuses a query because of its source.
func (x *exchange) refuseSource() bool {
	x.zone, x.flags, x.edes = nil, 0, 0
	x.extend(edeSource())
	return x.refuse(rcodeRefused)
}

// answerProfile is answerDynamic for the sources that the profile allows. Others get only the static
// records of the name, and a CNAME chain ends before it.
func (x *exchange) answerProfile(n *node, o owner, hop int) bool {
	if x.allowedBy(n.zone.profileSources.Of(n.profile)) {
		return x.answerDynamic(n, o, hop)
	}
	isAlias := x.view.content.Snapshot.Answers(n.profile).CNAME
	if n.set(x.query.rrtype) != nil || !isAlias && typeSetOf(x.query.rrtype) == 0 {
		return false
	}
	return hop > 0 || x.refuseSource()
}
