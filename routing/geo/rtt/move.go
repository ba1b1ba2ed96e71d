package rtt

import (
	"cmp"
	"slices"
)

// decide sets each entry's location ranking and chooses the location to measure next. Broader
// entries are processed first, because narrower entries inherit their rankings.
func (s *step) decide() {
	var levels [levelNetwork + 1][]*clients
	var covering []*clients
	for _, c := range slices.Concat(s.groups, s.networks) {
		c.changed = false
		if !c.active() {
			c.routed = false
			continue
		}
		if !c.routed {
			covering = s.covering(covering[:0], c)
			c.route, c.routed = c.follow(inheritedRoute(covering)), true
		}
		level := s.level(c)
		levels[level] = append(levels[level], c)
	}
	s.shifts.begin(s.Now, s.MaxShift)
	for _, level := range &levels {
		s.decideLevel(level)
	}
}

// follow returns the clients' own preferred locations, followed by the inherited ones. The
// inherited ones are left out while the clients are waiting for the rate limit to allow their move.
func (c *clients) follow(inherited ranking) ranking {
	if c.waiting {
		return c.prefer
	}
	return c.prefer.then(inherited)
}

func inheritedRoute(covering []*clients) (route ranking) {
	for _, outer := range covering {
		if route = route.then(outer.prefer); outer.waiting {
			break
		}
	}
	return route
}

// decideLevel updates the location rankings of entries that are equally specific, such as all
// address blocks of one size. Changes that move no traffic are always applied. The others are
// applied until the rate limit Conditions.MaxShift is reached, starting with the largest latency
// saving.
func (s *step) decideLevel(level []*clients) {
	var moves []proposal
	v := entryContext{step: s}
	for _, c := range level {
		v.load(c)
		if !s.Apply || v.prior.Fixed {
			s.setRoute(c, ranking{}, false, ranking{})
			s.setExploration(c, 0)
			continue
		}
		if p := v.propose(); p.moves {
			moves = append(moves, p)
		} else {
			s.setRoute(c, p.prefer, false, v.inherited)
			v.explore()
		}
	}
	slices.SortFunc(moves, func(a, b proposal) int {
		return cmp.Or(cmp.Compare(b.gain, a.gain), a.clients.key.compare(b.clients.key))
	})
	for _, p := range moves {
		v.load(p.clients)
		if s.total == 0 || s.shifts.allow(float64(p.clients.weight/s.total)) {
			v.accept(p)
		} else {
			v.postpone()
		}
		v.explore()
	}
}

func (s *step) setRoute(c *clients, prefer ranking, waiting bool, inherited ranking) {
	s.outdated = s.outdated || prefer != c.prefer || waiting != c.waiting
	c.prefer, c.waiting = prefer, waiting
	c.route = c.follow(inherited)
}

// entryContext holds the inputs for ranking the locations of one network or group of networks, and
// for choosing the location that it measures next.
type entryContext struct {
	*step
	c     *clients
	prior Prior
	// outer lists the broader entries that contain c, such as its address block and its geographic
	// area. The most specific comes first.
	outer     []*clients
	inherited ranking
	// nearest is the clients' default ranking of the eligible locations, ignoring learned latency.
	nearest ranking
	// tied is true if the clients have no single default location, for example because two are
	// equally near.
	tied bool
}

func (v *entryContext) load(c *clients) {
	v.c = c
	if !v.Apply {
		return
	}
	v.prior = v.Prior(c.key.unpack())
	v.outer = v.covering(v.outer[:0], c)
	v.inherited = v.onlyCandidates(inheritedRoute(v.outer))
	v.nearest = ranking{}
	for _, position := range v.prior.Rank {
		if v.nearest[MaxPreferred-1] != 0 {
			break
		}
		if id := v.idAt(position); v.location(id).Candidate {
			v.nearest = v.nearest.add(id)
		}
	}
	v.tied = v.nearest.empty() || c.key.kind == KindArea || c.isPostedRange() || v.equallyNear(v.nearest[0], v.nearest[1])
	v.addUnranked()
}

func (v *entryContext) equallyNear(a, b locationID) bool {
	i, j := int(v.positions[a]), int(v.positions[b])
	return max(i, j) < len(v.prior.Ms) && v.prior.Ms[i] > 0 && v.prior.Ms[i] == v.prior.Ms[j]
}

// addUnranked fills the free positions of v.nearest with measured locations whose distance is
// unknown. Clients may be sent to any of these locations, so the slowest is listed first as the
// worst case.
func (v *entryContext) addUnranked() {
	for i := range v.nearest {
		if v.nearest[i] != 0 {
			continue
		}
		var slowest float32
		for j := range v.c.times {
			t := &v.c.times[j]
			if t.known() && t.ms > slowest && v.location(t.location).Candidate && !slices.Contains(v.nearest[:i], t.location) {
				v.nearest[i], slowest = t.location, t.ms
			}
		}
	}
}

