package gateway

import (
	"sync/atomic"
	"time"

	"meridian/routing"
)

// ProfileCounts counts the requests that clients sent directly to this gateway for the hosts of
// one profile. All counters are cumulative.
type ProfileCounts struct {
	ClientCounts
	Served, Relayed uint64
	Errors          uint64    // of Served and Relayed, as in OutcomeCounts
	Latency         Histogram // of Served and Relayed
	Late            Late      // only while the profile had its own override here
}

// profileStats holds the live counters behind ProfileCounts.
type profileStats struct {
	clients                 clientStats
	served, relayed, errors atomic.Uint64
	latency                 atomicHistogram
	late                    lateTracker // has a single period
}

// countProfile counts a finished exchange for the profile of its host.
func (x *exchange) countProfile(took time.Duration, aborted, failed bool) {
	if x.arrival.Relayed || x.g.opts.ProfileOf == nil {
		return
	}
	name, overridden := x.g.opts.ProfileOf(x.arrival.Host)
	entry, known := x.g.stats.profiles.Load(name)
	if !known {
		entry, _ = x.g.stats.profiles.LoadOrStore(name, &profileStats{})
	}
	s := entry.(*profileStats)
	s.clients.count(x, aborted)
	if overridden && x.route.Reason.Late() { // a period is too large to keep one for every profile of a disabled location
		s.late.begin(time.Time{}).observe(max(0, x.start.Sub(x.route.OffSince)), x.arrival.Client.Addr(), x.start)
	}
	switch x.outcome {
	case OutcomeHere:
		s.served.Add(1)
	case OutcomeRelayed:
		s.relayed.Add(1)
	default:
		return
	}
	if failed {
		s.errors.Add(1)
	}
	if !x.w.tunnel {
		s.latency.observe(took)
	}
}

// ProfileCounts returns the counters of a profile. Latency and Late are set only if detailed is true.
func (g *Gateway) ProfileCounts(name routing.ProfileName, detailed bool) ProfileCounts {
	entry, known := g.stats.profiles.Load(name)
	if !known {
		return ProfileCounts{}
	}
	s := entry.(*profileStats)
	out := ProfileCounts{Errors: s.errors.Load(), Served: s.served.Load(), Relayed: s.relayed.Load(), ClientCounts: s.clients.snapshot()}
	if detailed {
		out.Latency, out.Late = s.latency.snapshot(), s.late.snapshot()
	}
	return out
}
