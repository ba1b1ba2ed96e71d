package drillrunner

import (
	"math"
	"time"

	"meridian/gateway/stats"
	"meridian/internal/drill"
	"meridian/internal/success"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// profileBaseline is the number of readings that are kept for each profile before a drill. There
// may be hundreds of profiles, so their baselines are short and have no histograms.
const profileBaseline = 60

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
	out := counters{total: d.totalCounts(l), profiles: map[routing.ProfileName]drill.Counts{}}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		if c := d.profileCounts(l, name, false); c.Arrivals > 0 || c.Answers != nil || c.Results != nil {
			out.profiles[name] = c
		}
	}
	for i := range drills {
		if name := drills[i].Profile; name != "" {
			out.profiles[name] = d.profileCounts(l, name, true)
		}
	}
	return out
}

// drillCounts reads the counts by which a drill is judged.
func (d *Runner) drillCounts(l *snapshot.Live, s *drill.Spec) drill.Counts {
	if s.Profile == "" {
		return d.totalCounts(l)
	}
	return d.profileCounts(l, s.Profile, true)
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
		d.baselines[name].Add(now, counts)
	}
}

func (d *Runner) profileCounts(l *snapshot.Live, name routing.ProfileName, histograms bool) drill.Counts {
	out := d.requestCounts(name, histograms)
	if id, known := l.Structure.ProfileID(name); known && d.opts.Roles.DNS && l.View != nil {
		out.Answers = l.View.ProfileAnswers(id)
	}
	return out
}

// requestCounts returns the gateway's part of profileCounts.
func (d *Runner) requestCounts(name routing.ProfileName, histograms bool) drill.Counts {
	if !d.opts.Roles.Gateway {
		return drill.Counts{}
	}
	c := d.opts.ProfileCounts(name, histograms)
	out := drill.Counts{
		Arrivals: c.Requests, Served: c.Served, Relayed: c.Relayed, Errors: c.Errors, Refused: c.Refused, Rejected: c.Rejected, Abandoned: c.Abandoned,
	}
	for at, results := range d.opts.Counters().Results(name) {
		if out.Results == nil {
			out.Results, out.Redirects = map[routing.LocationName]success.Counts{}, map[routing.LocationName]uint64{}
		}
		out.Redirects[at], out.Results[at] = results.Redirects(), results.FreshCounts()
	}
	if histograms {
		out.Late, out.Latency = lateHistogram(c.Late.Seconds), drillHistogram(c.Latency)
	}
	return out
}

// totalCounts returns this node's counters for all profiles together.
func (d *Runner) totalCounts(l *snapshot.Live) drill.Counts {
	out := drill.Counts{}
	if d.opts.Roles.DNS && l.View != nil {
		out.Answers = l.View.LocationAnswers()
	}
	if !d.opts.Roles.Gateway {
		return out
	}
	c := d.opts.GatewayCounts()
	here, relayed := c.Outcomes[stats.OutcomeHere], c.Outcomes[stats.OutcomeRelayed]
	out.Arrivals, out.Served, out.Relayed = c.Clients.Requests, here.Requests, relayed.Requests
	out.Refused, out.Rejected, out.Abandoned = c.Clients.Refused, c.Clients.Rejected, c.Clients.Abandoned
	out.Errors = here.Errors + relayed.Errors
	out.Late, out.Latency = lateHistogram(c.Late.Seconds), drillHistogram(here.Latency.Plus(relayed.Latency))
	return out
}

// drillHistogram converts a gateway's latency histogram to one with bounds in seconds.
func drillHistogram(h stats.Histogram) drill.Histogram {
	out := drill.Histogram{Counts: make([]uint64, stats.Buckets)}
	for i := range stats.Buckets - 1 {
		out.Bounds = append(out.Bounds, stats.BucketStart(i+1).Seconds())
	}
	copy(out.Counts, h.Buckets)
	return out
}

// The histogram of late requests has one bucket per second up to lateSeconds. After
// that, each bound is lateFactor times the previous one.
const lateSeconds, lateFactor = 100, 1.18

// lateHistogram converts a gateway's histogram with one bucket per second to one that
// is small enough for a drill's log.
func lateHistogram(h stats.Histogram) drill.Histogram {
	var out drill.Histogram
	for bound := 1.0; bound < stats.EvenBuckets; {
		out.Bounds = append(out.Bounds, bound)
		if bound++; bound > lateSeconds {
			bound = math.Ceil(bound * lateFactor)
		}
	}
	out.Counts = make([]uint64, len(out.Bounds)+1)
	at := 0
	for second, n := range h.Buckets {
		for at < len(out.Bounds) && float64(second) >= out.Bounds[at] {
			at++
		}
		out.Counts[at] += n
	}
	return out
}
