package snapshot

import (
	"net/netip"
	"strings"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/election"
	"meridian/routing"
	"meridian/routing/steering"
)

// Folding holds the inputs of a routing.State: the compiled plan, the overrides, the
// health statuses, the addresses of flattened names, the nodes that are leaving, and
// the time. Full and incremental updates use the same function for each part of the
// State.
type Folding struct {
	*Generation
	overrides overrideSet
	Statuses  map[healthprobe.TargetID]healthprobe.Decision
	Addresses map[dnswire.Name]resolver.Answer
	leaving   map[string]bool
	Crashed   map[string]bool // nodes behind load balancers, by name
	Shares    steering.Shares // set by Steer
	Warming   steering.Shares // of recovered locations; must be set before Steer
	Active    ActiveLocations // see forecastActive for its value in forecasts
	Folded    time.Time       // the time to which the ages of overrides and gateways refer

	Applications Applications

	drillModes map[routing.LocationName]drill.Mode
}

// overrideSet holds the overrides that apply to the objects of a plan.
type overrideSet struct {
	profiles  map[routing.ProfileID]routing.Switch
	endpoints map[routing.EndpointID]override
	locations map[routing.LocationID]override
	health    map[healthprobe.TargetID]routing.Health // forced health statuses

	outages    map[routing.LocationName]string // IDs of the outage drills of whole locations
	profilesAt map[routing.LocationName]map[routing.ProfileID]ProfileOverride
	byProfile  map[routing.EndpointID]ProfileOverride // profilesAt, for each endpoint that it affects
	steered    map[routing.EndpointID]routing.Steered
	ramping    bool
	activated  map[routing.ProfileID]election.Activation // see ForcedLocation

	allStopped bool                       // automatic steering is stopped for all profiles
	stopped    map[routing.ProfileID]bool // it is stopped for these profiles

	maintained map[routing.ProfileID]*Maintenance
}

// override is the combined override of an endpoint or a location.
type override struct {
	switched bool
	to       routing.Switch
	shed     uint16
}

// Fold combines g with the other inputs of a routing.State. o and the maps may be nil.
func (g *Generation) Fold(
	o *intent.Outcome, verdicts map[healthprobe.TargetID]healthprobe.Decision, addrs map[dnswire.Name]resolver.Answer, leaving map[string]bool, now time.Time,
) *Folding {
	f := &Folding{Generation: g, Statuses: verdicts, Addresses: addrs, leaving: leaving, Folded: now}
	if o != nil {
		f.overrides, f.drillModes = g.overridesOf(o), drillModesOf(o)
		f.addActivations(o)
	}
	return f
}

// Snapshot builds the routing snapshot from scratch.
func (f *Folding) Snapshot() *routing.Snapshot { return f.Structure.Publish(f.state(), nil) }

// SnapshotFrom builds the same snapshot as Snapshot, incrementally from before. It recomputes
// only the objects in n and those that have or had an override.
func (f *Folding) SnapshotFrom(before *Live, n Changes) *routing.Snapshot {
	switch {
	case before == nil:
		return f.Snapshot()
	case n.Plan, before.Structure != f.Structure:
		return f.Structure.Publish(f.state(), before.Snapshot) // answers keep their IDs if the structure is unchanged
	}
	return before.Snapshot.Update(f.change(&before.Folding.overrides, n))
}

// state builds the complete routing.State.
func (f *Folding) state() *routing.State {
	st := f.Structure.NewState()
	for id := range st.Profiles {
		st.Profiles[id] = f.profile(routing.ProfileID(id))
	}
	for id := range st.Locations {
		st.Locations[id] = f.Location(routing.LocationID(id))
	}
	folded := f.sharedGateways()
	for id := range st.Endpoints {
		st.Endpoints[id] = f.endpointIn(routing.EndpointID(id), folded)
	}
	return st
}

func (f *Folding) profile(id routing.ProfileID) routing.Switch {
	if to, ordered := f.overrides.profiles[id]; ordered {
		return to
	}
	return f.Service.Switches.Profiles[id]
}

func (f *Folding) endpoint(id routing.EndpointID) routing.EndpointState {
	return f.endpointIn(id, f.gatewaysIn)
}

