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

// follow combines the clients' own preferences with an inherited ranking.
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

// decideLevel updates the routes of entries that are equally specific. Changes that move no traffic
// always apply. The other changes apply in order of time saved, as far as Conditions.MaxShift
// allows.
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

// entryContext holds the inputs for the decisions about one entry.
type entryContext struct {
	*step
	c         *clients
	prior     Prior
	outer     []*clients // the entries that c inherits from
	inherited ranking
	nearest   ranking // the best eligible locations, ignoring learned latency
	tied      bool    // true if the clients have no single default location, for example because two are equally near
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

// own returns the entry's preferred locations, excluding inherited ones.
func (v *entryContext) own() ranking {
	if v.c.waiting {
		return ranking{}
	}
	return v.onlyCandidates(v.c.prefer)
}

// proposal is the route that an entry should have.
type proposal struct {
	clients *clients
	prefer  ranking
	moves   bool       // true if the proposal changes the clients' ranking
	from    locationID // the previous first location, or 0 if it does not change
	gain    float32    // round-trip time saved, in milliseconds
	damper  *damper    // limits how often the route changes; nil if the change is inherited
}

// propose computes an entry's next route. It starts from the current preferences and the inherited
// ranking, and promotes the locations that the entry has measured to be clearly faster.
func (v *entryContext) propose() proposal {
	c, p := v.c, proposal{clients: v.c}
	before := v.onlyCandidates(c.route).then(v.nearest)
	start := v.own().then(v.inherited).then(v.nearest)
	if c.seriesTo(before[0]).known() && c.seriesTo(start[0]).known() && !(v.tied && c.route.empty()) {
		start = before.head(1).then(start) // keep the current location unless the entry's own measurements favour another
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

// preferFor returns the leading locations of r that the entry must store as its own preferences. It
// returns as few as possible, leaving out those that already follow from the inherited and default
// rankings. An entry without preferences of its own follows any later changes of its group.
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

// gain returns the time that a move saves, according to the most specific entry
// that has measured both locations.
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
