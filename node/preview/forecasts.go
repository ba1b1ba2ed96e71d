package preview

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/autoscale"
	"meridian/node/current"
	"meridian/node/load"
	"meridian/node/members"
	"meridian/node/overrides"
	"meridian/node/plans"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/geo"
)

// Forecasts makes forecasts at one node. It implements admin.ForecastSource.
type Forecasts struct {
	members *members.Members
	current *current.Publisher
	orders  *overrides.Orders
	plans   *plans.Plans
	load    *load.Load
	DNS     *dnsserver.Server // nil without the role
}

// New makes the forecasts of a node.
func New(m *members.Members, c *current.Publisher, o *overrides.Orders, p *plans.Plans, l *load.Load) *Forecasts {
	f := &Forecasts{members: m, current: c, orders: o, plans: p, load: l}
	m.Handle(callClients, f.clientsAsked)
	return f
}

// maxProfiles is how many profiles a forecast has: those asked for most.
const maxProfiles = 200

// Forecast returns what a scenario does to clients.
func (f *Forecasts) Forecast(ctx context.Context, s api.Scenario) (api.Forecast, error) {
	l, err := f.current.Serving()
	if err != nil {
		return api.Forecast{}, err
	}
	g, commands, err := f.supposed(l, &s)
	if err != nil {
		return api.Forecast{}, err
	}
	after, notes, err := f.orders.Suppose(ctx, l, g, commands)
	if err != nil {
		return api.Forecast{}, err
	}
	clients, about := f.clients(ctx, l)
	profiles, left := profilesOf(l, g, clients)
	out := forecast.Make(&forecast.Input{
		Before:   forecast.Side{Snapshot: l.Snapshot, Times: l.Times()},
		After:    forecast.Side{Snapshot: after, Times: g.Times()},
		Profiles: profiles, Clients: clients, Loads: f.loads(time.Now(), l.Service, g.Service),
	})
	out.Clients = about
	out.Warnings = append(out.Warnings, notes...)
	for i := range g.Service.Regions {
		if after.LocationState(routing.LocationID(i)).Switch != routing.On {
			out.Warnings = append(out.Warnings, g.StillAnswered(after, g.Service.Regions[i].Name)...)
		}
	}
	if left > 0 {
		out.Warnings = append(out.Warnings, "left out: "+api.Counted(left, "profile")+" that fewer clients ask for")
	}
	return *out, nil
}

// supposed returns the plan of a scenario, and its orders.
func (f *Forecasts) supposed(l *current.Live, s *api.Scenario) (g *current.Generation, commands []intent.Command, err error) {
	g = l.Generation
	if s.Plan != nil {
		if g, err = f.plans.Draft(*s.Plan); err != nil {
			return nil, nil, err
		}
	}
	for _, to := range []struct {
		text  string
		names []string
	}{{current.True, s.Disable}, {current.False, s.Enable}} {
		for _, name := range to.names {
			if !g.Declares(routing.LocationName(name)) {
				return nil, nil, g.NoLocation(name)
			}
			if to.text == current.False && slices.Contains(s.Disable, name) {
				return nil, nil, api.Errorf(api.Invalid, "location %q: want it disabled or enabled, not both", name)
			}
			commands = append(commands, intent.Command{Object: intent.LocationObject(name), Property: intent.DisableGateway, Text: to.text})
		}
	}
	weights := map[routing.EndpointID]int{}
	for i := range s.Endpoints {
		more, err := endpointOrders(g, &s.Endpoints[i], weights)
		if err != nil {
			return nil, nil, err
		}
		commands = append(commands, more...)
	}
	if len(weights) > 0 {
		if g, err = g.Weighing(weights); err != nil {
			return nil, nil, api.Errorf(api.Invalid, "%v", err)
		}
	}
	return g, commands, nil
}

// endpointOrders returns the orders for what a scenario says of an endpoint, and
// enters its weight.
func endpointOrders(g *current.Generation, e *api.ScenarioEndpoint, weights map[routing.EndpointID]int) ([]intent.Command, error) {
	path := e.Profile + "/" + e.Endpoint
	at, known := g.Structure.ProfileID(routing.ProfileName(e.Profile))
	if !known {
		return nil, api.Errorf(api.NotFound, "endpoint %q: no profile %q: want one of %s", path, e.Profile, configs.Listed(profileNames(g)))
	}
	p := &g.Service.Plan.Profiles[at]
	i := slices.IndexFunc(p.Endpoints, func(o routing.Endpoint) bool { return string(o.Name) == e.Endpoint })
	if i < 0 {
		var names []string
		for j := range p.Endpoints {
			names = append(names, string(p.Endpoints[j].Name))
		}
		return nil, api.Errorf(api.NotFound, "endpoint %q: profile %s has no such endpoint%s: want one of %s", path, p.Name, configs.Meant(e.Endpoint, names), configs.Listed(names))
	}
	if e.Weight > 0 {
		if p.Method != routing.Weighted {
			return nil, api.Errorf(api.Invalid, "endpoint %q: a weight has no effect, because profile %s is %s: want one that is Weighted", path, p.Name, p.Method)
		}
		id, _ := g.EndpointOf(path)
		weights[id] = e.Weight
	}
	switch e.State {
	case "":
		if e.Weight == 0 {
			return nil, api.Errorf(api.Invalid, "endpoint %q: want a state or a weight", path)
		}
		return nil, nil
	case "enabled", "disabled":
		text := map[string]string{"enabled": "Enabled", "disabled": current.Disabled}[e.State]
		return []intent.Command{{Object: intent.EndpointObject(e.Profile, e.Endpoint), Property: intent.EndpointStatus, Text: text}}, nil
	}
	var out []intent.Command
	for _, target := range g.TargetsOf(at, i) {
		out = append(out, intent.Command{Object: intent.TargetObject(string(target)), Property: intent.Verdict, Text: e.State})
	}
	if len(out) == 0 {
		return nil, api.Errorf(api.Invalid, "endpoint %q: it is not probed itself, so it cannot be %s: want enabled or disabled", path, e.State)
	}
	return out, nil
}

