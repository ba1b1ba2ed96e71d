package steering

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"meridian/routing"
)

const (
	// maxPasses limits how often Solve revisits each location.
	maxPasses = 40
	// The solver stops when a pass over all locations reduces the penalty for overload by less than
	// the fraction minProgress.
	minProgress = 0.002
	// A client counts as large if it sends more than this share of all requests.
	largeShare = 0.02
	// churnCost is the penalty for moving one request per second. It keeps the solver from
	// alternating between solutions that give almost the same loads.
	churnCost = 0.015
)

// Solve returns the cutoffs that keep the load of each location below level * capacity. If the total
// load is too high, the excess is spread evenly. Locations without a capacity are unlimited.
//
// It adjusts one location at a time to minimize the squared excess load (coordinate descent). Moves
// can cascade through several locations.
func Solve(clients []Client, capacity map[routing.LocationName]float64, level float64) map[routing.LocationName]uint16 {
	return solveFrom(clients, capacity, level, nil)
}

// solveFrom is like Solve, but prefers to leave clients in their current locations.
//
// A large client can trap the search in a local minimum. To avoid this, the search is repeated with
// the largest client pinned to each of its possible locations.
func solveFrom(clients []Client, capacity rates, level float64, current cutoffs) cutoffs {
	s := newSolver(clients, capacity, level)
	s.reset(current, anyCutoff)
	before, best, least := slices.Clone(s.clients), current, s.totalCost()
	bestCost, bestEvicted := least, s.evicted()
	try := func(start cutoffs, within limits) {
		next := s.descend(start, within)
		cost, evicted := s.totalCost(), s.evicted()
		// Less churn is no reason to move more clients from their usual locations.
		if score := cost + s.churn(before); score < least && (cost < bestCost || evicted <= bestEvicted) {
			best, least, bestCost, bestEvicted = next, score, cost, evicted
		}
	}
	try(current, anyCutoff)
	try(s.overflow(), anyCutoff)
	large := s.largest()
	for passed := 0; large != nil && passed <= len(large.choices); passed++ {
		if passed > 0 && s.capacity[large.choices[passed-1]] == 0 {
			break
		}
		try(nil, func(at int) (low, high uint16) {
			switch i := slices.Index(large.choices, at); {
			case i == passed:
				return 0, large.rank(at)
			case i >= 0 && i < passed:
				return large.rank(at) + 1, maxCutoff
			}
			return 0, maxCutoff
		})
	}
	return best
}

// overflow returns a greedy solution that the solver uses as a second starting point. It finds the
// lowest utilization limit, from s.level upwards, at which s.fill can place every client. This
// helps when clients must pass a small location to reach one that has room.
func (s *solver) overflow() cutoffs {
	const step, steps = 0.01, 255
	n := sort.Search(steps, func(n int) bool { return s.fill(s.level+step*float64(n)) != nil })
	return s.fill(s.level + step*float64(n))
}

// fill greedily assigns each client to its best location that still has room, beginning with the
// clients that can stay in their usual one. A location has room until its utilization exceeds level.
// fill returns the cutoffs, or nil if a client fits nowhere.
func (s *solver) fill(level float64) cutoffs {
	out, load, closed := cutoffs{}, slices.Clone(s.load), make([]bool, len(s.load))
	for _, c := range s.clients {
		load[c.at] -= c.rate
	}
	place := func(c *solverClient, at int) bool {
		switch {
		case closed[at]:
		case excessCost(load[at]+c.rate, s.capacity[at], level) == 0:
			load[at] += c.rate
			return true
		default:
			closed[at], out[s.names[at]] = true, c.rank(at)+1
		}
		return false
	}
	var displaced []*solverClient
	for i := range slices.Backward(s.clients) {
		if c := &s.clients[i]; c.usual != c.choices[0] || !place(c, c.usual) {
			displaced = append(displaced, c)
		}
	}
	for _, c := range displaced {
		if !slices.ContainsFunc(c.choices, func(at int) bool { return place(c, at) }) {
			return nil
		}
	}
	return out
}

