package current

import (
	"math"
	"slices"
	"time"

	"meridian/routing"
)

// ramp is how fast a location takes on gateways that come up beside others.
// What a gateway has reached follows from since when it is up. All nodes agree
// about that, so they answer alike, and a restart changes nothing.
type ramp struct {
	slowStart time.Duration // until a gateway has its full share of the answers; 0: at once
	growth    float64       // of the gateways that automatic weights count, within a minute; 0: any
}

// rampOf returns the ramp of a location.
func (f *Folding) rampOf(id routing.LocationID) ramp {
	r := ramp{growth: growthWithin(f.Service.MaxShift)}
	if int(id) < len(f.Service.Regions) {
		r.slowStart = f.Service.Regions[id].Warmup
	}
	return r
}

// growthWithin returns how many times its weight a location may get while at
// most these percent of all clients move, whatever the other weights are: with
// growth g the largest share that can move is (√g - 1) / (√g + 1).
func growthWithin(percent int) float64 {
	if percent >= 100 {
		return 0
	}
	shift := float64(percent) / 100
	root := (1 + shift) / (1 - shift)
	return root * root
}

// steps returns how many of routing.WarmupSteps a gateway has taken that is up
// since a time. One that came up with the first of the location, or soon after
// it, has no others to warm up beside.
func (r ramp) steps(first, since, now time.Time) int {
	age := now.Sub(since)
	if since.Sub(first) < r.slowStart || age >= r.slowStart {
		return routing.WarmupSteps
	}
	return max(1, int(routing.WarmupSteps*age/r.slowStart))
}

// units returns how many gateways automatic weights count, in
// routing.WarmupSteps of one, of those that are up since these times, earliest
// first. One that warms up counts in part, so that the location gets more
// clients as fast as the new gateway takes them. What a location gains in its
// first minute is not limited: it has just come back as a whole.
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

// warmUp sets which part of a location's answers has each of its gateways, and
// how many of them automatic weights count.
func (f *Folding) warmUp(id routing.LocationID, l *routing.LocationState) {
	r := f.rampOf(id)
	if r.slowStart == 0 && !f.Index.byCapacity {
		return
	}
	addresses := f.Index.Gateways[f.Service.Plan.Locations[id].Name]
	// If nodes are behind a load balancer, they are the capacity and it is not.
	fronted := slices.ContainsFunc(addresses, func(a gatewayAddr) bool { return a.Behind })
	counts := func(i int) bool { return l.Gateways[i].Health != routing.Down && (!fronted || addresses[i].Host == "") }
	nodes := map[string]time.Time{} // those that are up, and since when
	for i := range addresses {
		since := f.upSince(&addresses[i])
		if known, up := nodes[addresses[i].Name]; counts(i) && (!up || since.Before(known)) {
			nodes[addresses[i].Name] = since
		}
	}
	all := make([]time.Time, 0, len(nodes))
	for _, since := range nodes {
		all = append(all, since)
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

// upSince returns since when a gateway is up: from now on if there is no verdict
// yet, and the zero time if it always was, as far as anybody knows.
func (f *Folding) upSince(gw *gatewayAddr) time.Time {
	if _, forced := f.orders.verdicts[gw.Target]; forced || gw.Target == "" {
		return time.Time{}
	}
	if v := f.Verdicts[gw.Target]; v.Health == routing.Up {
		return v.Since
	}
	return f.Folded
}
