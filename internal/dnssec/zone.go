package dnssec

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// KeySet holds keys that are introduced and deleted together.
type KeySet struct {
	ID       string    `json:"id"`
	Sequence int       `json:"sequence"` // greater than that of the sets that it replaces
	Created  time.Time `json:"created"`
	Keys     []Key     `json:"keys"` // a combined signing key, or a KSK followed by a ZSK
}

// Zone holds the keys of a zone and the progress of their rollover. Methods never modify
// the contents of its slices, so a Zone can be copied.
type Zone struct {
	Origin  dnswire.Name `json:"origin"`
	Version uint64       `json:"version"`
	Sets    []KeySet     `json:"sets"` // the last one replaces the others
	// History has "+ID" for each set that was ever added, "-ID" for each that was deleted,
	// and "~ID" for each that has left Deleted. It is sorted.
	History  []string `json:"history"`
	Progress Progress `json:"progress"`
	Parent   Parent   `json:"parent"`

	Deleted []DeletedSet `json:"deleted,omitempty"` // oldest first
}

func newID() string { return rand.Text()[:12] }

// Add returns z with new keys, which will replace the existing ones.
func (z Zone) Add(now time.Time, keys ...Key) Zone {
	s := KeySet{ID: newID(), Sequence: z.Current().Sequence + 1, Created: now, Keys: keys}
	z.Sets, z.History = append(slices.Clone(z.Sets), s), Union(z.History, []string{"+" + s.ID})
	return z
}

// Current returns the set that remains after a rollover, or the zero value if there is none.
func (z Zone) Current() KeySet {
	if len(z.Sets) == 0 {
		return KeySet{}
	}
	return z.Sets[len(z.Sets)-1]
}

// Old returns the sets that are being replaced.
func (z Zone) Old() []KeySet { return z.Sets[:max(len(z.Sets)-1, 0)] }

// OfferedDS returns the DS record that is safe to publish, or "" if there is none.
func (z Zone) OfferedDS() string {
	for _, s := range z.Sets {
		if s.ID == z.Progress.Offered {
			return s.Keys[0].DS(z.Origin)
		}
	}
	return ""
}

// Fingerprint identifies the zone's keys. It is empty if there are none.
func (z Zone) Fingerprint() string {
	var ids []string
	for _, s := range z.Sets {
		ids = append(ids, s.ID)
	}
	return strings.Join(ids, ",")
}

// Merge combines two versions of a zone, which may have been written concurrently. It keeps
// every key that neither has deleted. The progress is that of the higher version, or that
// of b if the versions are equal.
func Merge(a, b Zone) Zone {
	out := b
	if a.Version > b.Version {
		out = a
	}
	out.History = Union(a.History, b.History)
	sets := slices.DeleteFunc(slices.Concat(a.Sets, b.Sets), func(s KeySet) bool { return slices.Contains(out.History, "-"+s.ID) })
	// Of two concurrent sets, the earlier one becomes current, because the parent may have it.
	slices.SortFunc(sets, func(x, y KeySet) int {
		return cmp.Or(cmp.Compare(x.Sequence, y.Sequence), y.Created.Compare(x.Created), cmp.Compare(x.ID, y.ID))
	})
	out.Sets = slices.CompactFunc(sets, func(x, y KeySet) bool { return x.ID == y.ID })
	deleted := slices.Concat(a.Deleted, b.Deleted)
	slices.SortFunc(deleted, func(x, y DeletedSet) int {
		return cmp.Or(cmp.Compare(x.Sequence, y.Sequence), cmp.Compare(x.ID, y.ID), y.At.Compare(x.At))
	})
	out.Deleted = nil
	for _, s := range deleted {
		if !slices.Contains(out.History, "~"+s.ID) && !slices.ContainsFunc(out.Deleted, func(d DeletedSet) bool { return d.ID == s.ID }) {
			out.Deleted = append(out.Deleted, s)
		}
	}
	if len(out.Sets) == 0 { // one version has cancelled the rollover that the other has completed
		for _, s := range out.Deleted {
			out = out.erase(s.ID)
			s.ID += "r"
			out.Sets, out.History = append(out.Sets, s.KeySet), Union(out.History, []string{"+" + s.ID})
		}
	}
	return out
}

// Union returns the sorted, distinct elements of the lists.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Matches reports whether any of the DS records refers to any of the sets.
func (z Zone) Matches(records []string, sets ...KeySet) bool {
	return slices.ContainsFunc(sets, func(s KeySet) bool { return RefersTo(records, s.Keys[0].DNSKEY(z.Origin)) })
}

// RefersTo reports whether any of the DS records refers to a key.
func RefersTo(records []string, key *dns.DNSKEY) bool {
	return slices.ContainsFunc([]uint8{dns.SHA256, dns.SHA384, dns.SHA1}, func(digest uint8) bool {
		ds := key.ToDS(digest)
		return ds != nil && slices.Contains(records, FormatDS(ds))
	})
}

// Find returns the set, which may be a deleted one, whose DS record has a key tag.
func (z Zone) Find(tag int) (KeySet, bool) {
	sets := slices.Clone(z.Sets)
	for _, s := range z.Deleted {
		sets = append(sets, s.KeySet)
	}
	if i := slices.IndexFunc(sets, func(s KeySet) bool { return int(s.Keys[0].Tag()) == tag }); i >= 0 {
		return sets[i], true
	}
	return KeySet{}, false
}

// Mismatch reports whether there are DS records, none of which refers to a key of z.
func (z Zone) Mismatch(records []string) bool {
	return len(records) > 0 && !z.Matches(records, z.Sets...)
}
