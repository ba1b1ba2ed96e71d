package delegation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

const (
	// minValidity is the remaining validity below which a signature is reported. Name servers
	// renew theirs much earlier, so it indicates a wrong clock.
	minValidity = 48 * time.Hour
	// maxKeys limits the keys, and the signatures of each record set, that are examined.
	maxKeys = 16
	// maxSets limits the record sets that are examined in one reply.
	maxSets = 16
)

// Advice for faults of a name server.
const (
	checkNodeKeys = "run `meridian dnssec status` on that node, and check that it is in the cluster and has the same secrets key"
	checkClocks   = "check the clocks of that node and this one"
	checkPath     = "check that the address belongs to a Meridian node, and that no firewall or load balancer rewrites its answers"
)

// question is a query whose answer is validated.
type question struct {
	name   dnswire.Name
	rrtype uint16
}

func (q question) String() string { return string(q.name) + " " + dnswire.TypeName(q.rrtype) }

// signedSet is a record set with its signatures.
type signedSet struct {
	question
	records    []dns.RR
	signatures []*dns.RRSIG
}

func newSignedSet(records []resolver.ReplyRecord, q question) signedSet {
	s := signedSet{question: q}
	for _, r := range records {
		if r.Name == q.name && r.Type == q.rrtype {
			rr := dns.Copy(r.RR)
			rr.Header().Name = string(q.name) // Verify requires the same case in all records
			s.records = append(s.records, rr)
		}
	}
	for _, signature := range recordsAt[*dns.RRSIG](records, q.name) {
		if signature.TypeCovered == q.rrtype && len(s.signatures) < maxKeys {
			s.signatures = append(s.signatures, signature)
		}
	}
	return s
}

// signedBy returns the signatures that one of the keys made, whatever their validity periods.
func (s signedSet) signedBy(keys ...*dns.DNSKEY) []*dns.RRSIG {
	return slices.DeleteFunc(slices.Clone(s.signatures), func(signature *dns.RRSIG) bool {
		return !slices.ContainsFunc(keys, func(key *dns.DNSKEY) bool { return signature.Verify(key, s.records) == nil })
	})
}

// validate returns the time until which the set validates, or else the fault and what to do.
func (s signedSet) validate(keys []*dns.DNSKEY, now time.Time) (until time.Time, advice string, err error) {
	if len(s.signatures) == 0 {
		return until, checkPath, errors.New("has no signature")
	}
	advice, err = checkPath, errors.New("has an invalid signature")
	for _, signature := range s.signedBy(keys...) {
		from, to := signatureTime(signature.Inception, now), signatureTime(signature.Expiration, now)
		switch {
		case now.Before(from):
			advice, err = checkClocks, fmt.Errorf("has a signature that is not valid before %s", from.Format(time.RFC3339))
		case now.After(to):
			advice, err = checkClocks, fmt.Errorf("has a signature that expired at %s", to.Format(time.RFC3339))
		case to.After(until):
			until = to
		}
	}
	if until.IsZero() {
		return until, advice, err
	}
	return until, "", nil
}

// signatureTime converts a 32-bit timestamp to the instant nearest to now (RFC 4034 §3.1.5).
func signatureTime(t uint32, now time.Time) time.Time {
	return time.Unix(now.Unix()+int64(int32(t-uint32(now.Unix()))), 0).UTC()
}

// askSigned queries a name server with the DO bit. It returns nil unless it gets an answer.
func (c *zoneCheck) askSigned(ctx context.Context, server netip.AddrPort, q question) *resolver.Reply {
	r, transport, err := c.checker.querySigned(ctx, server, q.name, q.rrtype)
	c.out.Asked = append(c.out.Asked, api.ZoneProbe{Server: server.String(), Role: "nameServer", Transport: transport, Detail: q.String()})
	switch {
	case err != nil:
		c.addFinding("%s does not answer the DNSSEC query for %s: %v; check that no firewall blocks large answers or TCP", server, q, err)
	case !isDefinite(r):
		c.addFinding("%s answers the DNSSEC query for %s with %s, probably because it lacks the key; %s", server, q, r.RcodeName, checkNodeKeys)
	default:
		return r
	}
	return nil
}

// fetchKeys returns the DNSKEY set of a name server, which may be empty. It returns false if
// it has reported a fault that makes further checks of the server pointless.
func (c *zoneCheck) fetchKeys(ctx context.Context, server netip.AddrPort) (keySet, bool) {
	q := question{c.zone.Origin, dns.TypeDNSKEY}
	r := c.askSigned(ctx, server, q)
	if r == nil {
		return keySet{}, false
	}
	keys := keysIn(r, q.name)
	set := keySet{server: server, keys: keys}
	if len(keys) == 0 {
		if !c.ds.hasDS() { // otherwise compareDS reports it
			c.addFinding("%s has no DNSKEY for %s, although DNSSEC is enabled; check that it serves the current plan before you add a DS record", server, q.name)
		}
		return set, true
	}
	signed := newSignedSet(r.Answer, q)
	for _, key := range set.keys {
		if _, _, err := signed.validate([]*dns.DNSKEY{key}, time.Now()); err == nil {
			set.signers = append(set.signers, key)
		}
	}
	return set, c.checkSets([]signedSet{signed}, set, nil)
}

