package snapshot

import (
	"math"
	"slices"
	"time"

	"meridian/routing"
)

// ramp limits how quickly traffic shifts to gateways that are added to a running
// location. A gateway's progress depends only on how long it has been up. All nodes
// agree on that time, so they give the same answers, even after a restart.
type ramp struct {
	slowStart time.Duration // time until a gateway gets its full share of the answers; 0 disables the slow start
	growth    float64       // maximum factor by which the location's automatic weight grows per minute; 0 means no limit
}

// rampOf returns the ramp of a location.
func (f *Folding) rampOf(id routing.LocationID) ramp {
	r := ramp{growth: growthWithin(f.Service.MaxShift)}
	if int(id) < len(f.Service.Regions) {
		r.slowStart = f.Service.Regions[id].Warmup
	}
	return r
}

// growthWithin returns the largest factor by which a location's weight can grow without
// moving more than the given percentage of all clients, whatever the other weights are.
// With growth g, the largest share that can move is (√g - 1) / (√g + 1).
func growthWithin(percent int) float64 {
	if percent >= 100 {
		return 0
	}
	shift := float64(percent) / 100
	root := (1 + shift) / (1 - shift)
	return root * root
}

// steps returns how many of routing.WarmupSteps a gateway has completed if it has been
// up since the given time. A gateway that came up together with the location's first
// one does not warm up, because no other gateway could take its traffic.
func (r ramp) steps(first, since, now time.Time) int {
	age := now.Sub(since)
	if since.Sub(first) < r.slowStart || age >= r.slowStart {
		return routing.WarmupSteps
	}
	return max(1, int(routing.WarmupSteps*age/r.slowStart))
}

// units returns the number of gateways that count towards the location's automatic
// weight, multiplied by routing.WarmupSteps. since holds the times at which the
// gateways came up, earliest first. A gateway that is warming up counts in part, so
// that the location gains clients only as fast as the gateway takes them. Growth in the
// location's first minute is not limited, because the whole location has just come
// back.
func (r ramp) units(since []time.Time, now time.Time) int {
	count := func(those []time.Time, at time.Time) (steps float64) {
		for _, s := range those {
			steps += float64(r.steps(since[0], s, at))
		}
		return steps
	}
	units := count(since, now)
	for i, s := range since {
		if r.growth == 0 || s.Sub(since[0]) < time.Minute {
			continue
		}
		if grown := math.Pow(r.growth, now.Sub(s).Minutes()); grown*routing.WarmupSteps < units {
			units = min(units, grown*count(since[:i], s))
		}
	}
	return int(units)
}

// warmUp sets the warm-up step of each gateway of a location, and the location's units
// for automatic weights.
// A load balancer's address warms up as a whole, so slowStart does not protect a new gateway behind it.
func (f *Folding) warmUp(id routing.LocationID, l *routing.LocationState) {
	r := f.rampOf(id)
	if r.slowStart == 0 && !f.Index.byCapacity {
		return
	}
	addresses := f.Index.Gateways[f.Service.Plan.Locations[id].Name]
	// If nodes are behind a load balancer, they count as capacity and the load balancer
	// does not.
	fronted := slices.ContainsFunc(addresses, func(a gatewayAddr) bool { return a.Behind })
	counts := func(i int) bool {
		return l.Gateways[i].Health != routing.Down && (!fronted || addresses[i].isCapacity())
	}
	nodes := map[string]time.Time{} // for each node that is up, since when
	for i := range addresses {
		since := f.upSince(&addresses[i])
		if known, up := nodes[addresses[i].Name]; counts(i) && (!up || since.Before(known)) {
			nodes[addresses[i].Name] = since
		}
	}
	all := make([]time.Time, 0, len(nodes))
	for name, since := range nodes {
		all = append(all, slices.Repeat([]time.Time{since}, max(1, f.staying(f.Index.balancers[name])))...)
	}
	slices.SortFunc(all, time.Time.Compare)
	for i := range addresses {
		if !counts(i) {
			continue
		}
		if steps := r.steps(all[0], f.upSince(&addresses[i]), f.Folded); steps < routing.WarmupSteps {
			l.Gateways[i].Warmup = uint8(steps)
		}
	}
	if f.Index.byCapacity {
		l.Units = r.units(all, f.Folded)
	}
}

// upSince returns the time at which a gateway came up. It returns the current time if
// the gateway is not known to be up yet, and the zero time if its health is forced or
// it is not probed.
func (f *Folding) upSince(gw *gatewayAddr) time.Time {
	if _, forced := f.overrides.health[gw.Target]; forced || gw.Target == "" {
		return time.Time{}
	}
	if v := f.Statuses[gw.Target]; v.Health == routing.Up {
		return v.Since
	}
	return f.Folded
}
