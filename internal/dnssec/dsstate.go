package dnssec

import (
	"slices"
	"strings"
	"time"
)

// DSState records whether a resolver may have a DS record for a zone, now or soon. While it
// may, unsigned answers are bogus. It contains no secrets. Records have the form of FormatDS.
type DSState struct {
	MayExist bool `json:"mayExist,omitempty"`

	Offered string `json:"offered,omitempty"` // the last record that was offered to the parent
	Pending bool   `json:"pending,omitempty"` // it was not seen yet, so a registrar may still publish it

	Seen      []string      `json:"seen,omitempty"`     // the parent's records; sorted
	TTL       time.Duration `json:"ttl,omitempty"`      // the largest that was seen
	GoneSince time.Time     `json:"goneSince,omitzero"` // when the parent first proved that it has none

	// ReleasedBy is the hash of a plan that was allowed to stop signing. MayExist does not apply
	// under that plan, and stays in force if the plan is not committed after all.
	ReleasedBy string `json:"releasedBy,omitempty"`
	// Confirmed is set if an operator has declared that there is no record.
	Confirmed bool `json:"confirmed,omitempty"`
	// Dismissed lists the records that the parent still had when an operator overruled them.
	Dismissed []string `json:"dismissed,omitempty"`
	// ServedUnsigned is set if a name server has answered without signatures for lack of a key.
	ServedUnsigned bool `json:"servedUnsigned,omitempty"`
}

// Requires reports whether the zone needs signatures under the plan with this hash.
func (s DSState) Requires(plan string) bool {
	return s.MayExist && (s.ReleasedBy == "" || s.ReleasedBy != plan)
}

// Raise returns s after new evidence that a record may exist.
func (s DSState) Raise() DSState {
	s.MayExist, s.GoneSince, s.ReleasedBy, s.Confirmed, s.Dismissed = true, time.Time{}, "", false, nil
	return s
}

// Offer returns s with a record that the parent is asked to publish.
func (s DSState) Offer(ds string) DSState {
	if s.MayExist && s.Offered == ds {
		if s.Pending { // the wait for the registrar starts when the offer is withdrawn
			s.GoneSince = time.Time{}
		}
		return s
	}
	s.Offered, s.Pending = ds, !hasKeyOf(s.Seen, ds)
	return s.Raise()
}

// See returns s with the records that a lookup has found, even if it was incomplete.
func (s DSState) See(p Parent) DSState {
	if subset(p.DS, s.Dismissed) {
		return s
	}
	if !subset(p.DS, s.Seen) {
		s = s.Raise()
	}
	if p.Error != "" {
		p.DS = Union(p.DS, s.Seen)
	}
	s.Seen, s.TTL, s.Pending = p.DS, max(s.TTL, p.TTL), s.Pending && !hasKeyOf(p.DS, s.Offered)
	return s
}

// Observe is like See, but also acts on proof that the parent has no record. MayExist is
// never cleared while a name server may be offering one.
func (s DSState) Observe(now time.Time, t Timing, p Parent, offering bool) DSState {
	if !p.Absent() {
		return s.See(p)
	}
	s.Seen, s.Dismissed = nil, nil
	if !s.MayExist || offering && s.Pending {
		s.GoneSince = time.Time{}
		return s
	}
	if s.GoneSince.IsZero() || s.GoneSince.Sub(now) > MaxClockSkew {
		s.GoneSince = now
	}
	if !offering && !now.Before(s.Expiry(t)) {
		return s.Clear()
	}
	return s
}

// Expiry returns when no resolver can expect signatures any more, or zero if that is unknown.
func (s DSState) Expiry(t Timing) time.Time {
	ttl := min(s.TTL, maxCacheTime) + t.Trust
	switch {
	case s.GoneSince.IsZero():
		return time.Time{}
	case s.Pending:
		return s.GoneSince.Add(max(ttl, t.Registrar) + t.Margin)
	}
	return s.GoneSince.Add(ttl + t.Margin)
}

// Clear returns s without MayExist. The records that the parent still has do not set it again.
func (s DSState) Clear() DSState {
	return DSState{Offered: s.Offered, Dismissed: Union(s.Dismissed, s.Seen), ServedUnsigned: s.ServedUnsigned}
}

// MergeDS combines concurrent versions. The result needs signatures at least as long as either.
func MergeDS(a, b DSState) DSState {
	unsigned := a.ServedUnsigned || b.ServedUnsigned
	if a.MayExist != b.MayExist {
		if b.MayExist {
			a = b
		}
		a.ServedUnsigned = unsigned
		return a
	}
	out := DSState{
		MayExist: a.MayExist, Offered: max(a.Offered, b.Offered), Pending: a.Pending || b.Pending, Seen: Union(a.Seen, b.Seen),
		TTL: max(a.TTL, b.TTL), Confirmed: a.Confirmed || b.Confirmed, Dismissed: Union(a.Dismissed, b.Dismissed), ServedUnsigned: unsigned,
	}
	if !a.GoneSince.IsZero() && !b.GoneSince.IsZero() {
		out.GoneSince = later(a.GoneSince, b.GoneSince)
	}
	if a.ReleasedBy == b.ReleasedBy {
		out.ReleasedBy = a.ReleasedBy
	}
	return out
}

// hasKeyOf reports whether a record has the key tag and algorithm of ds. Parents may choose
// another digest type.
func hasKeyOf(records []string, ds string) bool {
	f := strings.Fields(ds)
	return len(f) > 2 && slices.ContainsFunc(records, func(r string) bool { return strings.HasPrefix(r, f[0]+" "+f[1]+" ") })
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}
