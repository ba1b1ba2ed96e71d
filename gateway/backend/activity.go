package backend

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Activity describes this gateway's current use of one backend.
type Activity struct {
	Backend string
	Kind    Kind
	Open    int       // requests, connections or UDP sessions in progress
	Last    time.Time // when an attempt was last observed; zero if there has been none
}

// activityRetention is how long a backend that was removed from the plan is still
// reported after its last attempt.
const activityRetention = time.Hour

// activityKey identifies a backend in a region. The region is part of the key because a
// backend keeps its counters when a plan moves it to another region.
type activityKey struct {
	counts *counters
	region string
}

// activitySample is the last reading of a backend's counters. Sampling them
// periodically keeps timestamps out of the request path.
type activitySample struct {
	Activity
	attempts uint64
	planned  bool // the backend is in the live Set
}

// Activity returns the use of the backends in a region, sorted by name. It
// includes backends that were removed from the plan while they were in use.
func (b *Backends) Activity(region string, now time.Time) []Activity {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sampleActivity(now)
	var out []Activity
	for key, s := range b.activity {
		if key.region == region {
			out = append(out, s.Activity)
		}
	}
	slices.SortFunc(out, func(a, b Activity) int { return cmp.Compare(a.Backend, b.Backend) })
	return out
}

// trackActivity starts to sample the backends of a new Set. The caller holds mu.
func (b *Backends) trackActivity(s *Set) {
	for _, sample := range b.activity {
		sample.planned = false
	}
	for _, e := range s.endpoints {
		if e.region == "" {
			continue
		}
		key := activityKey{e.counts, e.region}
		if b.activity[key] == nil {
			b.activity[key] = &activitySample{attempts: e.counts.totalAttempts()}
		}
		sample := b.activity[key]
		sample.Backend, sample.Kind, sample.planned = e.name, e.origin.config.kind, true
	}
}

// sampleActivity reads the counts of all tracked backends. The caller holds mu.
func (b *Backends) sampleActivity(now time.Time) {
	for key, s := range b.activity {
		open := int(key.counts.inFlight.Load())
		if !s.planned && b.shared.counts[strings.ToLower(s.Backend)] == key.counts {
			// The backend has moved: new attempts belong to its new region.
			s.Open = min(s.Open, open)
		} else {
			s.Open = open
			if n := key.counts.totalAttempts(); n != s.attempts {
				s.attempts, s.Last = n, now
			}
		}
		if !s.planned && s.Open == 0 && now.Sub(s.Last) >= activityRetention {
			delete(b.activity, key)
		}
	}
}

func (c *counters) totalAttempts() (n uint64) {
	for i := range c.attempts {
		n += c.attempts[i].Load()
	}
	return n
}
