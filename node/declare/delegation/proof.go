package delegation

import (
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// maxIterations limits the cost of an NSEC3 hash (RFC 9276 §3.2).
const maxIterations = 500

// Validity is the period in which a signature is valid. The zero value contains no time.
type Validity struct{ From, To time.Time }

// Contains reports whether t is in the period.
func (v Validity) Contains(t time.Time) bool { return !t.Before(v.From) && t.Before(v.To) }

// proof returns the period in which the parent's keys prove its reply to a DS query.
func (up parent) proof(r *resolver.Reply, name dnswire.Name) (v Validity) {
	sets := []signedSet{newSignedSet(r.Answer, question{name, dns.TypeDS})}
	if len(sets[0].records) == 0 {
		sets = slices.DeleteFunc(signedSets(r.Authority), func(s signedSet) bool { return !deniesDS(s.records[0], up.zone, name) })
	}
	now := time.Now()
	for _, s := range sets {
		for _, signature := range s.signedBy(up.keys...) {
			if v = (Validity{signatureTime(signature.Inception, now), signatureTime(signature.Expiration, now)}); v.Contains(now) {
				return v
			}
		}
	}
	return v
}

// deniesDS reports whether a record of a zone shows that a name has no DS record
// (RFC 4035 §5.4, RFC 5155 §8.6).
func deniesDS(rr dns.RR, zone, name dnswire.Name) bool {
	switch rr := rr.(type) {
	case *dns.NSEC:
		return nsecDeniesDS(rr, string(name))
	case *dns.NSEC3:
		if rr.Iterations > maxIterations {
			return false
		}
		if rr.Match(string(name)) {
			return !slices.Contains(rr.TypeBitMap, dns.TypeDS)
		}
		for ; name != zone && name.IsSubdomainOf(zone); name = name.Parent() {
			if rr.Cover(string(name)) && !rr.Match(string(name)) {
				return true
			}
		}
	}
	return false
}

func nsecDeniesDS(rr *dns.NSEC, name string) bool {
	owner := rr.Hdr.Name
	if dns.IsSubDomain(owner, name) && slices.Contains(rr.TypeBitMap, dns.TypeDS) {
		return false
	}
	last := compareNames(rr.NextDomain, owner) <= 0
	return compareNames(owner, name) <= 0 && (last || compareNames(name, rr.NextDomain) < 0)
}

// compareNames compares names in canonical order (RFC 4034 §6.1).
func compareNames(a, b string) int {
	return dnswire.Name(dns.CanonicalName(a)).Compare(dnswire.Name(dns.CanonicalName(b)))
}
