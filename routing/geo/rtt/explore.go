package rtt

import (
	"cmp"
	"slices"
	"time"
)

const (
	// kmPerMs is the distance at which light in fibre has a round-trip time of 1 ms.
	kmPerMs = 100
	// typicalKmPerMs is the distance that adds 1 ms of round-trip time on real network paths, which
	// make detours.
	typicalKmPerMs = 63

	// The next three thresholds decide whether a network's clients are sent to other locations to
	// measure them. They apply to the network's count of recent samples, where a count of 4
	// corresponds to about one sample per hour.

	// A network below idleTraffic never measures other locations.
	idleTraffic = 0.25
	// A network that reaches soloTraffic measures other locations even if it cannot pool its
	// samples with a group of nearby networks.
	soloTraffic = 4
	// A network that reaches busyTraffic measures a location even if nearby networks have already
	// found it to be slow.
	busyTraffic = 200

	// dismissSamples is the number of slow samples after which clients stop measuring an
	// alternative location.
	dismissSamples = 2
	// settledMembers limits how long a group of networks keeps measuring a location that is faster
	// for only some of its members. It stops once this many members have measured the location.
	settledMembers = 8

	// A slower location is measured again after recheckAfter. Each millisecond by which it was
	// slower adds recheckStep to the wait, up to a total of maxRecheck.
	recheckAfter = 6 * time.Hour
	recheckStep  = time.Hour
	maxRecheck   = lifetime / 2
	// firstRecheck is how long clients wait before measuring a location that they have just moved
	// away from. The wait is short because the location may recover soon, and doubles with each
	// check.
	firstRecheck = 5 * time.Minute

	// Attempts to measure a location are paused if no sample arrives in the time in which
	// expectedSamples samples were expected. backoff is the length of the pause.
	expectedSamples = 5
	backoff         = 12 * time.Hour
)

// exploration tracks the alternative location to which a small share of clients is sent in order to
// measure its round-trip time.
type exploration struct {
	location locationID
	since    timestamp
	paused   []pausedLocation
}

type pausedLocation struct {
	location locationID
	since    timestamp
}

func (s *step) setExploration(c *clients, location locationID) {
	if x := &c.exploration; x.location != location {
		x.location, x.since, s.outdated = location, s.now, true
	}
}

// explore chooses the alternative location that the clients should measure next, if any, and stores
// it in v.c.exploration.
func (v *entryContext) explore() {
	c := v.c
	current := v.current()
	if v.Exploration <= 0 || current == nil || c.isPostedRange() || !v.hasTraffic() {
		v.setExploration(c, 0)
		return
	}
	v.backOff()
	x := explorer{v, current, v.slowestInUse(current), v.misplaced(), v.positionUnreliable()}
	v.setExploration(c, x.target())
}

// positionUnreliable reports whether a network's position is unknown or inconsistent with its
// measured times. Its ranking by distance is then meaningless.
func (v *entryContext) positionUnreliable() bool {
	if v.c.isGroup() {
		return false
	}
	for i := range v.c.times {
		t := &v.c.times[i]
		if expected := v.expected(t.location); expected > 0 && t.low > expected+lastMileMs {
			return true
		}
	}
	return len(v.prior.Rank) == 0 || v.misplaced()
}

// expected returns the expected round-trip time to a location in milliseconds, or 0 if it is
// unknown. It uses the measurements of a broader entry, such as the clients' address block, and
// falls back to the estimate in v.prior.
func (v *entryContext) expected(id locationID) float32 {
	for _, g := range v.outer {
		if t := g.seriesTo(id); t.known() {
			return t.ms
		}
	}
	if i := int(v.positions[id]); i < len(v.prior.Ms) {
		return float32(v.prior.Ms[i])
	}
	return 0
}

// mismatch assumes that the clients are next to the given location, and returns the squared error
// between predicted and measured times. The location with the smallest error is probably the
// closest.
func (v *entryContext) mismatch(id locationID) (sum float32) {
	for i := range v.c.times {
		t := &v.c.times[i]
		difference := t.low - max(v.km(id, t.location), 0)/typicalKmPerMs
		sum += difference * difference
	}
	return sum
}

