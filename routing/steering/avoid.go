package steering

import (
	"slices"
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

const (
	// keptClients is the share of clients that DNS still sends to a failing location. The gateways
	// there relay most requests, but serve a few locally to detect recovery.
	keptClients = 0.1
	// trickleBase caps the value used as a failing location's usual request rate, in requests per
	// second. The location keeps serving a fraction of that rate so that its recovery can be
	// detected, which takes only a few requests.
	trickleBase = 20
	// maxTrickle is the maximum number of requests per second that a failing location serves itself
	// in the first stage of its recovery.
	maxTrickle = 1
	// If a failing location gets too few requests to detect its recovery for longer than the DNS
	// TTL plus starvedTime, DNS sends it more clients.
	starvedTime = 10 * time.Second
)

// avoidance holds the state that is kept while traffic is moved away from a failing or slow
// location.
type avoidance struct {
	// usual is the location's request rate per second before traffic was moved away.
	usual float64
	// moved is true once DNS has sent clients elsewhere. This is done only once per failure, to
	// avoid oscillation.
	moved bool
	// lastSufficient is when the location last received enough requests to detect its recovery.
	lastSufficient time.Time
}

// detect finds a profile's failing or slow locations, and decides how much traffic to move away
// from them.
func (s *service) detect(in *Input, elapsed time.Duration, last *Decisions) {
	if s.Mode == routing.SteeringOff || s.Fixed && s.anyMoved() {
		s.detector = outlier.Detector{}
	}
	if s.dnsOnly() {
		s.followReports(in, elapsed)
		return
	}
	seen := make([]outlier.Observation, len(s.Available))
	for i, at := range s.Available {
		seen[i].Name, seen[i].Exempt = string(at), slices.Contains(s.Bypassed, at)
		if u := s.Usage[at]; u != nil {
			seen[i].Samples = u.Samples
		}
	}
	s.detector.Step(in.Now, seen, outlier.Options{Hold: in.Frozen || s.Fixed, DryRun: !s.applies()})
	if !in.Frozen {
		s.failOpen(in.Sites)
	}
	for at, st := range s.sites {
		st.State = s.detector.State(string(at))
		st.Relay = 1 - st.Share()
		if st.Phase != outlier.Avoided {
			st.ShedFailures, st.avoidance = 0, avoidance{usual: st.arrived}
			continue
		}
		// The move has had no trial. Nodes would follow it when steering resumes.
		if !s.applies() {
			st.Relay, st.ShedFailures = 0, 0
			continue
		}
		if !in.Frozen {
			s.moveClients(st, in.Now, s.othersHaveRoom(at, last))
		}
		st.Relay = 1 - st.keptShare(s.Usage[at])
	}
}

// keptShare returns the share of incoming requests that a failing location serves itself. The rest
// are relayed to other locations. Recovery is detected only from the requests that it serves, so
// the share rises when DNS has moved clients away and fewer arrive. u may be nil.
func (st *site) keptShare(u *Usage) float64 {
	share := st.Share()
	if st.ShedFailures > 0 && u != nil && u.Arrived > 0 {
		boost := min(st.avoidance.usual, trickleBase) / max(st.arrived, u.Arrived)
		share *= min(max(boost, 1), 1/keptClients)
	}
	if st.Stage == 0 && st.arrived > maxTrickle {
		share = min(share, maxTrickle/st.arrived)
	}
	return share
}

func (s *service) anyMoved() bool {
	for _, st := range s.sites {
		if st.Phase != outlier.Normal {
			return true
		}
	}
	return false
}

// moveClients sets the share of clients that DNS moves away from a failing location. DNS changes
// are slow to undo, so it waits until failures have persisted at the smallest share. room says whether
// the other locations can take the clients.
func (s *service) moveClients(st *site, now time.Time, room bool) {
	a := &st.avoidance
	if st.arrived >= min(a.usual, trickleBase)*keptClients/2 {
		a.lastSufficient = now
	}
	switch {
	case st.Stage >= outlier.LoadedStage, !room:
		st.ShedFailures = 0
	case !st.MostlyFails && !a.moved && now.Sub(st.lastSession) < idleTime: // DNS would move the sessions too
	case !a.moved && st.Persists && st.Cause == outlier.Errors:
		st.ShedFailures, a.moved, a.lastSufficient = slots(1-keptClients), true, now
	// Bring clients back if too little traffic remains to detect a recovery. This can happen when a
	// few large resolvers have moved.
	case now.Sub(a.lastSufficient) > s.TTL+starvedTime:
		st.ShedFailures, a.lastSufficient = st.ShedFailures-min(st.ShedFailures, routing.Slots/2), now
	}
}

// othersHaveRoom reports whether the other locations have enough capacity for the requests that the
// given location relays. DNS cannot keep clients from a destination that a trial has excluded, so
// there must be none.
func (s *service) othersHaveRoom(from routing.LocationName, d *Decisions) bool {
	others := slices.DeleteFunc(d.usable(s.Name, s.Available), func(at routing.LocationName) bool { return at == from })
	if slices.ContainsFunc(others, func(at routing.LocationName) bool { return d.bars(s.Name, from, at) }) {
		return false
	}
	load, capacity := d.total(others)
	return load+d.Locations[from].Leaving <= capacity
}