// endpointIn is like endpoint, with a function that returns the result of gatewaysIn.
func (f *Folding) endpointIn(id routing.EndpointID, stateOf gatewayLookup) routing.EndpointState {
	own := f.overrides.byProfile[id]
	e := routing.EndpointState{Switch: max(f.EndpointSwitch(id), own.Switch), Shed: max(f.overrides.endpoints[id].shed, own.Shed), InDrill: own.Mode != ""}
	e.Steered, e.Role = f.overrides.steered[id], f.role(id)
	var target healthprobe.TargetID // empty if the endpoint is not probed
	if location, own := f.Index.ownHealth[id]; own {
		e.Location = f.serviceLocation(id, location, stateOf(location))
	} else if targets := f.Index.byEndpoint[id]; len(targets) > 0 {
		target, e.Health, e.Detail = targets[0], f.Health(targets[0]), f.healthDetail(targets[0])
	}
	if name, flattened := f.Index.Flattened[id]; flattened {
		e.Addrs = f.usableAddresses(name, target)
	}
	return e
}

// EndpointSwitch returns an endpoint's own setting, regardless of its location.
func (f *Folding) EndpointSwitch(id routing.EndpointID) routing.Switch {
	if o := f.overrides.endpoints[id]; o.switched {
		return o.to
	}
	return f.Service.Switches.Endpoints[id]
}

func (f *Folding) Location(id routing.LocationID) routing.LocationState {
	l := routing.LocationState{Switch: f.Service.Switches.Locations[id]}
	_, l.InDrill = f.drillModes[f.Service.Plan.Locations[id].Name]
	for _, gw := range f.Index.Gateways[f.Service.Plan.Locations[id].Name] {
		g := routing.Gateway{Node: gw.Name, Addr: gw.Addr, Host: string(gw.Host), Behind: gw.Behind, Nodes: f.staying(gw.Nodes)}
		if g.Health = routing.Down; !f.Leaving(gw.Name) {
			g.Health, g.Detail = f.Health(gw.Target), f.healthDetail(gw.Target)
		}
		l.Gateways = append(l.Gateways, g)
		if gw.Host != "" {
			if l.HostAddrs == nil {
				l.HostAddrs = map[string][]netip.Addr{}
			}
			l.HostAddrs[string(gw.Host)] = f.usableAddresses(gw.Host, gw.Target)
		}
	}
	f.warmUp(id, &l)
	o := f.overrides.locations[id]
	l.Shed = o.shed
	if o.switched {
		l.Switch = o.to
	}
	return l
}

// Health returns the health status of a target. An override takes precedence over the
// probes.
func (f *Folding) Health(id healthprobe.TargetID) routing.Health {
	if h, forced := f.overrides.health[id]; forced {
		return h
	}
	if r := f.Statuses[id]; !r.Failing {
		return r.Health
	}
	return routing.Failing
}

// Changes lists what has changed since the last publish, apart from the overrides.
type Changes struct {
	Plan      bool // the plan, and therefore everything
	Targets   []healthprobe.TargetID
	Names     []dnswire.Name
	Locations []routing.LocationID // locations with a gateway that is warming up
	Nodes     bool                 // the set of leaving nodes
}

// change recomputes the parts of the State that may have changed.
func (f *Folding) change(before *overrideSet, n Changes) *routing.Change {
	c := &routing.Change{
		Profiles:  map[routing.ProfileID]routing.Switch{},
		Endpoints: map[routing.EndpointID]routing.EndpointState{},
		Locations: map[routing.LocationID]routing.LocationState{},
	}
	gateways := f.sharedGateways()
	for _, id := range n.Targets {
		f.changeTarget(c, id, gateways)
	}
	for _, name := range n.Names {
		for _, id := range f.Index.ByName[name] {
			c.Endpoints[id] = f.endpoint(id)
		}
		if id, isGateway := f.Structure.LocationID(f.Index.hostLocation[name]); isGateway {
			c.Locations[id] = f.Location(id)
		}
	}
	for _, id := range n.Locations {
		c.Locations[id] = f.Location(id)
	}
	if n.Nodes {
		for id := range f.Service.Plan.Locations {
			c.Locations[routing.LocationID(id)] = f.Location(routing.LocationID(id))
		}
	}
	for id := range f.Endpoints(f.Index.singleActive...) {
		c.Endpoints[id] = f.endpoint(id)
	}
	f.changeOverridden(c, before)
	f.changeOverridden(c, &f.overrides)
	for location := range c.Locations {
		for _, id := range f.Index.ownHealthAt[location] {
			c.Endpoints[id] = f.endpointIn(id, gateways)
		}
	}
	return c
}

