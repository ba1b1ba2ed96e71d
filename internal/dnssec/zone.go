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
	// History has "+ID" for each set that was ever added and "-ID" for each that was
	// deleted. It is sorted.
	History  []string `json:"history"`
	Progress Progress `json:"progress"`
	Parent   Parent   `json:"parent"`
}

// Add returns z with new keys, which will replace the existing ones.
func (z Zone) Add(now time.Time, keys ...Key) Zone {
	s := KeySet{ID: rand.Text()[:12], Sequence: z.Current().Sequence + 1, Created: now, Keys: keys}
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
	return out
}

// Union returns the sorted, distinct elements of the lists.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Matches reports whether any of the DS records refers to any of the sets.
func (z Zone) Matches(records []string, sets ...KeySet) bool {
	for _, s := range sets {
		for _, digest := range []uint8{dns.SHA256, dns.SHA384, dns.SHA1} {
			if slices.Contains(records, FormatDS(s.Keys[0].DNSKEY(z.Origin).ToDS(digest))) {
				return true
			}
		}
	}
	return false
}

// Mismatch reports whether the parent has DS records, none of which refers to a key of z.
func (z Zone) Mismatch() bool { return len(z.Parent.DS) > 0 && !z.Matches(z.Parent.DS, z.Sets...) }
