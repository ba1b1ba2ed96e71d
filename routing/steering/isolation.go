package steering

import (
	"slices"

	"meridian/routing"
)

// These error rates apply while this node is cut off from other locations (see failOpen). A
// location counts as broken once its error rate reaches failOpenRate, and until the rate falls
// below endFailOpenRate.
const (
	failOpenRate    = 0.95
	endFailOpenRate = 0.8
)

// failOpen keeps an isolated node from sending every client to a failing location.
//
// It acts if this node is cut off from at least half of the locations, and nearly all requests fail
// in the locations that it still sees as available. It then sets Move.FailOpen for the failing
// locations. DNS now sees all locations as down, and gives each its usual clients (it fails open).
// A location without usual clients then gets no requests, so it is slow to notice a repair.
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
