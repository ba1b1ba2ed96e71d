package headroom

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/routing"
	"meridian/routing/steering"
)

// loss is the input for assessing the loss of one location.
type loss struct {
	location       routing.LocationName
	before, after  *scenario
	capacity, most rates
	decisions      *steering.Decisions
}

// worst returns the result at the peak at which the loss would do the most harm.
func (x *loss) worst(all peaks) (out api.Headroom) {
	rank := map[string]int{api.HeadroomAbsorbed: 1, api.HeadroomNeedsScaling: 2, api.HeadroomUnknown: 3, api.HeadroomStranded: 4, api.HeadroomOverloaded: 5}
	for _, d := range all {
		if h := x.assess(d); cmp.Or(cmp.Compare(rank[h.Result], rank[out.Result]), cmp.Compare(h.Load, out.Load)) > 0 {
			out = h
		}
	}
	return out
}

func (x *loss) assess(d demand) api.Headroom {
	g, before, p := x.after.plan.Generation, x.before.place(d, x.decisions), x.after.place(d, x.decisions)
	stranded := sum(p.stranded) - sum(before.stranded) + steering.Loads(p.applied, nil)[x.location]
	p.applied, p.proposed = x.survivors(p.applied), x.survivors(p.proposed)
	loads, _ := steering.Predict(p.applied, x.capacity)
	at, level := busiest(loads, x.capacity)
	out := api.Headroom{
		Location: string(x.location), Name: g.DisplayName(x.location), Result: api.HeadroomAbsorbed,
		Busiest: string(at), Load: math.Round(1000*level) / 10, PeakAt: api.Instant(d.At),
	}
	var parts []string
	say := func(result, format string, args ...any) {
		if parts = append(parts, fmt.Sprintf(format, args...)); out.Result != api.HeadroomOverloaded {
			out.Result = result
		}
	}
	if at != "" {
		say(api.HeadroomAbsorbed, "%s would be at %.0f%% (%.0f of %.0f requests/s)", at, 100*level, loads[at], x.capacity[at])
	}
	switch {
	case level <= 1:
	case fits(p.applied, x.most):
		say(api.HeadroomNeedsScaling, "autoscaling can add enough gateways")
	case fits(p.proposed, x.capacity) && slices.ContainsFunc(g.Service.Services, x.after.plan.SteeringStopped):
		say(api.HeadroomOverloaded, "steering is stopped, and the load would fit if all profiles applied it")
	case fits(p.proposed, x.capacity):
		say(api.HeadroomOverloaded, "the load would fit with steering: apply")
	default:
		out.Result = api.HeadroomOverloaded
	}
	usual := steering.Loads(before.applied, nil)
	for _, to := range slices.Sorted(maps.Keys(loads)) {
		if x.capacity[to] == 0 && loads[to] > usual[to]+minRate {
			say(api.HeadroomUnknown, "%s would get %.0f requests/s and has no unitCapacity", to, loads[to])
		}
	}
	if stranded > minRate {
		say(api.HeadroomStranded, "%.0f requests/s could not fail over to another location", max(1, stranded))
	}
	out.Text = cmp.Or(strings.Join(parts, "; "), "no traffic would move")
	return out
}

// survivors removes the lost location, which stays in the answers if it has no health check.
func (x *loss) survivors(clients []steering.Client) (out []steering.Client) {
	for _, c := range clients {
		if c.Choices[0] != x.location {
			c.Choices = slices.DeleteFunc(slices.Clone(c.Choices), func(at routing.LocationName) bool { return at == x.location })
			out = append(out, c)
		}
	}
	return out
}

func fits(clients []steering.Client, capacity rates) bool {
	loads, _ := steering.Predict(clients, capacity)
	_, level := busiest(loads, capacity)
	return level <= 1
}
