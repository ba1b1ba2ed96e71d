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

// Destination returns the location that DNS gives the client. Each location turns away the clients
// whose Slot is below its value in shed. The result is the first of c.Choices that accepts the
// client, or the very first choice if none does.
func (c *Client) Destination(shed map[routing.LocationName]uint16) routing.LocationName {
	for _, at := range c.Choices {
		if c.Slot >= shed[at] {
			return at
		}
	}
	return c.Choices[0]
}

// Loads returns the requests per second that each location gets from the clients. shed is the share
// of clients that DNS moves away from each location, as returned by Solve.
func Loads(clients []Client, shed map[routing.LocationName]uint16) map[routing.LocationName]float64 {
	out := rates{}
	for i := range clients {
		out[clients[i].Destination(shed)] += clients[i].Weight
	}
	return out
}

// Solve returns the share of clients to move away from each location to keep its load below level *
// capacity. A share ranges from 0 (none) to routing.Slots (all). If the total load is too high, the
// excess is spread evenly. Locations without a capacity are unlimited.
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
func solveFrom(clients []Client, capacity rates, level float64, current shares) shares {
	s := newSolver(clients, capacity, level)
	s.reset(current, anyShare)
	before, best, least := slices.Clone(s.clients), current, s.totalCost()
	try := func(start shares, within limits) {
		next := s.descend(start, within)
		if score := s.totalCost() + s.churn(before); score < least {
			best, least = next, score
		}
	}
	try(current, anyShare)
	try(s.overflow(), anyShare)
	large := s.largest()
	for passed := 0; large != nil && passed <= len(large.choices); passed++ {
		if passed > 0 && s.capacity[large.choices[passed-1]] == 0 {
			break
		}
		try(nil, func(at int) (low, high uint16) {
			switch i := slices.Index(large.choices, at); {
			case i == passed:
				return 0, large.slot
			case i >= 0 && i < passed:
				return large.slot + 1, routing.Slots
			}
			return 0, routing.Slots
		})
	}
	return best
}

// overflow returns a greedy solution that the solver uses as a second starting point. It finds the
// lowest utilization limit, from s.level upwards, at which s.fill can place every client. This
// helps when a small location must move its own clients away to make room for those of a neighbour.
func (s *solver) overflow() shares {
	const step, steps = 0.01, 255
	n := sort.Search(steps, func(n int) bool { return s.fill(s.level+step*float64(n)) != nil })
	return s.fill(s.level + step*float64(n))
}

// fill greedily assigns each client to its best location that still has room. A location has room
// until its utilization exceeds level. fill returns the share of clients to move away from each
// location, or nil if a client fits nowhere.
func (s *solver) fill(level float64) shares {
	out, load, closed := shares{}, slices.Clone(s.load), make([]bool, len(s.load))
	for _, c := range s.clients {
		load[c.at] -= c.rate
	}
clients:
	for _, c := range slices.Backward(s.clients) {
		for _, at := range c.choices {
			if closed[at] {
				continue
			}
			if load[at] += c.rate; excessCost(load[at], s.capacity[at], level) == 0 {
				continue clients
			}
			closed[at], out[s.names[at]] = true, c.slot+1
		}
		return nil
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

// limits returns the smallest and largest share of clients, out of routing.Slots, that may be moved
// away from the location with the given index.
type limits func(at int) (low, high uint16)

func anyShare(int) (low, high uint16) { return 0, routing.Slots }

// reset restarts the search from start, which holds the share of clients to move away from each
// location. It raises shares that are below their lower limit, and reassigns all clients.
func (s *solver) reset(start shares, within limits) {
	for at, name := range s.names {
		low, _ := within(at)
		s.shed[at] = max(low, start[name])
	}
	for i := range s.clients {
		s.move(&s.clients[i], s.destination(&s.clients[i]))
	}
}

// descend returns the share of clients to move away from each location. Beginning with the shares
// in start, it optimizes one location at a time until the overload barely improves.
func (s *solver) descend(start shares, within limits) shares {
	s.reset(start, within)
	for range maxPasses {
		before := s.totalCost()
		for at := range s.names {
			if low, high := within(at); s.shed[at] > low || s.cost(at) > 0 {
				s.improve(at, low, high)
			}
		}
		if s.totalCost() >= (1-minProgress)*before {
			break
		}
	}
	out := shares{}
	for at, name := range s.names {
		if s.shed[at] > 0 {
			out[name] = s.shed[at]
		}
	}
	return out
}

// solver holds the working state of Solve. Locations are identified by their index in names. One
// extra index represents all locations without a capacity limit.
type solver struct {
	names []routing.LocationName
	// clients lists the clients that have more than one possible location, sorted by hash slot.
	clients        []solverClient
	capacity, load []float64
	shed           []uint16
	level          float64
}

type solverClient struct {
	rate    float64
	slot    uint16
	choices []int
	at      int
}

func newSolver(clients []Client, capacity rates, level float64) *solver {
	names := slices.Sorted(maps.Keys(capacity))
	n := len(names) + 1
	s := &solver{names: names, capacity: make([]float64, n), load: make([]float64, n), shed: make([]uint16, n), level: level}
	for at, name := range names {
		s.capacity[at] = capacity[name]
	}
	s.clients = make([]solverClient, 0, len(clients))
	for i, c := range clients {
		if i > 0 && len(c.Choices) > 1 && c.Slot == clients[i-1].Slot && slices.Equal(c.Choices, clients[i-1].Choices) {
			same := &s.clients[len(s.clients)-1] // merge simulated queries from the same resolver
			same.rate, s.load[same.at] = same.rate+c.Weight, s.load[same.at]+c.Weight
			continue
		}
		choices := make([]int, len(c.Choices))
		for i, name := range c.Choices {
			choices[i] = (slices.Index(names, name) + n) % n
		}
		if s.load[choices[0]] += c.Weight; len(choices) > 1 {
			s.clients = append(s.clients, solverClient{c.Weight, c.Slot, choices, choices[0]})
		}
	}
	slices.SortFunc(s.clients, func(a, b solverClient) int { return cmp.Compare(a.slot, b.slot) })
	return s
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
// follows the same rule as Client.Destination.
func (s *solver) destination(c *solverClient) int {
	for _, at := range c.choices {
		if c.slot >= s.shed[at] {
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

// lower brings clients back to a location by reducing its share of moved clients to shed. Only the
// clients whose hash slot is in [shed, last] are reassigned.
func (s *solver) lower(at int, shed, last uint16) {
	s.shed[at] = shed
	for i := 0; i < len(s.clients) && s.clients[i].slot <= last; i++ {
		if c := &s.clients[i]; c.slot >= shed {
			s.move(c, s.destination(c))
		}
	}
}

// improve finds and applies the share of clients to move away from one location that minimizes the
// total penalty for overload. The share stays within [low, high].
func (s *solver) improve(at int, low, high uint16) {
	s.lower(at, low, s.shed[at])
	s.shed[at] = high
	best, last, tolerance := low, low, 1e-6*s.capacity[at]
	var cost, least float64
	for i := range s.clients {
		c := &s.clients[i]
		if last = c.slot; c.at == at {
			cost += s.move(c, s.destination(c))
		}
		if i+1 < len(s.clients) && s.clients[i+1].slot == c.slot {
			continue
		}
		if cost < least-tolerance {
			best, least = c.slot+1, cost
		}
		if c.slot >= high || s.cost(at) == 0 {
			break
		}
	}
	s.lower(at, best, last)
}
