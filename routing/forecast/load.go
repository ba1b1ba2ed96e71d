package forecast

import (
	"meridian/admin/api"
	"meridian/routing"
)

// Load is the current load and the capacity of a location's gateways.
type Load struct {
	// Rate is the current number of requests per second.
	Rate float64
	// Capacity is the maximum number of requests per second, or 0 if it is unknown.
	Capacity float64
	// Resources is the CPU or connection utilization, in percent. It is used as the measure of load
	// if Capacity is 0.
	Resources float64
	// Limit is the utilization, in percent, above which the location counts as overloaded. It
	// exceeds 100 if autoscaling can add gateways.
	Limit float64

	// Predicted is the number of requests per second that package steering expects after the
	// routing change, or nil if there is no prediction.
	Predicted *float64
}

// addLoads sets the load of each location before and after the change.
//
// Load is assumed to be proportional to the share of clients. That underestimates the load if a
// location's new clients are busier than its current ones. The requests that other locations lose
// are therefore divided among the locations that gain clients, and give a lower bound for their new
// load. Clients that lose or regain their DNS answer are not counted as moving between locations.
func addLoads(all []api.ForecastLocation, without map[string]unanswered, loads map[routing.LocationName]Load) {
	// gain returns the net share of clients that move to l from other locations.
	gain := func(l *api.ForecastLocation) float64 {
		return rounded(l.After - l.Before + without[l.ID].stranded - without[l.ID].regained)
	}
	// requests converts a share of clients to requests per second, at l's current rate per client.
	requests := func(l *api.ForecastLocation, share float64) float64 {
		if l.Before == 0 {
			return 0
		}
		return loads[routing.LocationName(l.ID)].Rate * share / l.Before
	}
	// moved is the total request rate of the clients that change location, and gained is their
	// share of all clients.
	var moved, gained float64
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
			minRate := 0.0
			if g := gain(l); g > 0 && moved > 0 {
				minRate = load.Rate - requests(l, without[l.ID].stranded) + moved*g/gained
			}
			l.Load = load.forecast(l.Before, l.After, minRate)
		}
	}
}

// forecast predicts the load when the location's share of clients changes from before to after.
// minRate is a lower bound for the new request rate, or 0 if there is none.
func (l Load) forecast(before, after, minRate float64) *api.ForecastLoad {
	now, basis := l.Resources, "resources"
	if l.Capacity > 0 {
		now, basis = 100*l.Rate/l.Capacity, "requests"
	}
	out := &api.ForecastLoad{Before: tenths(now), Limit: tenths(l.Limit), Basis: basis}
	predicted, known := 0.0, before > 0
	if known {
		predicted = now * after / before
	}
	if l.Capacity > 0 && minRate > 0 {
		predicted, known = max(predicted, 100*minRate/l.Capacity), true
	}
	if l.Capacity > 0 && l.Predicted != nil {
		predicted, known = *l.Predicted*100/l.Capacity, true
	}
	if known {
		out.After, out.Over = new(tenths(predicted)), tenths(predicted) > out.Limit
	}
	return out
}
