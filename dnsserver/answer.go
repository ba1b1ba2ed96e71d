package dnsserver

import (
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// answer is an AnswerSet with its records packed; missing ones are nil.
type answer struct {
	name  *rrset    // CNAME
	addrs [2]*rrset // by routing.Family
	lasts Lifetime  // of the addresses; nil if the profile's TTL applies
	https *binding
	from  routing.AnswerSet
}

// answersPage is the number of answers per page. Adding an answer copies at most one
// page.
const answersPage = 256

// answers holds all packed answers, indexed by SetID. A View's answers are immutable,
// and the next View shares all pages except the last.
type answers [][]answer

func (a answers) at(id routing.SetID) *answer { return &a[id/answersPage][id%answersPage] }

func (a answers) len() int {
	if len(a) == 0 {
		return 0
	}
	return (len(a)-1)*answersPage + len(a[len(a)-1])
}

// addAnswers packs the answer sets that v does not have yet.
func (v *View) addAnswers() error {
	snapshot := v.content.Snapshot
	if snapshot == nil || v.answers.len() == snapshot.Sets() {
		return nil
	}
	known := v.answers.len()
	v.answers = slices.Clone(v.answers)
	if last := len(v.answers) - 1; last >= 0 {
		v.answers[last] = slices.Clip(v.answers[last]) // force append to copy, because another View may share the page
	}
	for id := known; id < snapshot.Sets(); id++ {
		a, err := newAnswer(snapshot.Set(routing.SetID(id)), &v.content)
		if err != nil {
			return fmt.Errorf("building answer %d: %w", id, err)
		}
		if id%answersPage == 0 {
			v.answers = append(v.answers, nil)
		}
		last := len(v.answers) - 1
		v.answers[last] = append(v.answers[last], a)
	}
	return nil
}

func newAnswer(set routing.AnswerSet, c *Content) (answer, error) {
	a := answer{from: set}
	if set.Name != "" {
		target, err := dnswire.ParseName(set.Name)
		if err != nil {
			return answer{}, err
		}
		a.name = &rrset{rrtype: dns.TypeCNAME}
		a.name.add(target.AppendWire(nil), -1, nil)
		return a, nil
	}
	for _, addr := range set.IPv4 {
		a.ensure(routing.IPv4, dns.TypeA).add(addr.AsSlice(), -1, nil)
	}
	for _, addr := range set.IPv6 {
		a.ensure(routing.IPv6, dns.TypeAAAA).add(addr.AsSlice(), -1, nil)
	}
	a.https = newBinding(set, c)
	a.lasts = c.LocationLifetimes[set.Location]
	if len(set.Endpoints) == 1 { // addresses of a flattened name never share a set
		a.lasts = c.Lifetimes[set.Endpoints[0]]
	}
	return a, nil
}

// ttl returns the TTL of a profile's answer for a query type. The TTL of an HTTPS
// record covers the address hints of both families.
func (a *answer) ttl(profile uint32, rrtype uint16, now time.Time) uint32 {
	if a.lasts == nil {
		return profile
	}
	for f, s := range a.addrs {
		if s != nil && (s.rrtype == rrtype || rrtype == dns.TypeHTTPS) {
			profile = min(profile, a.lasts.Left(routing.Family(f), now))
		}
	}
	return profile
}

func (a *answer) ensure(f routing.Family, rrtype uint16) *rrset {
	if a.addrs[f] == nil {
		a.addrs[f] = &rrset{rrtype: rrtype}
	}
	return a.addrs[f]
}