// churn returns the penalty for moving clients. It is proportional to the traffic of the clients
// whose location differs between s.clients and the earlier copy in before.
func (s *solver) churn(before []solverClient) (sum float64) {
	for i, c := range s.clients {
		if c.at != before[i].at {
			sum += churnCost * c.rate
		}
	}
	return sum
}

// evicted returns the traffic of the clients that their usual location turns away.
func (s *solver) evicted() (sum float64) {
	for _, c := range s.clients {
		if c.usual == c.choices[0] && c.at != c.usual {
			sum += c.rate
		}
	}
	return sum
}

// largest returns the movable client with the highest request rate, or nil if none sends more than
// largeShare of all requests.
func (s *solver) largest() (out *solverClient) {
	var limit float64
	for _, load := range s.load {
		limit += largeShare * load
	}
	for i := range s.clients {
		if c := &s.clients[i]; c.rate > limit {
			out, limit = c, c.rate
		}
	}
	return out
}

// limits returns the smallest and largest cutoff of the location with the given index.
type limits func(at int) (low, high uint16)

func anyCutoff(int) (low, high uint16) { return 0, maxCutoff }

// reset restarts the search from start. It raises cutoffs that are below their lower limit, and
// reassigns all clients.
func (s *solver) reset(start cutoffs, within limits) {
	for at, name := range s.names {
		low, _ := within(at)
		s.cutoff[at] = max(low, start[name])
	}
	for i := range s.clients {
		s.move(&s.clients[i], s.destination(&s.clients[i]))
	}
}

// descend returns the cutoff of each location. Beginning with those in start, it optimizes one
// location at a time until the overload barely improves.
func (s *solver) descend(start cutoffs, within limits) cutoffs {
	s.reset(start, within)
	for range maxPasses {
		before := s.totalCost()
		for at := range s.names {
			if low, high := within(at); s.cutoff[at] > low || s.cost(at) > 0 {
				s.improve(at, low, high)
			}
		}
		if s.totalCost() >= (1-minProgress)*before {
			break
		}
	}
	return s.cutoffs()
}

// cutoffs returns the cutoffs of the current solution that have an effect.
func (s *solver) cutoffs() cutoffs {
	out := cutoffs{}
	for at, name := range s.names {
		if s.turnsAway(at) {
			out[name] = s.cutoff[at]
		}
	}
	return out
}

// solver holds the working state of Solve. Locations are identified by their index in names. One
// extra index represents all locations without a capacity limit.
type solver struct {
	names []routing.LocationName
	// clients lists the clients that have more than one possible location, sorted by hash slot.
	clients []solverClient
	// ranked lists, for each location, the clients that may use it, sorted by their rank there.
	ranked         [][]*solverClient
	capacity, load []float64
	cutoff         []uint16
	level          float64
}

type solverClient struct {
	rate    float64
	slot    uint16
	choices []int
	at      int
	usual   int // the index of Client.Usual, or -1
}

// rank returns the rank of the client at a location. See maxCutoff.
func (c *solverClient) rank(at int) uint16 {
	if at == c.usual {
		return routing.Slots + c.slot
	}
	return c.slot
}

