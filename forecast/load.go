package forecast

import (
	"meridian/admin/api"
	"meridian/routing"
)

// Load is what the gateways of a location have to do, and what they can.
type Load struct {
	Rate      float64 // requests per second of their clients
	Capacity  float64 // requests per second that they can take; 0: not known, and Resources counts
	Resources float64 // use of processors or connections, in per cent
	Limit     float64 // per cent: 100, or more where there may be more gateways
}

// addLoads adds to locations their load now and after the change. A load follows
// the share of clients. Requests need not be spread as queries are, so a location
// that gains clients gets at least its part of the requests that others lose.
// Those of clients that are left without an answer go nowhere.
func addLoads(all []api.ForecastLocation, loads map[routing.LocationName]Load) {
	var moved, lost, gained float64 // requests per second; shares of clients
	for i := range all {
		if l := &all[i]; l.After < l.Before {
			moved += loads[routing.LocationName(l.ID)].Rate * (1 - l.After/l.Before)
			lost += l.Before - l.After
		} else {
			gained += l.After - l.Before
		}
	}
	for i := range all {
		l := &all[i]
		if load, known := loads[routing.LocationName(l.ID)]; known {
			more := 0.0
			if l.After > l.Before {
				more = moved * (l.After - l.Before) / max(gained, lost)
			}
			l.Load = load.with(l.Before, l.After, more)
		}
	}
}

// with returns the load after a change of the clients' share that brings more
// requests per second.
func (l Load) with(before, after, more float64) *api.ForecastLoad {
	now, basis := l.Resources, "resources"
	if l.Capacity > 0 {
		now, basis = 100*l.Rate/l.Capacity, "requests"
	}
	out := &api.ForecastLoad{Before: tenths(now), Limit: tenths(l.Limit), Basis: basis}
	then, known := 0.0, before > 0
	if known {
		then = now * after / before
	}
	if l.Capacity > 0 && more > 0 {
		then, known = max(then, now+100*more/l.Capacity), true
	}
	if known {
		out.After, out.Over = new(tenths(then)), tenths(then) > out.Limit
	}
	return out
}
