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
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/forecast"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node    string // name of this node
	Members members.Peers
	Recent  RecentClients // nil if this node has no DNS server
	Serving func() (*snapshot.Live, error)

	// Simulate returns the snapshot that would result from commands under the plan g.
	Simulate func(ctx context.Context, l *snapshot.Live, g *snapshot.Generation, commands []intent.Command) (after *routing.Snapshot, notes []string, err error)
	// Steering is needed only by Forecast, and may be set with WithSteering.
	Steering Steering
	// CompileDraft compiles a plan without applying it.
	CompileDraft func(api.Bundle) (*snapshot.Generation, error)
	// ClientRates returns the requests per second that clients send to each location.
	ClientRates func() map[routing.LocationName]float64
}

// RecentClients returns the clients that have queried this node's DNS server, the
// time of the oldest query, and the number of queries.
type RecentClients func() (clients []dnsserver.Asked, since time.Time, queries uint64)

// Forecasts computes forecasts. It implements admin.ForecastSource.
type Forecasts struct{ opts Options }

// New returns the Forecasts of a node.
func New(o Options) *Forecasts {
	f := &Forecasts{opts: o}
	callClients.Handle(o.Members, f.handleClients)
	return f
}

// Steering returns the decisions in force, and the loads that steering would reach in the given routing tables.
type Steering func(context.Context, *snapshot.Live, *snapshot.Generation, *routing.Snapshot) api.ForecastSteering

// WithSteering returns a copy of f that uses s.
func (f *Forecasts) WithSteering(s Steering) *Forecasts {
	out := *f
	out.opts.Steering = s
	return &out
}

// maxProfiles limits a forecast to the most queried profiles.
const maxProfiles = 200

// Forecast returns the effect of a scenario on clients.
func (f *Forecasts) Forecast(ctx context.Context, in api.Scenario) (api.Forecast, error) {
	l, err := f.opts.Serving()
	if err != nil {
		return api.Forecast{}, err
	}
	s, err := f.resolveScenario(l, &in)
	if err != nil {
		return api.Forecast{}, err
	}
	return f.forecast(ctx, l, s, in.Only)
}

// ForecastCommands returns the effect of commands on the clients of some profiles, or of all.
func (f *Forecasts) ForecastCommands(ctx context.Context, commands []intent.Command, only []string) (api.Forecast, error) {
	l, err := f.opts.Serving()
	if err != nil {
		return api.Forecast{}, err
	}
	s := &scenario{plan: l.Generation, commands: commands}
	if kind := commands[0].Object.Kind(); kind == "endpoint" || strings.HasPrefix(kind, "profile") {
		name, _, _ := strings.Cut(commands[0].Object.Name(), "/")
		s.profile = routing.ProfileName(name)
	}
	return f.forecast(ctx, l, s, only)
}

func (f *Forecasts) forecast(ctx context.Context, l *snapshot.Live, s *scenario, only []string) (api.Forecast, error) {
	g := s.plan
	after, notes, err := f.opts.Simulate(ctx, l, g, s.commands)
	if err != nil {
		return api.Forecast{}, err
	}
	after = l.AfterFailover(g, s.withHealth(after), s.lost)
	clients, about := f.clients(ctx, l, minQueries)
	if slices.ContainsFunc(s.commands, func(c intent.Command) bool { return c.Property.Sheds() && !c.Reset }) {
		clients = withoutSubnets(clients)
	}
	profiles, left := selectProfiles(l, g, clients)
	for _, text := range append([]string{string(s.profile)}, only...) {
		name := routing.ProfileName(text)
		if _, known := g.Structure.ProfileID(name); known && !slices.Contains(profiles, name) {
			profiles = append(profiles, name)
		}
	}
	loads := f.loads(time.Now(), l.Service, g.Service)
	steering := addSteering(loads, f.opts.Steering(ctx, l, g, after), only)
	out := forecast.Make(&forecast.Input{
		Before:   forecast.Side{Snapshot: l.Snapshot, Times: l.Times()},
		After:    forecast.Side{Snapshot: after, Times: g.Times()},
		Profiles: profiles, Focus: s.profile, Only: only, Clients: clients, Loads: loads,
	})
	out.Clients, out.Steering, out.Profile = about, steering, string(s.profile)
	out.Warnings = slices.Concat(out.Warnings, notes, waitsForOperator(l, s.lost))
	for i := range g.Service.Regions {
		if len(only) == 0 && after.LocationState(routing.LocationID(i)).Switch != routing.On {
			out.Warnings = append(out.Warnings, g.StillAnswered(after, g.Service.Regions[i].Name)...)
		}
	}
	if left > 0 && s.profile == "" { // the profile that a scenario is limited to is always included
		out.Warnings = append(out.Warnings, "this forecast omits "+api.Counted(left, "profile")+" with the fewest queries")
	}
	return *out, nil
}

