package dnssec

import (
	"slices"
	"time"
)

const (
	// GracePeriod is how long deleted keys are kept.
	GracePeriod = 30 * 24 * time.Hour
	// maxDeleted limits the size of a zone's record.
	maxDeleted = 4
)

// DeletedSet holds keys that no longer sign, in case their DS record returns.
type DeletedSet struct {
	KeySet
	At time.Time `json:"at"`
}

// remove returns z without a set.
func (z Zone) remove(id string) Zone {
	z.Sets = slices.DeleteFunc(slices.Clone(z.Sets), func(s KeySet) bool { return s.ID == id })
	z.History = Union(z.History, []string{"-" + id})
	return z
}

// retire moves a set to the deleted ones.
func (z Zone) retire(now time.Time, s KeySet) Zone {
	z.Deleted = append(slices.Clone(z.Deleted), DeletedSet{s, now})
	if len(z.Deleted) > maxDeleted {
		z = z.erase(z.Deleted[0].ID)
	}
	return z.remove(s.ID)
}

// erase returns z without a deleted set.
func (z Zone) erase(id string) Zone {
	z.Deleted = slices.DeleteFunc(slices.Clone(z.Deleted), func(s DeletedSet) bool { return s.ID == id })
	z.History = Union(z.History, []string{"~" + id})
	return z
}

// eraseExpired erases the sets whose grace period has ended.
func (z Zone) eraseExpired(now time.Time) Zone {
	for _, s := range z.Deleted {
		if now.Sub(s.At) > GracePeriod {
			z = z.erase(s.ID)
		}
	}
	return z
}

// Revive makes deleted keys sign again, as old keys, if the parent relies on them. The zone
// must have keys.
func (z Zone) Revive(p Parent) Zone {
	for _, s := range z.Deleted {
		if z.Matches(p.DS, s.KeySet) && !z.Matches(p.Everywhere, z.Sets...) {
			z = z.erase(s.ID)
			s.ID, s.Sequence = newID(), z.Sets[0].Sequence-1 // Merge drops the old ID
			z.Sets, z.History = slices.Concat([]KeySet{s.KeySet}, z.Sets), Union(z.History, []string{"+" + s.ID})
		}
	}
	return z
}

// Cancel makes the previous keys current again. The zone must have old keys. If a resolver
// may depend on the newest keys, they become old keys and leave by the usual steps.
// Otherwise they are deleted immediately.
// A second Cancel while they are still old keys resumes the rollover.
func (z Zone) Cancel(now time.Time, p Parent) Zone {
	newest, previous := z.Current(), z.Sets[len(z.Sets)-2]
	offered := z.Progress.Offered
	// An earlier cancellation has made older keys current, whose DS record may still be cached.
	reinstated := newest.Created.Before(previous.Created)
	if offered == previous.ID && !reinstated && !z.Matches(Union(p.DS, z.Parent.DS), newest) {
		return z.retire(now, newest)
	}
	z = z.Add(previous.Created, previous.Keys...).remove(previous.ID)
	if offered == previous.ID || offered == newest.ID && z.Matches(z.Parent.Everywhere, previous) {
		z.Progress.Offered = z.Current().ID
	}
	z.Parent = z.Parent.unconfirmed()
	return z
}