func newSolver(clients []Client, capacity rates, level float64) *solver {
	names := slices.Sorted(maps.Keys(capacity))
	n := len(names) + 1
	s := &solver{names: names, capacity: make([]float64, n), load: make([]float64, n), level: level}
	s.cutoff, s.ranked = make([]uint16, n), make([][]*solverClient, n)
	for at, name := range names {
		s.capacity[at] = capacity[name]
	}
	s.clients = make([]solverClient, 0, len(clients))
	for i, c := range clients {
		if i > 0 && len(c.Choices) > 1 && c.routedLike(&clients[i-1]) {
			same := &s.clients[len(s.clients)-1] // merge simulated queries from the same resolver
			same.rate, s.load[same.at] = same.rate+c.Weight, s.load[same.at]+c.Weight
			continue
		}
		choices := make([]int, len(c.Choices))
		for i, name := range c.Choices {
			choices[i] = (slices.Index(names, name) + n) % n
		}
		if s.load[choices[0]] += c.Weight; len(choices) > 1 {
			s.clients = append(s.clients, solverClient{c.Weight, c.Slot, choices, choices[0], slices.Index(names, c.Usual)})
		}
	}
	slices.SortFunc(s.clients, func(a, b solverClient) int { return cmp.Compare(a.slot, b.slot) })
	for _, usual := range []bool{false, true} {
		for i := range s.clients {
			for _, at := range s.clients[i].choices {
				if (at == s.clients[i].usual) == usual {
					s.ranked[at] = append(s.ranked[at], &s.clients[i])
				}
			}
		}
	}
	return s
}

func (c *Client) routedLike(o *Client) bool {
	return c.Slot == o.Slot && c.Usual == o.Usual && slices.Equal(c.Choices, o.Choices)
}

func excessCost(load, capacity, level float64) float64 {
	if excess := load - level*capacity; excess > 0 && capacity > 0 {
		return excess * excess / capacity
	}
	return 0
}

func (s *solver) cost(at int) float64 { return excessCost(s.load[at], s.capacity[at], s.level) }

func (s *solver) totalCost() (sum float64) {
	for at := range s.load {
		sum += s.cost(at)
	}
	return sum
}

// destination returns the index of the location that DNS gives c under the current solution. It
// follows the same rule as Client.destination.
func (s *solver) destination(c *solverClient) int {
	for _, at := range c.choices {
		if c.rank(at) >= s.cutoff[at] {
			return at
		}
	}
	return c.choices[0]
}

// move assigns a client to a location, and returns the change in the total penalty for overload.
func (s *solver) move(c *solverClient, to int) float64 {
	from := c.at
	if from == to {
		return 0
	}
	before := s.cost(from) + s.cost(to)
	s.load[from] -= c.rate
	s.load[to] += c.rate
	c.at = to
	return s.cost(from) + s.cost(to) - before
}

// lower brings clients back to a location by reducing its cutoff. Only the clients with a rank in
// [cutoff, last] are reassigned.
func (s *solver) lower(at int, cutoff, last uint16) {
	s.cutoff[at] = cutoff
	for _, c := range s.ranked[at] {
		if c.rank(at) > last {
			break
		}
		if c.rank(at) >= cutoff {
			s.move(c, s.destination(c))
		}
	}
}

// improve finds and applies the cutoff of one location that minimizes the total penalty for
// overload. The cutoff stays within [low, high].
func (s *solver) improve(at int, low, high uint16) {
	s.lower(at, low, s.cutoff[at])
	s.cutoff[at] = high
	best, last, tolerance := low, low, 1e-6*s.capacity[at]
	var cost, least float64
	ranked := s.ranked[at]
	for i, c := range ranked {
		if last = c.rank(at); c.at == at {
			cost += s.move(c, s.destination(c))
		}
		if i+1 < len(ranked) && ranked[i+1].rank(at) == last {
			continue
		}
		if cost < least-tolerance {
			best, least = last+1, cost
		}
		if last >= high || s.cost(at) == 0 {
			break
		}
	}
	s.lower(at, best, last)
}

// turnsAway reports whether a location turns away a client that would otherwise use it.
func (s *solver) turnsAway(at int) bool {
	return slices.ContainsFunc(s.ranked[at], func(c *solverClient) bool {
		rejects := func(at int) bool { return c.rank(at) < s.cutoff[at] }
		earlier := c.choices[:slices.Index(c.choices, at)]
		return rejects(at) && !slices.ContainsFunc(earlier, func(at int) bool { return !rejects(at) })
	})
}
