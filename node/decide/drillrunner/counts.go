package drillrunner

import (
	"slices"
	"time"

	"meridian/gateway/stats"
	"meridian/internal/drill"
	"meridian/internal/success"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// profileBaseline is the number of readings that are kept for each profile before a drill. There
// may be thousands of profiles, so their baselines are short and have few histograms.
const profileBaseline = 70

// counters is one reading of this node's counters.
type counters struct {
	total    drill.Counts
	profiles map[routing.ProfileName]drill.Counts // of the services that have had traffic or are drilled
}

// of returns the counts by which a drill is judged.
func (c counters) of(s *drill.Spec) drill.Counts {
	if s.Profile == "" {
		return c.total
	}
	return c.profiles[s.Profile]
}

// readCounters reads all counters. Profiles get histograms only if one of the drills is theirs.
func (d *Runner) readCounters(l *snapshot.Live, drills ...drill.Spec) counters {
	out := counters{total: d.countsOf(l, "", true), profiles: map[routing.ProfileName]drill.Counts{}}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		if c := d.countsOf(l, name, false); c.Arrivals > 0 || c.Answers != nil || c.Results != nil {
			out.profiles[name] = c
		}
	}
	for i := range drills {
		if name := drills[i].Profile; name != "" {
			out.profiles[name] = d.countsOf(l, name, true)
		}
	}
	return out
}

// drillCounts reads the counts by which a drill is judged.
func (d *Runner) drillCounts(l *snapshot.Live, s *drill.Spec) drill.Counts {
	return d.countsOf(l, s.Profile, true)
}

// addBaselines adds a reading to the baselines. The caller must hold d.mu.
func (d *Runner) addBaselines(now time.Time, c counters) {
	d.baselines[""].Add(now, c.total)
	for name := range d.baselines {
		if _, counted := c.profiles[name]; !counted && name != "" {
			delete(d.baselines, name)
		}
	}
	for name, counts := range c.profiles {
		if d.baselines[name] == nil {
			d.baselines[name] = &drill.Baseline{Length: profileBaseline}
		}
		if d.baselines[name].NeedsLatency() && d.opts.Roles.Gateway {
			counts.Latency = coarsen(d.opts.Counters().Latency(name), d.latencyBounds)
		}
		d.baselines[name].Add(now, counts)
	}
}

// countsOf reads the counters of a profile, or of the whole node if name is empty.
func (d *Runner) countsOf(l *snapshot.Live, name routing.ProfileName, histograms bool) drill.Counts {
	out := d.requestCounts(name, histograms)
	if !d.opts.Roles.DNS || l.View == nil {
		return out
	}
	if name == "" {
		out.Answers = l.View.LocationAnswers()
	} else if id, known := l.Structure.ProfileID(name); known {
		out.Answers = l.View.ProfileAnswers(id)
	}
	return out
}

// requestCounts returns the gateway's part of countsOf.
func (d *Runner) requestCounts(name routing.ProfileName, histograms bool) drill.Counts {
	if !d.opts.Roles.Gateway {
		return drill.Counts{}
	}
	c := d.gatewayCounts(name, histograms)
	out := drill.Counts{
		Arrivals: c.Requests, Relayed: c.Relayed, Errors: c.Errors, Refused: c.Refused,
		Rejected: c.Rejected, Abandoned: c.Abandoned,
	}
	for at, results := range d.opts.Counters().Results(name) {
		if out.Results == nil {
			out.Results, out.Redirects = map[routing.LocationName]success.Counts{}, map[routing.LocationName]uint64{}
		}
		out.Redirects[at], out.Results[at] = results.Redirects(), results.FreshCounts()
	}
	if histograms {
		out.Late, out.Latency = coarsen(c.Late.Seconds, d.lateBounds), coarsen(c.Latency, d.latencyBounds)
	}
	return out
}

func (d *Runner) gatewayCounts(name routing.ProfileName, detailed bool) stats.ProfileCounts {
	if name == "" {
		return d.opts.GatewayCounts().AllProfiles()
	}
	return d.opts.Counters().ProfileCounts(name, detailed)
}

// A log has thousands of histograms, so their buckets are wider than a gateway's. Each bound is at least
// minBoundRatio times the previous one, except that late requests are counted by the second up to exactLateSeconds.
const minBound, minBoundRatio, exactLateSeconds = 0.001, 1.18, 100

// coarseBounds selects the bounds, in seconds, that a log keeps of a gateway's kind of histogram.
func coarseBounds(kind stats.Histogram, buckets int) (out []float64) {
	last := 0.0
	for i := range buckets {
		bound := kind.Start(i).Seconds()
		if bound >= minBound && (bound >= last*minBoundRatio || kind.Even && bound <= exactLateSeconds) {
			out, last = append(out, bound), bound
		}
	}
	return out
}

// coarsen merges the buckets of a gateway's histogram. The counts stay exact.
func coarsen(h stats.Histogram, bounds []float64) drill.Histogram {
	out := drill.Histogram{Bounds: bounds}
	for i, n := range h.Buckets {
		if n > 0 {
			at, _ := slices.BinarySearch(bounds, h.Start(i+1).Seconds())
			out.Counts = append(out.Counts, make([]uint64, at+1-len(out.Counts))...)
			out.Counts[at] += n
		}
	}
	return out
}