// firstInRanking returns the clients' highest-ranked location for which match returns true, or 0 if
// there is none.
func (v *entryContext) firstInRanking(match func(locationID) bool) locationID {
	for _, id := range v.c.route {
		if id != 0 && match(id) {
			return id
		}
	}
	for _, position := range v.prior.Rank {
		if id := v.idAt(position); match(id) {
			return id
		}
	}
	if len(v.prior.Rank) < len(v.Locations) {
		if i := slices.IndexFunc(v.candidates, match); i >= 0 {
			return v.candidates[i]
		}
	}
	return 0
}

// current returns the measurements of the location that the clients are using, or nil. This is the
// highest-ranked location that is available and has been measured. If several locations are tied
// for first, the most used one is chosen.
func (v *entryContext) current() *series {
	if v.tied && v.c.route.empty() && len(v.c.times) > 0 {
		if t := v.c.busiest(); v.location(t.location).Candidate {
			return t
		}
	}
	return v.c.seriesTo(v.firstInRanking(func(id locationID) bool {
		l := v.location(id)
		return l.Candidate && l.Available && v.c.seriesTo(id) != nil
	}))
}

// hasTraffic reports whether the clients send enough traffic to measure other locations. The
// threshold is lower for networks in a group, such as an address block, because they pool their
// samples.
func (v *entryContext) hasTraffic() bool {
	count := max(v.c.traffic, v.c.count())
	return count >= soloTraffic || count >= idleTraffic && slices.ContainsFunc(v.outer, (*clients).isGroup)
}

// slowestInUse returns the highest round-trip time among the locations that the clients regularly
// use. Another location is worth measuring only if it could be faster. Clients can use several
// locations, because profiles have different endpoints.
func (v *entryContext) slowestInUse(current *series) float32 {
	ms := current.low
	for i := range v.c.times {
		t := &v.c.times[i]
		if t.inUseBeside(current) && t.location != v.c.left && v.location(t.location).Candidate {
			ms = max(ms, t.low)
		}
	}
	return ms
}

// inUseBeside reports whether clients regularly use the location of s in addition to their current
// location. s must have at least a quarter as many samples as current, and must still be receiving
// samples. The count alone is not enough, because it stays high for hours after a failover has
// ended.
func (s *series) inUseBeside(current *series) bool {
	const longestPause = 5 * time.Minute
	pause := current.updated.since(s.updated)
	stopped := pause > longestPause && pause.Hours()*perHour(s.count) >= expectedSamples
	return s.count >= max(current.count/4, windowSize) && !stopped
}

// floor returns the lowest physically possible round-trip time to a location in milliseconds, given
// the speed of light in fibre. It returns 0 if the distance is unknown.
func (v *entryContext) floor(id locationID) float32 {
	if i := int(v.positions[id]); i < len(v.prior.Km) {
		return float32(max(v.prior.Km[i], 0) / kmPerMs)
	}
	return 0
}

// misplaced reports whether the clients' geolocation must be wrong, because a measured time is
// faster than light would allow.
func (v *entryContext) misplaced() bool {
	for i := range v.c.times {
		if t := &v.c.times[i]; clearlyBelow(t.ms, v.floor(t.location)) {
			return true
		}
	}
	return false
}

// backOff pauses the attempt to measure an alternative location if no samples are arriving from it.
// This happens if the clients' DNS resolver sends no client subnet, or if the profile they query
// has no endpoint in that location.
func (v *entryContext) backOff() {
	x := &v.c.exploration
	x.paused = slices.DeleteFunc(x.paused, func(p pausedLocation) bool { return v.now.since(p.since) >= backoff })
	if x.location == 0 {
		return
	}
	since := x.since
	if t := v.c.seriesTo(x.location); t != nil && !v.c.isGroup() {
		since = max(since, t.updated)
	}
	// Estimate how many DNS answers the clients have received. Resolvers cache answers, so assume
	// at most one per minute, even for a busy network.
	answers := v.now.since(since).Hours() * min(perHour(v.c.traffic), 60)
	if answers*v.Exploration >= expectedSamples {
		x.paused = append(x.paused, pausedLocation{x.location, v.now})
	}
}

// explorer decides which alternative location a network or a group of networks should measure.
type explorer struct {
	*entryContext
	current            *series
	toBeat             float32
	misplaced          bool
	positionUnreliable bool
}

