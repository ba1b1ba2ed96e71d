package backend

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/routing/outlier"
)

const (
	compareInterval = time.Second
	// idleTime is how long a group without requests keeps its decisions.
	idleTime = 5 * time.Minute
	// A member that has had graceSteps samples with badRate or more, and is still not avoided,
	// counts against its location.
	graceSteps = 10
	badRate    = 0.05
)

// comparison finds the outliers among the members of one group. It survives plan changes.
type comparison struct {
	used, steered atomic.Bool // since the last step there was a request, and one that may be diverted

	// These fields belong to the goroutine that runs sweep.
	detector              outlier.Detector
	lastUsed, lastSteered time.Time
}

// memberStats is one member's part of a comparison.
type memberStats struct {
	key       string
	meters    outlier.Meters
	slowAfter atomic.Int64  // the latest result of Detector.SlowAfter
	excluded  atomic.Uint64 // the bits of the members in Detector.Excluded
	valve     outlier.Valve
	decision  atomic.Pointer[Outlier] // never nil
	badSteps  atomic.Int32            // see graceSteps
	latest    latestAttempts
}

// Outlier is the decision about one member of a pool.
type Outlier struct {
	Pool, Backend string
	outlier.State
	Since   time.Time // start of the phase
	Applied bool      // the pool has recently served a profile that applies steering
	Diverts bool      // nothing succeeds at the member, so its requests are diverted; see outlier.Outage
}

// Avoided reports whether some of the member's requests go to others, or would with `steering: apply`.
func (o *Outlier) Avoided() bool { return o.Moves() || o.Diverts }

// String describes the decision and its evidence.
func (o *Outlier) String() string {
	evidence := o.Evidence("attempts")
	switch {
	case o.Diverts && o.Phase != outlier.Avoided:
		return fmt.Sprintf("pool %s avoids backend %s, because no request succeeds there", o.Pool, o.Backend)
	case o.Phase == outlier.Undone && o.Strained:
		return fmt.Sprintf("pool %s uses backend %s again, because the other members became worse", o.Pool, o.Backend)
	case o.Phase == outlier.Undone:
		return fmt.Sprintf("pool %s uses backend %s again, because its requests did no better at the other members", o.Pool, o.Backend)
	case o.Phase == outlier.Comparing:
		return fmt.Sprintf("pool %s tries %.0f%% of the turns of backend %s at other members: %s",
			o.Pool, 100*(1-o.Share()), o.Backend, evidence)
	case !o.Avoided():
		return fmt.Sprintf("backend %s is no longer an outlier in pool %s", o.Backend, o.Pool)
	case o.Applied:
		return fmt.Sprintf("pool %s avoids backend %s, which keeps %.0f%% of its turns: %s", o.Pool, o.Backend, 100*o.Share(), evidence)
	}
	return fmt.Sprintf("pool %s would avoid backend %s with `steering: apply`: %s", o.Pool, o.Backend, evidence)
}

// addComparisons sets up the groups of p that have several members and serve HTTP.
func (p *pool) addComparisons(cfg *Pool, before, next sharedState) {
	for _, g := range p.groups {
		first := g.members[0]
		if len(g.members) < 2 || first.origin.config.kind != Requests {
			continue
		}
		key := fmt.Sprintf("%q %d %t ", strings.ToLower(cfg.Name), first.priority, first.weight == 0)
		if cfg.PreferRegion {
			key += first.region
		}
		g.comparisonKey = key
		g.comparison = reuseOrCreate(key, before.comparisons, next.comparisons, func() *comparison { return &comparison{} })
		for _, m := range g.members {
			id := fmt.Sprintf("%s %q %s", key, m.name, m.url)
			m.group, m.stats = g, reuseOrCreate(id, before.stats, next.stats, func() *memberStats {
				stats := &memberStats{key: id, latest: latestAttempts{epoch: time.Now()}}
				stats.decision.Store(&Outlier{Pool: cfg.Name, Backend: m.name})
				return stats
			})
		}
	}
}