func (v *entryContext) onlyCandidates(r ranking) (out ranking) {
	for _, id := range r {
		if v.location(id).Candidate {
			out = out.add(id)
		}
	}
	return out
}

// own returns the clients' preferred locations, excluding those inherited from broader entries.
func (v *entryContext) own() ranking {
	if v.c.waiting {
		return ranking{}
	}
	return v.onlyCandidates(v.c.prefer)
}

// proposal is a new ranking of locations for some clients that has not been applied yet.
type proposal struct {
	clients *clients
	prefer  ranking
	moves   bool // true if the proposal changes the clients' ranking
	// from is the first-choice location that the clients would leave, or 0 if their first choice
	// stays the same.
	from locationID
	gain float32 // round-trip time saved, in milliseconds
	// damper records the change if it is accepted, so that repeated changes are delayed. It is nil
	// unless the clients' own measurements caused the change.
	damper *damper
}

// propose computes the clients' next ranking of locations. It starts from their current and
// inherited preferences, and moves up the locations that they have measured to be clearly faster.
func (v *entryContext) propose() proposal {
	c, p := v.c, proposal{clients: v.c}
	before := v.onlyCandidates(c.route).then(v.nearest)
	start := v.own().then(v.inherited).then(v.nearest)
	if c.seriesTo(before[0]).known() && c.seriesTo(start[0]).known() && !(v.tied && c.route.empty()) {
		// The clients have measured both locations, so keep the current one first. promote replaces
		// it only if those measurements favour another.
		start = before.head(1).then(start)
	}
	after := v.promote(start)
	if after != start && after != before {
		if p.damper = &c.reorders; after[0] != before[0] {
			p.damper = &c.moves
		}
		if !p.damper.ready(v.now) {
			after, p.damper = start, nil
		}
	}
	p.prefer = v.preferFor(after)
	p.moves = after != before || v.tied && v.onlyCandidates(c.route).empty() != p.prefer.then(v.inherited).empty()
	if after[0] != before[0] {
		p.from, p.gain = before[0], v.gain(before[0], after[0])
	}
	return p
}

// promote moves faster locations up in a ranking. At each position, it inserts the fastest
// remaining location if that is clearly faster than the current one.
func (v *entryContext) promote(r ranking) ranking {
	for place := range r {
		holder := v.c.seriesTo(r[place])
		var best *series
		for i := range v.c.times {
			t := &v.c.times[i]
			if t.beats(holder) && (best == nil || t.ms < best.ms) &&
				v.location(t.location).Candidate && !slices.Contains(r[:place], t.location) {
				best = t
			}
		}
		if best != nil {
			r = r.head(place).add(best.location).then(r)
		}
	}
	return r
}

// preferFor returns the shortest list of preferred locations that gives the ranking r when the
// inherited and default rankings are appended to it. Keeping the list short lets the clients follow
// later changes to the ranking of their address block or geographic area.
func (v *entryContext) preferFor(r ranking) ranking {
	n := 0
	for n < MaxPreferred && r.head(n).then(v.inherited).then(v.nearest) != r {
		n++
	}
	// List the first location explicitly if only some of the clients would get it by default.
	if n == 0 && (v.tied && v.inherited.empty() || v.c.isPostedRange()) {
		if v.own()[0] == r[0] || v.c.seriesTo(r[0]).beats(v.c.seriesTo(r[1])) {
			n = 1
		}
	}
	return r.head(n)
}

// gain returns the milliseconds of round-trip time saved by moving the clients between two
// locations, or 0 if it is unknown. If the clients have too few samples, it uses the measurements
// of the narrowest enclosing group that has enough.
func (v *entryContext) gain(from, to locationID) float32 {
	for i := -1; i < len(v.outer); i++ {
		c := v.c
		if i >= 0 {
			c = v.outer[i]
		}
		if a, b := c.seriesTo(from), c.seriesTo(to); a.known() && b.known() {
			return a.ms - b.ms
		}
	}
	return 0
}

func (v *entryContext) accept(p proposal) {
	if p.damper != nil {
		p.damper.record(v.now)
	}
	if p.from != 0 {
		v.c.left, v.c.leftAt = p.from, v.now
	}
	v.setRoute(v.c, p.prefer, false, v.inherited)
}

// postpone keeps the clients at their current location because the rate limit has refused their
// move. If the move was inherited from an enclosing entry, inheritance is suspended until the move
// is allowed.
func (v *entryContext) postpone() {
	own, route := v.own(), v.onlyCandidates(v.c.route)
	if own.empty() && route != v.inherited {
		v.setRoute(v.c, route, true, v.inherited)
	} else {
		v.setRoute(v.c, own, false, v.inherited)
	}
}
