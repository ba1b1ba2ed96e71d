package dnssec

import (
	"cmp"
	"slices"
	"time"

	"meridian/internal/network/dnswire"
)

const (
	// MaxClockSkew is the tolerated difference between clocks. It is far below the day by
	// which signatures are backdated.
	MaxClockSkew = 10 * time.Minute
	// maxCacheTime is the limit that resolvers put on TTLs (RFC 8767 §4).
	maxCacheTime = 7 * 24 * time.Hour
)

// Timing holds the times for which resolvers may use outdated records.
type Timing struct {
	TTL    time.Duration // the longest time for which any record of the zone is cached
	Capped bool          // TTL also applies to records that were served with a larger one
	Margin time.Duration // added to each wait

	Registrar time.Duration // how long a registrar may take to publish a DS record
	Trust     time.Duration // how long resolvers trust validated keys after their DS record has expired
}

// Progress records for how long the name servers have been using the zone's keys.
type Progress struct {
	Served      string        `json:"served,omitempty"` // the Fingerprint that all name servers have confirmed
	ServedSince time.Time     `json:"servedSince,omitzero"`
	TTL         time.Duration `json:"ttl,omitempty"`
	OldTTLUntil time.Time     `json:"oldTTLUntil,omitzero"` // when records with an earlier, larger TTL expire
	Offered     string        `json:"offered,omitempty"`    // ID of the set whose DS record is safe to publish
	Servers     Servers       `json:"servers"`
}

