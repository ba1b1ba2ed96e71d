package dnssec

import (
	"cmp"
	"slices"
	"time"
)

// Timing holds the times for which resolvers may use outdated records.
type Timing struct {
	TTL    time.Duration // the longest time for which any record of the zone is cached
	Capped bool          // TTL also applies to records that were served with a larger one
	Margin time.Duration // added to each wait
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
}

// Parent describes the DS records in the parent zone, in the form of FormatDS.
type Parent struct {
	DS         []string      `json:"ds,omitempty"`         // on any server; sorted
	Everywhere []string      `json:"everywhere,omitempty"` // on all servers; sorted
	TTL        time.Duration `json:"ttl,omitempty"`
	Error      string        `json:"error,omitempty"`  // set unless all servers answered
	Settled    time.Time     `json:"settled,omitzero"` // when all earlier DS sets have expired from caches
}

// Observe returns p updated with the result of a lookup that ended at now.
func (p Parent) Observe(now time.Time, seen Parent) Parent {
	if seen.Error != "" { // a partial result cannot show that a record is gone, or is everywhere
		seen.DS, seen.Everywhere, seen.TTL = Union(p.DS, seen.DS), p.Everywhere, max(p.TTL, seen.TTL)
		seen.Error = cmp.Or(p.Error, seen.Error) // varying details must not cause a write each time
	}
	seen.Settled = p.Settled
	if !slices.Equal(p.DS, seen.DS) || !slices.Equal(p.Everywhere, seen.Everywhere) || p.TTL != seen.TTL {
		seen.Settled = later(p.Settled, now.Add(max(p.TTL, seen.TTL)))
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
func (z Zone) Advance(now time.Time, t Timing, servers Servers, parent Parent) Zone {
	z.Parent = z.Parent.Observe(now, parent)
	p := &z.Progress
	if t.TTL < p.TTL {
		p.OldTTLUntil = later(p.OldTTLUntil, now.Add(p.TTL))
	}
	p.TTL, p.Servers = t.TTL, servers
	if servers.Different {
		p.Served = ""
	}
	if len(servers.Behind)+len(servers.Skewed) > 0 {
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
			z.History = Union(z.History, []string{"-" + s.ID})
		}
		z.Sets = []KeySet{z.Current()}
	}
	return z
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