// profileNames lists the profiles that are not those of single places.
func profileNames(g *current.Generation) (out []string) {
	for i := range g.Service.Plan.Profiles {
		if name := g.Service.Plan.Profiles[i].Name; !ofPlace(name) {
			out = append(out, string(name))
		}
	}
	return out
}

// ofPlace reports whether a profile is the own name of a location or a node. Such
// a name is for operators, and other regions do not matter to it.
func ofPlace(name routing.ProfileName) bool {
	_, word, _ := strings.Cut(string(name), ".")
	return slices.Contains([]string{"regional", "direct", "internal", "node"}, word)
}

// profilesOf lists the profiles to show, in plan order, and how many are left out:
// those that clients ask for, that of the gateways, and those that no other refers
// to.
func profilesOf(l *current.Live, g *current.Generation, clients []forecast.Clients) (out []routing.ProfileName, left int) {
	asked := map[routing.ProfileName]float64{}
	for i := range clients {
		asked[clients[i].Profile] += clients[i].Weight
	}
	known := map[routing.ProfileName]bool{}
	for _, plan := range []*current.Generation{g, l.Generation} { // a new plan may lack some
		below := referredTo(plan.Service.Plan.Profiles)
		for i := range plan.Service.Plan.Profiles {
			name := plan.Service.Plan.Profiles[i].Name
			own := !below[name] || asked[name] > 0 || string(name) == l.Service.Name
			if own && !ofPlace(name) && !known[name] {
				known[name], out = true, append(out, name)
			}
		}
	}
	if len(out) <= maxProfiles {
		return out, 0
	}
	most := slices.Clone(out)
	slices.SortStableFunc(most, func(a, b routing.ProfileName) int { return cmp.Compare(asked[b], asked[a]) })
	for _, name := range most[maxProfiles:] {
		known[name] = false
	}
	return slices.DeleteFunc(out, func(name routing.ProfileName) bool { return !known[name] }), len(most) - maxProfiles
}

// referredTo returns the profiles that are endpoints of others, but for those of
// places.
func referredTo(profiles []routing.Profile) map[routing.ProfileName]bool {
	out := map[routing.ProfileName]bool{}
	for i := range profiles {
		for j := range profiles[i].Endpoints {
			if t := &profiles[i].Endpoints[j].Target; t.Kind == routing.TargetProfile && !ofPlace(profiles[i].Name) {
				out[t.Profile] = true
			}
		}
	}
	return out
}

// loads returns how much the gateways of each location have to do, and what they
// can by the last of the plans that has the location. Memory does not follow the
// clients, so it does not count.
func (f *Forecasts) loads(now time.Time, services ...*configs.Service) map[routing.LocationName]forecast.Load {
	used, gateways := map[routing.LocationName]float64{}, map[routing.LocationName]float64{}
	reports, rates := f.members.Reports(), f.load.ClientRates()
	for _, r := range f.members.Registered() {
		if report := reports[r.ID]; report.Load != nil && r.Relieves() && now.Sub(report.LastSeen) < members.ContactTime {
			used[r.Place] += max(report.Load[autoscale.CPUPercent], report.Load[autoscale.ConnectionsPercent])
			gateways[r.Place]++
		}
	}
	out := map[routing.LocationName]forecast.Load{}
	for _, plan := range services {
		for _, region := range plan.Regions {
			n := gateways[region.Name]
			rate, counted := rates[region.Name]
			if n == 0 || !counted {
				continue
			}
			here := forecast.Load{Rate: rate, Capacity: n * float64(region.UnitRPS), Resources: used[region.Name] / n, Limit: 100}
			if a := plan.Autoscale[region.Name]; a != nil {
				if p := a.Setting.Active(now); p != nil {
					here.Limit = max(100, 100*float64(p.Maximum)/n)
				}
			}
			out[region.Name] = here
		}
	}
	return out
}

// people are the clients where too few have asked.
func people(l *current.Live) []forecast.Clients {
	return forecast.Population(l.Structure.Clients(), geo.Users())
}
