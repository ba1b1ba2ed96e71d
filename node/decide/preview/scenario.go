package preview

import (
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// scenario is an api.Scenario with its names resolved.
type scenario struct {
	plan     *snapshot.Generation
	profile  routing.ProfileName // empty if locations change for all profiles
	commands []intent.Command
	changed  map[routing.EndpointID]routing.Endpoint
	health   map[routing.EndpointID]routing.Health
	lost     []routing.LocationName // locations whose gateways are down
}

// resolveScenario validates a scenario.
func (f *Forecasts) resolveScenario(l *snapshot.Live, in *api.Scenario) (s *scenario, err error) {
	s = &scenario{plan: l.Generation, changed: map[routing.EndpointID]routing.Endpoint{}, health: map[routing.EndpointID]routing.Health{}}
	if in.Plan != nil {
		if s.plan, err = f.opts.CompileDraft(*in.Plan); err != nil {
			return nil, err
		}
	}
	if in.Profile != "" {
		id, err := s.plan.NamedProfile(in.Profile)
		if err != nil {
			return nil, err
		}
		s.profile = s.plan.Service.Plan.Profiles[id].Name
	}
	if err := s.addLocations(in); err != nil {
		return nil, err
	}
	for i := range in.Endpoints {
		if err := s.addEndpoint(&in.Endpoints[i]); err != nil {
			return nil, err
		}
	}
	if len(s.changed) > 0 {
		if s.plan, err = s.plan.WithEndpoints(s.changed); err != nil {
			return nil, api.Errorf(api.Invalid, "%v", err)
		}
	}
	return s, nil
}

func (s *scenario) addLocations(in *api.Scenario) error {
	for _, name := range slices.Concat(in.Disable, in.Enable, in.Down) {
		if !s.plan.Declares(routing.LocationName(name)) {
			return s.plan.NoLocation(name)
		}
	}
	property := intent.DisableGateway
	if s.profile != "" {
		property = intent.DisableLocation
	}
	for _, name := range slices.Concat(in.Disable, in.Enable) {
		off := slices.Contains(in.Disable, name)
		if off && slices.Contains(in.Enable, name) {
			return api.Errorf(api.Invalid, "location %q cannot be both disabled and enabled", name)
		}
		s.commands = append(s.commands, intent.Command{Object: snapshot.ObjectOf(s.profile, routing.LocationName(name)), Property: property, Text: snapshot.BoolText(off)})
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(in.Down))) {
		if err := s.addDown(routing.LocationName(name)); err != nil {
			return err
		}
	}
	return nil
}

// addDown fails the health checks in a location. Like a real loss, that includes the endpoints
// that only have it as their endpointLocation.
func (s *scenario) addDown(location routing.LocationName) error {
	g := s.plan
	if s.profile == "" {
		s.lost = append(s.lost, location)
		for _, target := range g.TargetsNear(location) {
			if m := g.Index.Monitor[target]; m.Gateway == "" {
				s.setHealth(m.Position, routing.Down)
			}
		}
		return nil
	}
	profile, _ := g.Structure.ProfileID(s.profile)
	found := false
	for id := range g.Endpoints(g.Parts(profile)...) {
		if at, _ := g.PositionOf(id); at == location {
			found = true
			s.setHealth(id, routing.Down)
		}
	}
	if !found {
		return api.Errorf(api.Invalid, "profile %s has no endpoint of its own in %s", s.profile, location)
	}
	return nil
}

// endpoint returns an endpoint with the changes so far.
func (s *scenario) endpoint(id routing.EndpointID) routing.Endpoint {
	if e, changed := s.changed[id]; changed {
		return e
	}
	profile, i := s.plan.Structure.Endpoint(id)
	return s.plan.Service.Plan.Profiles[profile].Endpoints[i]
}

// setHealth assumes a health status for one endpoint, but not for others with the same gateways.
func (s *scenario) setHealth(id routing.EndpointID, h routing.Health) {
	s.health[id] = h
	if e := s.endpoint(id); e.Target.Kind == routing.TargetLocation && !e.OwnHealth {
		e.OwnHealth = true
		s.changed[id] = e
	}
}

func (s *scenario) addEndpoint(e *api.ScenarioEndpoint) error {
	g := s.plan
	path := e.Profile + "/" + e.Endpoint
	at, known := g.Service.FindProfile(e.Profile)
	if !known {
		return api.Errorf(api.NotFound, "endpoint %q refers to unknown profile %q; known profiles are %s", path, e.Profile, configs.Listed(profileNames(g)))
	}
	p := &g.Service.Plan.Profiles[at]
	i := slices.IndexFunc(p.Endpoints, func(o routing.Endpoint) bool { return string(o.Name) == e.Endpoint })
	if i < 0 {
		var names []string
		for j := range p.Endpoints {
			names = append(names, string(p.Endpoints[j].Name))
		}
		return api.Errorf(api.NotFound, "endpoint %q is not in profile %s%s; known endpoints are %s", path, p.Name, configs.Meant(e.Endpoint, names), configs.Listed(names))
	}
	id, _ := g.Structure.EndpointID(p.Name, p.Endpoints[i].Name)
	if e.Weight > 0 {
		if p.Method != routing.Weighted {
			return api.Errorf(api.Invalid, "a weight has no effect on endpoint %q because profile %s uses %s routing; weights apply only to Weighted profiles", path, p.Name, p.Method)
		}
		changed := s.endpoint(id)
		changed.Weight = e.Weight
		s.changed[id] = changed
	}
	switch targets := g.TargetsOf(at, i); {
	case e.State == "":
		if e.Weight == 0 {
			return api.Errorf(api.Invalid, "endpoint %q needs a state or a weight", path)
		}
	case e.State == "enabled", e.State == "disabled":
		text := map[string]string{"enabled": "Enabled", "disabled": snapshot.Disabled}[e.State]
		s.commands = append(s.commands, intent.Command{Object: intent.EndpointObject(string(p.Name), e.Endpoint), Property: intent.EndpointStatus, Text: text})
	case len(targets) == 0:
		return api.Errorf(api.Invalid, "endpoint %q cannot be marked %s because it has no health check; use enabled or disabled instead", path, e.State)
	case g.Service.Derived[p.Name]: // a generated name stands for the gateways themselves
		for _, target := range targets {
			s.commands = append(s.commands, intent.Command{Object: intent.TargetObject(string(target)), Property: intent.Verdict, Text: e.State})
		}
	default:
		s.setHealth(id, map[string]routing.Health{"up": routing.Up, "down": routing.Down}[e.State])
	}
	return nil
}

// withHealth applies the assumed health statuses to a snapshot of s.plan.
func (s *scenario) withHealth(snapshot *routing.Snapshot) *routing.Snapshot {
	gateways := func(id routing.LocationID, h routing.Health) routing.LocationState {
		l := snapshot.LocationState(id)
		l.Gateways = slices.Clone(l.Gateways)
		for i := range l.Gateways {
			l.Gateways[i].Health = h
		}
		return l
	}
	c := &routing.Change{Endpoints: map[routing.EndpointID]routing.EndpointState{}, Locations: map[routing.LocationID]routing.LocationState{}}
	for _, name := range s.lost {
		at, _ := snapshot.LocationID(name)
		c.Locations[at] = gateways(at, routing.Down)
	}
	for id, h := range s.health {
		state := snapshot.EndpointState(id)
		state.Health = h
		if e := s.endpoint(id); e.OwnHealth {
			at, _ := snapshot.LocationID(e.Target.Location)
			state.Location = new(gateways(at, h))
		}
		c.Endpoints[id] = state
	}
	return snapshot.Update(c)
}
