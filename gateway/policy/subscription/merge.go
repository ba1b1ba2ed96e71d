package subscription

import (
	"maps"
	"slices"
	"time"
)

// Version is a version vector: the number of edits by each writer that a version of a
// subscription includes.
type Version map[string]uint64

// Next returns the version that follows v after an edit by a writer.
func (v Version) Next(writer string) Version {
	next := Version{}
	maps.Copy(next, v)
	next[writer]++
	return next
}

// Supersedes reports whether s includes all the edits of other, and at least one more.
func (s *Subscription) Supersedes(other *Subscription) bool {
	for writer, edits := range other.Version {
		if s.Version[writer] < edits {
			return false
		}
	}
	return !maps.Equal(s.Version, other.Version)
}

// Field is a part of a subscription that is merged independently of the other parts.
type Field[T any] struct {
	Value   T         `json:"value"`
	Changed time.Time `json:"changed"`
}

// Set replaces the value. The new value is newer than the old one even if the clock is
// behind, so a replaced value never wins a merge.
func (f *Field[T]) Set(value T, now time.Time) {
	f.Value, f.Changed = value, After(f.Changed, now)
}

func (f *Field[T]) merge(other Field[T]) {
	if other.Changed.After(f.Changed) {
		*f = other
	}
}

// After returns now, or a time just after previous if now is not later than that.
func After(previous, now time.Time) time.Time {
	if now = now.UTC(); now.After(previous) {
		return now
	}
	return previous.Add(time.Nanosecond)
}

// Merge combines one or more concurrent versions of a subscription. All nodes must pass
// them in the same order, which breaks ties.
//
// A deletion wins over everything else, an inactive state over an active one, and the
// earliest expiry date over later ones. Each Field gets its newest value. If the name was
// used for more than one subscription, the fields come from the one created last. It is
// suspended, because it may have been given a key that the other one has revoked.
func Merge(versions []*Subscription) *Subscription {
	if len(versions) == 1 {
		return versions[0]
	}
	out := *slices.MaxFunc(versions, func(a, b *Subscription) int { return a.Created.Compare(b.Created) })
	out.Version = Version{}
	for _, v := range versions {
		for writer, edits := range v.Version {
			out.Version[writer] = max(out.Version[writer], edits)
		}
		out.Deleted = out.Deleted || v.Deleted
		if v.State.rank() > out.State.rank() {
			out.State = v.State
		}
		if !v.Expires.IsZero() && (out.Expires.IsZero() || v.Expires.Before(out.Expires)) {
			out.Expires = v.Expires
		}
		if v.Created.Equal(out.Created) {
			out.Scope.merge(v.Scope)
			out.Primary.merge(v.Primary)
			out.Secondary.merge(v.Secondary)
			out.Details.merge(v.Details)
		} else if out.State.rank() < Suspended.rank() {
			out.State = Suspended
		}
	}
	if out.Deleted {
		out.Delete()
	}
	return &out
}

// Delete reduces s to the marker that keeps older versions from coming back.
func (s *Subscription) Delete() {
	*s = Subscription{Name: s.Name, Created: s.Created, Version: s.Version, Deleted: true}
}