// target returns the location to measure next, or 0. It tries the most promising location first,
// because a network with little traffic collects samples slowly.
func (x *explorer) target() locationID {
	target := x.firstInRanking(x.worthMeasuring)
	if target == 0 || x.c.isGroup() {
		return target
	}
	if x.positionUnreliable {
		return x.bestFit(target)
	}
	// Prefer locations that may be faster over those that have already been measured as slow.
	urgent := x.firstInRanking(func(id locationID) bool {
		t := x.c.seriesTo(id)
		return (t == nil || id == x.c.left || x.promising(t)) && x.worthMeasuring(id)
	})
	return cmp.Or(urgent, target)
}

// bestFit returns the location that seems closest to the clients, judging by their measured times.
// It considers only locations that are worth measuring.
func (x *explorer) bestFit(best locationID) locationID {
	for _, id := range x.candidates {
		if !x.worthMeasuring(id) {
			continue
		}
		if t := x.c.seriesTo(id); t != nil && t.ms < x.current.low/2 {
			// This location is more than twice as fast as the current one, so look no further.
			return id
		}
		if x.mismatch(id) < x.mismatch(best) {
			best = id
		}
	}
	return best
}

func (x *explorer) worthMeasuring(id locationID) bool {
	l := x.location(id)
	if id == x.current.location || !l.Candidate || !l.Available || !l.Measurable {
		return false
	}
	paused := func(p pausedLocation) bool { return p.location == id }
	return x.plausible(id) && !slices.ContainsFunc(x.c.exploration.paused, paused) && x.unsettled(id)
}

// plausible reports whether a location could be clearly faster than the current one, given the
// speed of light. It allows for the clients' geolocation being wrong.
func (x *explorer) plausible(id locationID) bool {
	if clearlyBelow(x.floor(id), x.toBeat) || x.misplaced && clearlyBelow(0, x.toBeat) {
		return true
	}
	km := x.km(id, x.current.location)
	return km >= 0 && clearlyBelow(km/kmPerMs, x.current.low)
}

// unsettled reports whether a location needs more samples to determine whether it is faster than
// the clients' current one.
func (x *explorer) unsettled(id locationID) bool {
	t := x.c.seriesTo(id)
	switch {
	case t == nil:
		return len(x.c.times) < maxSeries && !x.ruledOut(id)
	case x.promising(t):
		return true
	case t.samples < dismissSamples || x.c.isGroup() && !t.known() || x.due(x.c, t, x.current):
		return !x.ruledOut(id)
	}
	return false
}

// promising reports whether the measurements in t suggest that their location is faster than one
// that the clients use now.
func (x *explorer) promising(t *series) bool {
	if x.c.isGroup() {
		return int(t.members) < min(settledMembers, len(x.c.members)) && clearlyBelow(t.low, x.current.low)
	}
	latest := slices.Min(t.window[:min(t.samples, dismissSamples)]).ms()
	return clearlyBelow(latest, x.current.low) || !t.known() && clearlyBelow(latest, x.toBeat)
}

// due reports whether it is time for c to measure t.location again. The wait is longer the more t's
// round-trip time exceeds that of the current location.
func (x *explorer) due(c *clients, t, current *series) bool {
	interval := min(recheckAfter+time.Duration(max(t.ms-current.ms, 0))*recheckStep, maxRecheck)
	if t.location == c.left {
		interval = min(interval, max(firstRecheck, t.checked.since(c.leftAt)))
	}
	return x.now.since(t.checked) >= interval
}

// ruledOut reports whether the clients can skip measuring a location, because a broader group, such
// as their address block, recently found it to be no faster. It is always false for resolvers, busy
// networks and networks whose geolocation seems wrong, because these need their own measurements.
func (x *explorer) ruledOut(id locationID) bool {
	if x.c.key.kind == KindResolver || x.c.count() >= busyTraffic || x.positionUnreliable && len(x.prior.Rank) > 0 {
		return false
	}
	for _, g := range x.outer {
		if t := g.seriesTo(id); t.known() {
			return !clearlyBelow(t.low, x.toBeat) && !x.due(g, t, g.busiest())
		}
	}
	return false
}
