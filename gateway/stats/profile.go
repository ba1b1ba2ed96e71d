package stats

import (
	"net/netip"
	"sync/atomic"
	"time"

	"meridian/routing"
)

// ProfileCounts counts the requests that clients sent directly to this gateway for the hosts of
// one profile. All counters are cumulative.
type ProfileCounts struct {
	ClientCounts
	Relayed uint64
	Errors  uint64    // of the served and relayed requests, as in OutcomeCounts
	Latency Histogram // of the served and relayed requests
	Late    Late      // only while the profile had its own override here
}

// Profile holds the live counters behind ProfileCounts.
type Profile struct {
	clients         clientStats
	relayed, errors atomic.Uint64
	latency         atomicHistogram
	responses       responses
	late            LateTracker // has a single period
	results         lazyMap[routing.LocationName, Results]
	apis            atomic.Pointer[map[string]*Results] // see CountAPIs
	prefixes        prefixSet
	marked          atomic.Pointer[time.Time] // see MarkOpen
}

// Profile returns the counters of a profile, and creates them if necessary.
func (s *Recorder) Profile(name routing.ProfileName) *Profile { return s.profiles.get(name) }

// ArrivedLate counts a request that arrived after the profile was disabled here.
func (p *Profile) ArrivedLate(since time.Time, client netip.Addr, at time.Time) {
	p.late.Begin(time.Time{}).observe(max(0, at.Sub(since)), client, at)
}

// Count counts a finished request.
func (p *Profile) Count(r *Request) {
	p.clients.count(r)
	switch r.Outcome {
	case OutcomeHere:
	case OutcomeRelayed:
		p.relayed.Add(1)
	default:
		return
	}
	if r.Failed {
		p.errors.Add(1)
	}
	if !r.Tunnel {
		p.latency.observe(r.Took)
	}
}

// ProfileCounts returns the counters of a profile. Latency and Late are set only if detailed is true.
func (s *Recorder) ProfileCounts(name routing.ProfileName, detailed bool) ProfileCounts {
	p := s.profiles.find(name)
	if p == nil {
		return ProfileCounts{}
	}
	out := ProfileCounts{Errors: p.errors.Load(), Relayed: p.relayed.Load(), ClientCounts: p.clients.snapshot()}
	if detailed {
		out.Latency, out.Late = p.latency.snapshot(), p.late.snapshot()
	}
	return out
}

// Latency returns only the Latency of a profile's counters.
func (s *Recorder) Latency(name routing.ProfileName) Histogram {
	if p := s.profiles.find(name); p != nil {
		return p.latency.snapshot()
	}
	return Histogram{}
}

// AllProfiles returns the gateway's counters in the form of those of a profile.
func (c Counts) AllProfiles() ProfileCounts {
	here, relayed := c.Outcomes[OutcomeHere], c.Outcomes[OutcomeRelayed]
	return ProfileCounts{
		ClientCounts: c.Clients, Relayed: relayed.Requests, Errors: here.Errors + relayed.Errors,
		Latency: here.Latency.Plus(relayed.Latency), Late: c.Late,
	}
}