// sampleQuestions returns queries for the SOA record, a denial and the first profile.
//
// A name that gets answers counts as in use, which holds a plan that removes it. The denial
// therefore avoids wildcards, and periodic checks ask only for the profile's NSEC record.
func (c *zoneCheck) sampleQuestions() []question {
	origin := c.zone.Origin
	missing, err := dnswire.ParseName("_zone-check." + string(origin))
	_, wildcard := c.zone.Profiles["*."+origin]
	if err != nil || wildcard || slices.ContainsFunc(c.zone.Records, func(r dnswire.Record) bool { return r.Name == "*."+origin }) {
		missing = origin
	}
	questions := []question{{origin, dns.TypeSOA}, {missing, dns.TypeNULL}}
	if c.zone.Sources != nil { // this node may be refused all other names
		return questions[:1]
	}
	if len(c.zone.Profiles) == 0 {
		return questions
	}
	steered := question{slices.Min(slices.Collect(maps.Keys(c.zone.Profiles))), dns.TypeA}
	if c.periodic || c.zone.ProfileSources.Of(c.zone.Profiles[steered.name]) != nil {
		steered.rrtype = dns.TypeNSEC
	}
	return append(questions, steered)
}

// checkAnswers validates sample answers of a name server, up to the first fault.
func (c *zoneCheck) checkAnswers(ctx context.Context, own keySet, all []keySet) {
	for _, q := range c.sampleQuestions() {
		r := c.askSigned(ctx, own.server, q)
		if r == nil {
			return
		}
		records := r.Answer
		if len(records) == 0 {
			if records = r.Authority; !provesDenial(r, q) {
				c.addBogus(fmt.Sprintf("the negative answer for %s from %s has no NSEC record that proves it", q, own.server), checkPath)
				return
			}
		}
		if !c.checkSets(signedSets(records), own, all) {
			return
		}
	}
}

// provesDenial reports whether a reply is a compact denial of the queried type (RFC 9824 §3).
func provesDenial(r *resolver.Reply, q question) bool {
	return r.RcodeName == "NOERROR" && slices.ContainsFunc(recordsAt[*dns.NSEC](r.Authority, q.name), func(nsec *dns.NSEC) bool {
		return !slices.Contains(nsec.TypeBitMap, q.rrtype) && !slices.Contains(nsec.TypeBitMap, dns.TypeCNAME)
	})
}

// signedSets groups the records of a section.
func signedSets(records []resolver.ReplyRecord) []signedSet {
	var sets []signedSet
	for _, r := range records {
		q := question{r.Name, r.Type}
		if r.Type != dns.TypeRRSIG && len(sets) < maxSets && !slices.ContainsFunc(sets, func(s signedSet) bool { return s.question == q }) {
			sets = append(sets, newSignedSet(records, q))
		}
	}
	return sets
}

// checkSets validates the record sets of the latest reply, and records the result. They must
// also validate with the keys of all other name servers, because a resolver may have cached those.
func (c *zoneCheck) checkSets(sets []signedSet, own keySet, all []keySet) bool {
	var earliest time.Time
	for _, s := range sets {
		until, advice, err := s.validate(own.keys, time.Now())
		if err != nil {
			c.addBogus(fmt.Sprintf("%s from %s %v", s.question, own.server, err), advice)
			return false
		}
		if i := slices.IndexFunc(all, func(other keySet) bool { return len(s.signedBy(other.keys...)) == 0 }); i >= 0 {
			c.addBogus(fmt.Sprintf("%s from %s is signed with a key that %s does not publish", s.question, own.server, all[i].server), checkNodeKeys)
			return false
		}
		if earliest.IsZero() || until.Before(earliest) {
			earliest = until
		}
	}
	probe := &c.out.Asked[len(c.out.Asked)-1]
	probe.OK = true
	probe.Detail += ", signature valid until " + earliest.Format(time.RFC3339)
	if time.Until(earliest) < minValidity && !slices.Contains(c.expiring, own.server) {
		c.expiring = append(c.expiring, own.server)
		c.addFinding("a signature for %s from %s expires soon, at %s; %s", c.zone.Origin, own.server, earliest.Format(time.RFC3339), checkClocks)
	}
	return true
}
