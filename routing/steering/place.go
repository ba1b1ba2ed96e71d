package steering

import (
	"math"
	"slices"

	"meridian/routing"
	"meridian/routing/outlier"
)

// Reason says why a gateway wants to relay a request.
type Reason uint8

// The reasons for relaying a request.
const (
	Unable   Reason = iota // the gateway cannot serve the request
	Avoiding               // the gateway's location is failing or slow; see Move.Relay
	Full                   // the gateway is at capacity; see Limiter
)

// A location keeps room for reserve requests a second besides those that avoid another, unless that
// would limit its utilization to less than minLimit.
const reserve, minLimit = 2, 0.5

// Request describes a request that a gateway wants to relay.
type Request struct {
	Profile routing.ProfileName
	From    routing.LocationName
	Reason  Reason
	// Choices lists the other locations that may serve the request, nearest first.
	Choices []routing.LocationName
	// Draw is a uniformly random number in [0, 1), which Place uses to pick a location.
	Draw float64
}

// Place returns the locations to relay a request to, best first. It returns nil if the request
// should be served locally.
//
// Gateways do not coordinate. To avoid overloading a neighbour, each gateway selects enough nearby
// locations to absorb the whole cluster's excess load. It then chooses among them in proportion to
// their spare capacity.
func (d *Decisions) Place(r *Request) []routing.LocationName {
	choices := d.usable(r.Profile, r.Choices)
	if r.Reason == Avoiding {
		choices = slices.DeleteFunc(choices, func(at routing.LocationName) bool { return d.bars(r.Profile, r.From, at) })
	}
	if len(choices) == 0 {
		return nil
	}
	level, stay := d.level(r, choices)
	if r.Draw < stay {
		return nil
	}
	rooms, total, needed := make([]float64, len(choices)), 0.0, max(2*d.excess(), d.Locations[r.From].Capacity/2, 1)
	for i := 0; i < len(choices) && total < needed; i++ {
		if rooms[i] = needed - total; d.Locations[choices[i]].Capacity > 0 {
			l := d.Locations[choices[i]]
			rooms[i] = max(0, level*l.Capacity-l.Load)
		}
		total += rooms[i]
	}
	rest := total * (r.Draw - stay) / (1 - stay)
	for i, room := range rooms {
		if rest -= room; rest < 0 {
			return slices.Concat(choices[i:i+1], choices[:i], choices[i+1:])
		}
	}
	return nil
}

// bars reports whether a location must not get the requests that move away from another, because it has not
// helped them or is suspected too.
func (d *Decisions) bars(profile routing.ProfileName, from, to routing.LocationName) bool {
	p := d.Profiles[profile]
	return p.Moves[to].Phase == outlier.Comparing || slices.Contains(p.Excluded[from], string(to))
}

// usable returns the given locations, except those whose gateways have stopped sending measurements
// and those that are avoided as failing or slow for the profile.
func (d *Decisions) usable(profile routing.ProfileName, all []routing.LocationName) []routing.LocationName {
	moves := d.Profiles[profile].Moves
	return slices.DeleteFunc(slices.Clone(all), func(at routing.LocationName) bool {
		return d.Locations[at].Silent || moves[at].Phase == outlier.Avoided
	})
}

// level returns the utilization up to which relayed requests may fill the destination locations. It
// also returns the share of requests that do not fit and must stay local.
func (d *Decisions) level(r *Request, choices []routing.LocationName) (level, stay float64) {
	here := d.Locations[r.From]
	load, capacity := d.total(choices)
	if r.Reason == Full {
		if level = (load + here.Load) / (capacity + here.Capacity); level <= fullLevel {
			return fullLevel, 0
		}
		// The cluster is overloaded, so aim for equal utilization everywhere. In this state, a
		// gateway calls Place for every request, not only for those above its capacity. The share
		// that stays is therefore relative to the whole local load.
		return level, level * here.Capacity / max(here.Load, minRate)
	}
	level = (load + here.Leaving) / capacity
	// Requests from a failing location arrive at random, so they must leave the healthy locations a
	// reserve. If the whole cluster is fuller than that, raise the limit to the average utilization, so
	// that the failing location can recover.
	limit := max(minLimit, min(fullLevel, 1-reserve*float64(len(choices))/capacity))
	if here.Capacity > 0 {
		limit = max(limit, (load+here.Load+here.Leaving)/(capacity+here.Capacity))
	}
	if r.Reason == Avoiding && level > limit {
		return limit, min(1, (level-limit)*capacity/max(here.Leaving, minRate))
	}
	return max(fullLevel, level), 0
}

// total sums the load and capacity of the locations. If any capacity is unknown, the total capacity
// is infinite.
func (d *Decisions) total(locations []routing.LocationName) (load, capacity float64) {
	for _, at := range locations {
		l := d.Locations[at]
		if load, capacity = load+l.Load, capacity+l.Capacity; l.Capacity == 0 {
			capacity = math.Inf(1)
		}
	}
	return load, capacity
}

// excess returns the requests per second that all gateways want to relay.
func (d *Decisions) excess() (sum float64) {
	for _, l := range d.Locations {
		if sum += l.Leaving; l.Capacity > 0 {
			sum += max(0, l.Load-fullLevel*l.Capacity)
		}
	}
	return sum
}
