package dnsserver

import (
	"bytes"
	"slices"

	"github.com/miekg/dns"
)

// Resolvers give a negative answer to all their clients (RFC 7871 §7.4). PowerDNS Recursor does so
// even if it has a scope, a TTL of 0 or no SOA record, and it shares SERVFAIL too. A CNAME keeps its
// scope, so an empty answer for only some clients is a CNAME to an empty alias. That is a name such
// as meridian-no-aaaa.www, which has no AAAA records for any client.
//
// Resolvers also follow a cached CNAME for other types, so the alias has all other records of the
// name. If one of those is empty for the client too, it leads to an alias that lacks both types.

// typeSet is a set of the record types that a profile provides.
type typeSet uint8

const (
	withA typeSet = 1 << iota
	withAAAA
	withHTTPS
	allTypes = withA | withAAAA | withHTTPS
)

func typeSetOf(rrtype uint16) typeSet {
	switch rrtype {
	case dns.TypeA:
		return withA
	case dns.TypeAAAA:
		return withAAAA
	case dns.TypeHTTPS:
		return withHTTPS
	}
	return 0
}

// An alias must be a valid host name, because Android discards the addresses of any other.
const (
	emptyAliasPrefix = "meridian-no-"
	oldAliasPrefix   = "_no-" // see Options.OldAliases
)

// suffix returns the end of the first label of the empty alias that lacks the types in s.
func (s typeSet) suffix() string {
	return [...]string{"", "a", "aaaa", "a-aaaa", "https", "a-https", "aaaa-https", "address"}[s]
}

// parseEmptyAlias returns the types that a name lacks, or 0 if its first label is not that of an
// empty alias.
func parseEmptyAlias(name []byte) typeSet {
	suffix, found := bytes.CutPrefix(name[1:1+name[0]], []byte(emptyAliasPrefix))
	if !found {
		suffix, found = bytes.CutPrefix(suffix, []byte(oldAliasPrefix))
	}
	for s := withA; found && s <= allTypes; s++ {
		if string(suffix) == s.suffix() {
			return s
		}
	}
	return 0
}

// denyClient gives an empty answer to this client. scope is the one to send if other clients may
// get records.
// If no empty alias can be used, the answer is NODATA with that scope and a TTL of 0. Unbound keeps it to
// the client's network, but PowerDNS Recursor gives it to other clients for about a second.
func (x *exchange) denyClient(o owner, scope uint8) {
	if x.decision.Scope == 0 {
		x.deny(rcodeSuccess, min(clientSOATTL, max(x.decision.TTL, 1)))
		return
	}
	x.scope = scope
	name, lacks := x.query.name, x.withheld|typeSetOf(x.query.rrtype)
	if x.withheld != 0 {
		name = parentName(name)
	}
	if x.view.content.Snapshot.Answers(x.question.Profile).CNAME {
		lacks = allTypes
	}
	prefix := emptyAliasPrefix
	if old := x.worker.server.options.OldAliases; old != nil && old() {
		prefix = oldAliasPrefix
	}
	var room [2 * maxName]byte
	alias := append(room[:0], byte(len(prefix)+len(lacks.suffix())))
	alias = append(append(append(alias, prefix...), lacks.suffix()...), name...)
	if !x.mayAlias(alias) {
		x.denyFor(rcodeSuccess, 0)
		return
	}
	x.sentAlias = true
	x.scratch.reset(dns.TypeCNAME)
	x.scratch.addParts(alias)
	x.add(sectionAnswer, &x.scratch, o, 0)
}

// mayAlias reports whether a name is free for use as an empty alias. The apex of a signed zone has
// none, because a validator that followed the CNAME would not find the zone's keys.
func (x *exchange) mayAlias(alias []byte) bool {
	if len(alias) > maxName {
		return false
	}
	if _, signed := x.view.content.ZoneKeys[x.zone.name]; signed && len(parentName(alias)) == len(x.zone.origin) {
		return false
	}
	_, taken := x.view.find(alias)
	return !taken
}

// answerEmptyAlias answers a query for a name that is not in the zone, if it is the empty alias of a
// profile's name.
func (x *exchange) answerEmptyAlias() bool {
	lacks := parseEmptyAlias(x.query.name)
	if lacks == 0 {
		return false
	}
	n, exact := x.view.find(parentName(x.query.name))
	if n.cut != nil {
		return false
	}
	if !exact {
		n = n.wildcard
	}
	if n == nil || !n.dynamic {
		return false
	}
	x.withheld = lacks
	o := x.asked()
	o.synthesized = !exact
	data := aliasOf(n, x.query.name)
	data.dynamic = lacks != allTypes && !x.view.content.Snapshot.Answers(n.profile).CNAME
	x.node, x.owner = data, o
	switch {
	case x.keys != nil && x.answerFromKeys(data, o):
	case lacks&typeSetOf(x.query.rrtype) != 0:
		x.deny(rcodeSuccess, 0)
	default:
		x.answer(data, o, 0)
	}
	return true
}

// aliasOf returns a copy of n under another name, without the records that would make it an apex.
func aliasOf(n *node, name []byte) *node {
	sets := slices.DeleteFunc(slices.Clone(n.sets), func(s *rrset) bool {
		return s.rrtype == dns.TypeSOA || s.rrtype == dns.TypeNS || isKeyType(s.rrtype)
	})
	return &node{zone: n.zone, name: name, sets: sets, profile: n.profile, literal: n.literal, parent: true}
}
