package steering

import (
	"slices"

	"meridian/routing"
)

// A location starts to fail open when its error rate reaches failOpenRate, and stops below
// endFailOpenRate.
const (
	failOpenRate    = 0.95
	endFailOpenRate = 0.8
)

// failOpen sets Move.FailOpen if this node is cut off from at least half of the locations, and
// nearly all requests fail in the locations that it still sees as available. Its name servers see
// the unreachable locations as down, so they would otherwise send every client to a failing
// location.
//
// Profiles with a standby are skipped. Failing open would send all clients back to the preferred
// endpoint, so the standby would get no requests that could show its recovery.
func (s *service) failOpen(sites map[routing.LocationName]Site) {
	silent := 0
	for _, site := range sites {
		if site.Silent {
			silent++
		}
	}
	works := func(at routing.LocationName) bool {
		rate := s.detector.ErrorRate(string(at))
		return rate < endFailOpenRate || rate < failOpenRate && !s.site(at).FailOpen
	}
	open := s.applies() && !s.Fixed && !s.HasStandby && silent > 0 && 2*silent >= len(sites) && !slices.ContainsFunc(s.Available, works)
	for at, st := range s.sites {
		st.FailOpen = open && slices.Contains(s.Available, at)
	}
}
