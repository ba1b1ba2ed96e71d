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
// Those of stranded clients, which are left without an answer, go nowhere.
func addLoads(all []api.ForecastLocation, stranded map[string]float64, loads map[routing.LocationName]Load) {
	// gain is the share of clients that come from other locations, or go to them.
	gain := func(l *api.ForecastLocation) float64 { return rounded(l.After - l.Before + stranded[l.ID]) }
	// requests is the rate of a share of the clients that a location has now.
	requests := func(l *api.ForecastLocation, share float64) float64 {
		if l.Before == 0 {
			return 0
		}
		return loads[routing.LocationName(l.ID)].Rate * share / l.Before
	}
	var moved, gained float64 // requests per second; share of clients
	for i := range all {
		if g := gain(&all[i]); g < 0 {
			moved += requests(&all[i], -g)
		} else {
			gained += g
		}
	}
	for i := range all {
		l := &all[i]
		if load, known := loads[routing.LocationName(l.ID)]; known {
			more := 0.0
			if g := gain(l); g > 0 {
				more = moved*g/gained - requests(l, stranded[l.ID])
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