// SetFrozen pauses or resumes the decisions about outliers. Existing decisions stay in force.
func (b *Backends) SetFrozen(frozen bool) { b.frozen.Store(frozen) }

// Outliers returns the members that are avoided, or whose avoidance was recently undone.
func (s *Set) Outliers() (out []*Outlier) {
	for _, g := range s.compared {
		for _, m := range g.members {
			if o := m.stats.decision.Load(); o.Phase != outlier.Normal || o.Diverts {
				out = append(out, o)
			}
		}
	}
	return out
}

// compare advances the comparison of a group by one step.
func (b *Backends) compare(g *group, now time.Time) {
	c, frozen := g.comparison, b.frozen.Load()
	if c.used.Swap(false) {
		c.lastUsed = now
	}
	if c.steered.Swap(false) {
		c.lastSteered = now
	}
	applied := c.lastUsed.Sub(c.lastSteered) < siblingMemory
	switch {
	case now.Sub(c.lastUsed) < idleTime:
		c.detector.Step(now, g.observe(now), outlier.Options{Hold: frozen, DryRun: !applied})
	case c.lastUsed.IsZero(), frozen:
		return
	default:
		c.detector, c.lastUsed = outlier.Detector{}, time.Time{}
	}
	for _, m := range g.members {
		b.publish(m, applied, now)
	}
}

// publish applies the detector's decision about a member.
func (b *Backends) publish(m *member, applied bool, now time.Time) {
	g, c, was := m.group, m.group.comparison, m.stats.decision.Load()
	o := *was
	o.State, o.Applied = c.detector.State(m.stats.key), applied
	failingSince := m.outage().Diverting(&o.State, false, now)
	o.Diverts = applied && !failingSince.IsZero() && now.Sub(failingSince) >= compareInterval
	changed := o.Phase != was.Phase || o.Avoided() != was.Avoided()
	if changed {
		o.Since = now
	}
	m.stats.slowAfter.Store(int64(c.detector.SlowAfter(m.stats.key)))
	m.stats.excluded.Store(g.bitsOf(c.detector.Excluded(m.stats.key)))
	share := 1.0
	if applied {
		share = o.Share()
	}
	m.stats.valve.Set(share)
	m.stats.decision.Store(&o)
	if b.options.OutlierChanged != nil && changed && (o.Avoided() || was.Avoided()) {
		b.options.OutlierChanged(&o)
	}
}

// bitsOf returns the bit set of the members with the given keys.
func (g *group) bitsOf(keys []string) (bits uint64) {
	for _, m := range g.members {
		if slices.Contains(keys, m.stats.key) {
			bits |= m.bit
		}
	}
	return bits
}

// observe empties the meters, and returns the samples of the members that are in service.
func (g *group) observe(now time.Time) []outlier.Observation {
	seen := make([]outlier.Observation, 0, len(g.members))
	for _, m := range g.members {
		o := outlier.Observation{Name: m.stats.key, Samples: m.stats.meters.Take(now, time.Duration(m.stats.slowAfter.Load()))}
		m.stats.countStep(&o.Served)
		if m.usable(now) {
			seen = append(seen, o)
		}
	}
	return seen
}

// countStep updates badSteps.
func (s *memberStats) countStep(sample *outlier.Sample) {
	var r outlier.Ratio
	for _, c := range sample.Clients {
		r.Bad, r.Of = r.Bad+c.Bad, r.Of+c.Requests
	}
	switch n := s.badSteps.Load(); {
	case s.decision.Load().Moves():
		s.badSteps.Store(0)
	case r.Rate() >= badRate:
		s.badSteps.Store(min(n+1, 2*graceSteps))
	case r.Of > 0:
		s.badSteps.Store(max(n-1, 0))
	}
}

// isOutlier reports whether the member's group avoids it.
func (m *member) isOutlier() bool { return m.stats != nil && m.stats.decision.Load().Moves() }

func (m *member) outage() *outlier.Outage { return &m.stats.meters.Stayed.Outage }
