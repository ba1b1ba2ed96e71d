package headroom

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// currentTraffic returns the owner's latest measurement, or nil if there is none.
func (s *Service) currentTraffic(ctx context.Context, g *snapshot.Generation) *measured {
	if !g.HasCapacities() {
		return nil
	}
	owner := s.opts.Owner()
	if owner == "" || owner == s.opts.Cluster.ID() {
		return s.latest.Load()
	}
	m, err := callDemand.Call(ctx, rpc.WithTimeout(s.opts.Cluster.Call, callTimeout), owner, rpc.None{})
	if err != nil {
		s.opts.Logger.Debug("demand not received", "owner", string(owner), "error", err)
	}
	return m
}

// Steering returns the decisions in force, and the loads that the current traffic would cause in
// after, which is a snapshot of g.
// It returns no loads if traffic has only just started, or if g changes the list of locations or profiles. The
// forecast then estimates them from the share of clients of each location.
func (s *Service) Steering(ctx context.Context, l *snapshot.Live, g *snapshot.Generation, after *routing.Snapshot) api.ForecastSteering {
	decisions := s.opts.Decisions()
	out, m := api.ForecastSteering{InForce: inForce(l, decisions)}, s.currentTraffic(ctx, g)
	if m == nil || !sameIDs(l.Snapshot, after, m.Demand) {
		return out
	}
	plan := l.WithPlan(g, g.FoldInput(l.Overrides)).Folding
	p := newModel(l, s.opts.Clients(ctx, l)).scenario(plan, after).place(m.Demand, decisions)
	capacity, _ := s.capacities(l, g)
	unsteered := steering.Loads(p.applied, nil)
	loads, passed := steering.Predict(p.applied, capacity)
	possible, proposed := steering.Predict(p.proposed, capacity)
	var notes []string
	for i := range g.Service.Regions {
		at, name := g.Service.Regions[i].Name, g.Service.Regions[i].Display
		out.Locations = append(out.Locations, api.ForecastSteeredLoad{
			ID: string(at), Name: name, Capacity: capacity[at], Before: m.Arrived[at], Unsteered: unsteered[at], Steered: loads[at], Share: passed[at],
		})
		switch {
		case capacity[at] == 0 || math.Abs(possible[at]-loads[at]) < capacity[at]/100:
		case proposed[at] > 0:
			notes = append(notes, fmt.Sprintf("%s would send %.0f%% of its traffic elsewhere and be at %.0f%%",
				at, 100*proposed[at], 100*possible[at]/capacity[at]))
		default:
			notes = append(notes, fmt.Sprintf("%s would be at %.0f%%", at, 100*possible[at]/capacity[at]))
		}
	}
	if len(notes) > 0 {
		out.Note = "if the profiles that observe had steering: apply, " + strings.Join(notes, "; ")
	}
	return out
}

// sameIDs reports whether two plans agree on the IDs of the locations, and of the profiles in d.
func sameIDs(a, b *routing.Snapshot, d demand) bool {
	for name := range d.ByHome {
		before, had := a.ProfileID(name)
		if after, has := b.ProfileID(name); has && (!had || before != after) {
			return false
		}
	}
	return slices.EqualFunc(a.Plan().Locations, b.Plan().Locations, func(x, y routing.Location) bool { return x.Name == y.Name })
}

func inForce(l *snapshot.Live, d *steering.Decisions) (out []api.ForecastMove) {
	for _, name := range slices.Sorted(maps.Keys(d.Profiles)) {
		if id, known := l.Structure.ProfileID(name); !known || l.SteeringMode(id) != routing.SteeringApply {
			continue
		}
		moves := d.Profiles[name].Moves
		for _, at := range slices.Sorted(maps.Keys(moves)) {
			if m := moves[at]; m.Shed() > 0 || m.Relay > 0 {
				out = append(out, api.ForecastMove{Profile: string(name), Location: string(at), Clients: float64(m.Shed()) / routing.Slots, Requests: m.Relay})
			}
		}
	}
	return out
}

// Drill predicts the loads during a drill. If scale is set, it first sizes the receiving locations
// for the recent peak. It returns nil if no traffic is known.
// `meridian simulate` uses the same model, so it shows the loads that a drill's capacity check tests, but
// without the scaling.
func (s *Service) Drill(ctx context.Context, l *snapshot.Live, spec *drill.Spec, scale bool) *drill.Forecast {
	m, all := s.currentTraffic(ctx, l.Generation), s.addPeaks()
	if m != nil {
		all = append(slices.Clone(all), m.Demand)
	}
	if len(all) == 0 || !l.HasCapacities() {
		return nil
	}
	change := api.Scenario{Profile: string(spec.Profile), Disable: []string{string(spec.Location)}}
	if spec.Mode == drill.Outage {
		change.Disable, change.Down = nil, change.Disable
	}
	after, err := s.opts.After(ctx, l, change)
	if err != nil { // the other checks of the drill report the cause
		return nil
	}
	model, out := newModel(l, s.opts.Clients(ctx, l)), &drill.Forecast{}
	out.Binding = slices.ContainsFunc(l.Service.Services, func(id routing.ProfileID) bool { return l.SteeringMode(id) == routing.SteeringApply })
	x := loss{
		location: spec.Location, decisions: s.opts.Decisions(),
		before: model.scenario(l.Folding, l.Snapshot), after: model.scenario(l.Folding, after),
	}
	if x.capacity, x.most = s.capacities(l, l.Generation); scale {
		out.Scaling = s.size(l, &x, all, spec.Portion())
	}
	if m != nil {
		out.Loads, out.Capacity = x.received(m.Demand, spec.Portion(), x.capacity), x.capacity
	}
	return out
}

// size returns the units that the autoscaled receivers need, and raises x.capacity accordingly.
// It requests no more than the maximum of the active autoscale profile.
func (s *Service) size(l *snapshot.Live, x *loss, all peaks, portion float64) (out []drill.Scaling) {
	highest := rates{}
	for _, d := range all {
		for at, load := range x.received(d, portion, x.most) {
			highest[at] = max(highest[at], load)
		}
	}
	for i := range l.Service.Regions {
		r := &l.Service.Regions[i]
		if most, unit := s.opts.MaxUnits(l, r.Name), float64(r.UnitRPS); most > 0 && unit > 0 && highest[r.Name] > 0 {
			to := min(most, steering.UnitsFor(highest[r.Name], unit))
			out = append(out, drill.Scaling{Location: r.Name, From: s.Gateways(l, r.Name), To: to})
			x.capacity[r.Name] = max(x.capacity[r.Name], unit*float64(to))
		}
	}
	return out
}

// received returns the loads of the locations that gain traffic if a portion of the clients leaves.
func (x *loss) received(d demand, portion float64, capacity rates) rates {
	before, clients := x.before.place(d, x.decisions).applied, clientGroups{}
	for _, c := range before {
		clients.add(c.Choices, c.Weight*(1-portion))
	}
	for _, c := range x.after.place(d, x.decisions).applied {
		clients.add(c.Choices, c.Weight*portion)
	}
	usual, _ := steering.Predict(before, capacity)
	loads, _ := steering.Predict(clients.list(), capacity)
	maps.DeleteFunc(loads, func(at routing.LocationName, load float64) bool { return at == x.location || load < usual[at]+minRate })
	return loads
}