// withoutSubnets makes a share apply to every client in part. Otherwise each network would move entirely or not at
// all, and a few busy ones would decide the forecast.
func withoutSubnets(clients []forecast.Clients) []forecast.Clients {
	for i := range clients {
		clients[i].Client.Bits = 0
	}
	return forecast.Merged(clients)
}

// waitsForOperator qualifies a forecast in which a standby gets clients that it would not serve.
func waitsForOperator(l *snapshot.Live, lost []routing.LocationName) []string {
	for name, a := range l.Active {
		if a.TwoLocations && slices.Contains(lost, a.Location) && !l.FollowsPrimary(name) {
			return []string{"without a witness, a profile with singleActive is not served after the loss of its active " +
				"location until you run meridian profile activate, even if DNS sends its clients to the standby"}
		}
	}
	return nil
}

// After returns the snapshot that would result from a scenario.
func (f *Forecasts) After(ctx context.Context, l *snapshot.Live, in api.Scenario) (*routing.Snapshot, error) {
	s, err := f.resolveScenario(l, &in)
	if err != nil {
		return nil, err
	}
	after := l.Snapshot
	if len(s.commands) > 0 || s.plan != l.Generation {
		if after, _, err = f.opts.Simulate(ctx, l, s.plan, s.commands); err != nil {
			return nil, err
		}
	}
	return s.withHealth(after), nil
}

// addSteering adds the predicted rates to loads. It returns the part of s that the caller may
// see, or nil if that is empty.
func addSteering(loads map[routing.LocationName]forecast.Load, s api.ForecastSteering, only []string) *api.ForecastSteering {
	for _, l := range s.Locations {
		if at := routing.LocationName(l.ID); l.Capacity > 0 {
			loads[at] = forecast.Load{Rate: l.Before, Predicted: &l.Steered, Capacity: l.Capacity, Limit: max(100, loads[at].Limit)}
		}
	}
	s.InForce = slices.DeleteFunc(s.InForce, func(m api.ForecastMove) bool { return len(only) > 0 && !slices.Contains(only, m.Profile) })
	if len(s.InForce)+len(s.Locations) == 0 {
		return nil
	}
	return &s
}

// profileNames lists all profiles except those generated for a single location or node.
func profileNames(g *snapshot.Generation) (out []string) {
	for i := range g.Service.Plan.Profiles {
		if name := g.Service.Plan.Profiles[i].Name; !isPlaceProfile(name) {
			out = append(out, string(name))
		}
	}
	return out
}

// isPlaceProfile reports whether a profile was generated to address a single location
// or node. Such names are meant for operators, and changes in other regions do not
// affect them.
func isPlaceProfile(name routing.ProfileName) bool {
	_, word, _ := strings.Cut(string(name), ".")
	return slices.Contains([]string{"regional", "direct", "internal", "node"}, word)
}

// selectProfiles returns the profiles to show, in plan order, and the number that were
// omitted because of maxProfiles. It selects the profiles that clients query, the
// gateway profile, and those that are not nested in another.
func selectProfiles(l *snapshot.Live, g *snapshot.Generation, clients []forecast.Clients) (out []routing.ProfileName, left int) {
	asked := map[routing.ProfileName]float64{}
	for i := range clients {
		asked[clients[i].Profile] += clients[i].Weight
	}
	known := map[routing.ProfileName]bool{}
	for _, plan := range []*snapshot.Generation{g, l.Generation} { // the new plan may remove profiles
		below := nestedProfiles(plan.Service.Plan.Profiles)
		for i := range plan.Service.Plan.Profiles {
			name := plan.Service.Plan.Profiles[i].Name
			own := !below[name] || asked[name] > 0 || string(name) == l.Service.Name
			if own && !isPlaceProfile(name) && !known[name] {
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

// nestedProfiles returns the profiles that are endpoints of other profiles. References
// from place profiles are ignored.
func nestedProfiles(profiles []routing.Profile) map[routing.ProfileName]bool {
	out := map[routing.ProfileName]bool{}
	for i := range profiles {
		for j := range profiles[i].Endpoints {
			if t := &profiles[i].Endpoints[j].Target; t.Kind == routing.TargetProfile && !isPlaceProfile(profiles[i].Name) {
				out[t.Profile] = true
			}
		}
	}
	return out
}

// loads returns the load and capacity of each location's gateways. The capacity comes
// from the last of the services that has the location. Memory use is ignored because it
// does not move with the clients.
func (f *Forecasts) loads(now time.Time, services ...*configs.Service) map[routing.LocationName]forecast.Load {
	used, gateways := map[routing.LocationName]float64{}, map[routing.LocationName]float64{}
	rates := f.opts.ClientRates()
	for r, report := range members.InContact(f.opts.Members, now) {
		if report.Load != nil && r.CanTakeOver() {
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