// Servers is the result of asking all name servers which keys they use.
type Servers struct {
	Behind    []string `json:"behind,omitempty"`    // describes each one that did not confirm the keys
	Skewed    []string `json:"skewed,omitempty"`    // the names of those whose clock differs from the observer's
	Different bool     `json:"different,omitempty"` // one of them answers with other keys, or unsigned
	// ForeignTTL is the TTL of the delegation, if that includes another provider's server
	// without the keys.
	ForeignTTL time.Duration `json:"foreignTTL,omitempty"`
	// Unchecked describes those that could not be queried, which also postpones every step. They
	// are not in Behind, because that is reported as a fault.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Pending describes all servers that have yet to confirm the keys.
func (s Servers) Pending() []string { return slices.Concat(s.Behind, s.Unchecked) }

// Parent describes the DS records in the parent zone, in the form of FormatDS.
type Parent struct {
	DS         []string      `json:"ds,omitempty"`         // on any server; sorted
	Everywhere []string      `json:"everywhere,omitempty"` // on all servers; sorted
	TTL        time.Duration `json:"ttl,omitempty"`
	Error      string        `json:"error,omitempty"`  // set unless all servers gave a proven answer
	Settled    time.Time     `json:"settled,omitzero"` // when all earlier DS sets have expired from caches
	Changed    time.Time     `json:"changed,omitzero"` // when Settled was computed
	// Confirmed is set if the records come from an operator. Failed lookups do not change them.
	Confirmed bool `json:"confirmed,omitempty"`
	// Unanchored names a zone of the plan above this one that has no DS record. The records
	// then have no effect.
	Unanchored dnswire.Name `json:"unanchored,omitempty"`
}

// Absent reports whether a lookup has proved that there is no record.
func (p Parent) Absent() bool { return p.Error == "" && len(p.DS) == 0 }

// unconfirmed returns p without an operator's confirmation, which may be outdated.
func (p Parent) unconfirmed() Parent {
	if p.Confirmed {
		p.Confirmed, p.Everywhere = false, nil
	}
	return p
}

// Observe returns p updated with the result of a lookup that ended at now.
func (p Parent) Observe(now time.Time, seen Parent) Parent {
	if p.Changed.Sub(now) > MaxClockSkew { // the clock was ahead
		p.Settled, p.Changed = now.Add(p.Settled.Sub(p.Changed)), now
	}
	p.Settled = earlier(p.Settled, now.Add(maxCacheTime))
	if seen.Error != "" && p.Confirmed {
		return p
	}
	if seen.Error != "" { // a partial result cannot show that a record is gone, or is everywhere
		seen.DS, seen.Everywhere, seen.TTL = Union(p.DS, seen.DS), p.Everywhere, max(p.TTL, seen.TTL)
		seen.Error = cmp.Or(p.Error, seen.Error) // varying details must not cause a write each time
		seen.Unanchored = p.Unanchored
	}
	seen.Settled, seen.Changed = p.Settled, p.Changed
	if !slices.Equal(p.DS, seen.DS) || !slices.Equal(p.Everywhere, seen.Everywhere) || p.TTL != seen.TTL {
		seen.Settled, seen.Changed = later(p.Settled, now.Add(max(p.TTL, seen.TTL))), now
	}
	return seen
}

// Phase is a step in introducing a key.
type Phase string

// The phases, in order.
const (
	Publishing Phase = "publishing"
	AwaitingDS Phase = "awaiting-ds"
	Retiring   Phase = "retiring"
	Secure     Phase = "secure"
)

// Phase returns the phase of a zone that has keys. If the phase ends once caches have
// expired, until is that time.
func (z Zone) Phase(t Timing) (phase Phase, until time.Time) {
	switch current := z.Current(); {
	case z.Progress.Offered != current.ID:
		return Publishing, z.propagated(t)
	case !z.Matches(z.Parent.Everywhere, current), z.Matches(z.Parent.DS, z.oldEntryPoints()...):
		return AwaitingDS, time.Time{}
	case len(z.Sets) > 1:
		return Retiring, later(z.propagated(t), z.Parent.Settled.Add(t.Margin))
	}
	return Secure, time.Time{}
}

// oldEntryPoints returns the old sets whose DS record has to go. A KSK that was imported
// again with another ZSK keeps its record.
func (z Zone) oldEntryPoints() []KeySet {
	return slices.DeleteFunc(slices.Clone(z.Old()), func(s KeySet) bool { return s.Keys[0].Public == z.Current().Keys[0].Public })
}

// propagated returns when the last answer that lacks one of the keys expires, or zero if a
// name server may still give such answers.
func (z Zone) propagated(t Timing) time.Time {
	p := z.Progress
	if p.Served != z.Fingerprint() {
		return time.Time{}
	}
	at := p.ServedSince.Add(t.TTL)
	if !t.Capped {
		at = later(at, p.OldTTLUntil)
	}
	return at.Add(t.Margin)
}

// Advance records what the name servers and the parent were serving just before now, and
// takes the next step if that is safe. The zone must have keys.
// If the parent cannot be checked, a DS record is still offered, but no old key is deleted.
func (z Zone) Advance(now time.Time, t Timing, servers Servers, parent Parent) Zone {
	p := &z.Progress
	if servers.Different {
		p.Served = ""
	}
	if len(servers.Skewed) > 0 { // now may be wrong, so nothing that depends on it is stored
		servers.ForeignTTL = max(servers.ForeignTTL, p.Servers.ForeignTTL)
		p.Servers, p.TTL = servers, max(p.TTL, t.TTL)
		return z
	}
	z.Parent = z.Parent.Observe(now, parent)
	p.followTTLs(now, t, servers)
	if p.Servers = servers; len(servers.Pending()) > 0 {
		return z
	}
	if p.Served != z.Fingerprint() {
		p.Served, p.ServedSince = z.Fingerprint(), now
	}
	switch phase, until := z.Phase(t); {
	case len(z.Sets) == 1 && z.Matches(z.Parent.Everywhere, z.Current()): // the parent already relies on an imported key
		p.Offered = z.Current().ID
	case now.Before(until):
	case phase == Publishing:
		p.Offered = z.Current().ID
	case phase == Retiring && z.Parent.Error == "":
		for _, s := range z.Old() {
			z = z.retire(now, s)
		}
	}
	return z.eraseExpired(now)
}

// followTTLs extends the wait for caches after a TTL was lowered, or a server has left the
// delegation. It also limits times that were stored while the clock was ahead.
func (p *Progress) followTTLs(now time.Time, t Timing, servers Servers) {
	if t.TTL < p.TTL {
		p.OldTTLUntil = later(p.OldTTLUntil, now.Add(p.TTL))
	}
	if servers.ForeignTTL < p.Servers.ForeignTTL {
		p.OldTTLUntil = later(p.OldTTLUntil, now.Add(p.Servers.ForeignTTL+t.TTL))
	}
	p.TTL, p.OldTTLUntil, p.ServedSince = t.TTL, earlier(p.OldTTLUntil, now.Add(maxCacheTime)), earlier(p.ServedSince, now)
}

// Stalled reports whether a rollover has made no progress for twice as long as a step
// usually takes.
func (z Zone) Stalled(now time.Time, t Timing) bool {
	_, until := z.Phase(t)
	due := later(later(until, z.propagated(t)), z.Current().Created)
	return len(z.Sets) > 1 && now.Sub(due) > max(2*(t.TTL+t.Margin), time.Minute)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func earlier(a, b time.Time) time.Time {
	if a.After(b) {
		return b
	}
	return a
}