// changeOverridden recomputes the objects that have an override in o.
func (f *Folding) changeOverridden(c *routing.Change, o *overrideSet) {
	for id := range o.profiles {
		c.Profiles[id] = f.profile(id)
	}
	for id := range o.endpoints {
		c.Endpoints[id] = f.endpoint(id)
	}
	for id := range o.byProfile {
		c.Endpoints[id] = f.endpoint(id)
	}
	for id := range o.steered {
		c.Endpoints[id] = f.endpoint(id)
	}
	for id := range o.locations {
		c.Locations[id] = f.Location(id)
	}
	for id := range o.health {
		f.changeTarget(c, id, f.gatewaysIn)
	}
}

// changeTarget recomputes the objects that depend on the health of a target.
func (f *Folding) changeTarget(c *routing.Change, target healthprobe.TargetID, gateways gatewayLookup) {
	m := f.Index.Monitor[target]
	switch {
	case m == nil:
	case m.Gateway == "":
		c.Endpoints[m.Position] = f.endpointIn(m.Position, gateways)
	default:
		if id, known := f.Structure.LocationID(m.Location); known {
			c.Locations[id] = f.Location(id)
		}
	}
}

// overridesOf maps the effective overrides to the plan's objects. It ignores overrides
// of objects that are not in the plan.
func (g *Generation) overridesOf(o *intent.Outcome) overrideSet {
	out := overrideSet{
		profiles: map[routing.ProfileID]routing.Switch{}, endpoints: map[routing.EndpointID]override{},
		locations: map[routing.LocationID]override{}, health: map[healthprobe.TargetID]routing.Health{},
		byProfile: map[routing.EndpointID]ProfileOverride{}, stopped: map[routing.ProfileID]bool{},
		profilesAt: map[routing.LocationName]map[routing.ProfileID]ProfileOverride{}, outages: map[routing.LocationName]string{},
		maintained: map[routing.ProfileID]*Maintenance{},
	}
	for t, e := range o.Effective {
		r, _ := e.Layers[intent.Standing].Ramp()
		out.ramping = out.ramping || r.Over > 0
		rest := t.Object.Name()
		switch t.Object.Kind() {
		case "location":
			g.addLocationOverride(&out, t, &e)
		case "profileLocation":
			g.addProfileOverride(&out, t, &e)
		case "service", "profileSteering":
			g.addSteeringStop(&out, t, &e)
		case "profileMaintenance":
			g.addMaintenance(&out, t, &e)
		case "profile":
			if id, ok := g.Structure.ProfileID(routing.ProfileName(rest)); ok {
				out.profiles[id] = switchOf(&e, Disabled)
			}
		case "endpoint":
			if id, ok := g.EndpointOf(rest); ok {
				out.endpoints[id] = out.endpoints[id].with(t.Property, intent.EndpointStatus, Disabled, &e)
			}
		case "target":
			if h, forced := forcedHealth(t.Property, e.Text); forced {
				out.health[healthprobe.TargetID(strings.TrimPrefix(string(t.Object), "target/"))] = h
			}
		}
	}
	return out
}

// addLocationOverride adds the override of a whole location to set.
func (g *Generation) addLocationOverride(set *overrideSet, t intent.Target, e *intent.Effective) {
	name := routing.LocationName(t.Object.Name())
	if id, ok := g.Structure.LocationID(name); ok {
		set.locations[id] = set.locations[id].with(t.Property, intent.DisableGateway, True, e)
	}
	if t.Property == intent.DisableGateway {
		if id := outageID(e.Drill); id != "" {
			set.outages[name] = id
		}
	}
}

// with returns o with the override of property p added. switches is the property that
// enables or disables the object, and off is its value for disabled.
func (o override) with(p, switches intent.Property, off string, e *intent.Effective) override {
	switch p {
	case switches:
		o.switched, o.to = true, switchOf(e, off)
	case intent.Shed:
		o.shed = shedOf(e)
	}
	return o
}

// forcedHealth parses the health status that an override forces, if any.
func forcedHealth(p intent.Property, text string) (h routing.Health, forced bool) {
	switch {
	case p != intent.Verdict:
	case text == "up":
		return routing.Up, true
	case text == "down":
		return routing.Down, true
	}
	return routing.Unchecked, false
}
