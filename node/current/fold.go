package current

import (
	"net/netip"
	"strings"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
)

// Folding is everything a State is made of: the document, operators' orders,
// verdicts of probes, addresses of flattened names, which nodes are leaving, and
// the time. Each part of a State is made by one function, whether all parts are
// made or a few.
type Folding struct {
	*Generation
	orders    orders
	Verdicts  map[healthprobe.TargetID]healthprobe.Decision
	Addresses map[dnswire.Name]resolver.Answer
	leaving   map[string]bool
	Folded    time.Time // at which the ages of orders and gateways were taken

	drillModes map[routing.LocationName]drill.Mode
}

// orders are the operators' orders for the objects of a plan.
type orders struct {
	profiles  map[routing.ProfileID]routing.Switch
	endpoints map[routing.EndpointID]order
	locations map[routing.LocationID]order
	verdicts  map[healthprobe.TargetID]routing.Health // in place of the probes' verdicts
}

// order is the operators' order for an endpoint or a location.
type order struct {
	switched bool
	to       routing.Switch
	shed     uint16
}

// Fold collects what a State is made of; outcome and the maps may be nil.
func (g *Generation) Fold(
	o *intent.Outcome, verdicts map[healthprobe.TargetID]healthprobe.Decision, addrs map[dnswire.Name]resolver.Answer, leaving map[string]bool, now time.Time,
) *Folding {
	f := &Folding{Generation: g, Verdicts: verdicts, Addresses: addrs, leaving: leaving, Folded: now}
	if o != nil {
		f.orders, f.drillModes = g.ordersOf(o), drillModesOf(o)
	}
	return f
}

// Snapshot makes the complete Snapshot from scratch.
func (f *Folding) Snapshot() *routing.Snapshot { return f.Structure.Publish(f.state(), nil) }

// Since makes the same Snapshot from the one in service. It recomputes only
// what Changes lists and what operators' orders, old and new, apply to.
func (f *Folding) Since(before *Live, n Changes) *routing.Snapshot {
	switch {
	case before == nil:
		return f.Snapshot()
	case n.plan, before.Structure != f.Structure:
		return f.Structure.Publish(f.state(), before.Snapshot) // its answers keep their ids where the structure is the same
	}
	return before.Snapshot.Update(f.change(&before.Folding.orders, n))
}

// state makes all parts of a State.
func (f *Folding) state() *routing.State {
	st := f.Structure.NewState()
	for id := range st.Profiles {
		st.Profiles[id] = f.profile(routing.ProfileID(id))
	}
	for id := range st.Endpoints {
		st.Endpoints[id] = f.endpoint(routing.EndpointID(id))
	}
	for id := range st.Locations {
		st.Locations[id] = f.Location(routing.LocationID(id))
	}
	return st
}

// Leaving reports whether a node is leaving or has left.
func (f *Folding) Leaving(node string) bool { return f.leaving[node] }

func (f *Folding) profile(id routing.ProfileID) routing.Switch {
	if to, ordered := f.orders.profiles[id]; ordered {
		return to
	}
	return f.Service.Switches.Profiles[id]
}

func (f *Folding) endpoint(id routing.EndpointID) routing.EndpointState {
	e := routing.EndpointState{Switch: f.Service.Switches.Endpoints[id]}
	for _, target := range f.Index.byEndpoint[id] {
		e.Health = f.Health(target)
	}
	if name, flattened := f.Index.Flattened[id]; flattened {
		e.Addrs = f.Addresses[name].Addrs
	}
	if o, ordered := f.orders.endpoints[id]; ordered {
		o.apply(&e.Switch, &e.Shed)
	}
	return e
}

func (f *Folding) Location(id routing.LocationID) routing.LocationState {
	l := routing.LocationState{Switch: f.Service.Switches.Locations[id]}
	_, l.InDrill = f.drillModes[f.Service.Plan.Locations[id].Name]
	for _, gw := range f.Index.Gateways[f.Service.Plan.Locations[id].Name] {
		found := f.Health(gw.Target)
		if f.leaving[gw.Name] {
			found = routing.Down
		}
		l.Gateways = append(l.Gateways, routing.Gateway{Node: gw.Name, Addr: gw.Addr, Host: string(gw.Host), Behind: gw.Behind, Health: found})
		if gw.Host != "" {
			if l.HostAddrs == nil {
				l.HostAddrs = map[string][]netip.Addr{}
			}
			l.HostAddrs[string(gw.Host)] = f.Addresses[gw.Host].Addrs
		}
	}
	f.warmUp(id, &l)
	if o, ordered := f.orders.locations[id]; ordered {
		o.apply(&l.Switch, &l.Shed)
	}
	return l
}

// Health is the verdict on a target: the operators' if there is one, else that
// of the probes.
func (f *Folding) Health(id healthprobe.TargetID) routing.Health {
	if h, forced := f.orders.verdicts[id]; forced {
		return h
	}
	if r := f.Verdicts[id]; !r.Failing {
		return r.Health
	}
	return routing.Failing
}

func (o *order) apply(sw *routing.Switch, shed *uint16) {
	*shed = o.shed
	if o.switched {
		*sw = o.to
	}
}

// Changes is what has changed since the last publish, besides orders.
type Changes struct {
	plan      bool // everything
	targets   []healthprobe.TargetID
	names     []dnswire.Name
	locations []routing.LocationID // whose gateways warm up
	Nodes     bool                 // which of them are leaving
}

// change makes the parts of a State that changes may affect.
func (f *Folding) change(before *orders, n Changes) *routing.Change {
	c := &routing.Change{
		Profiles:  map[routing.ProfileID]routing.Switch{},
		Endpoints: map[routing.EndpointID]routing.EndpointState{},
		Locations: map[routing.LocationID]routing.LocationState{},
	}
	for _, id := range n.targets {
		f.changeTarget(c, id)
	}
	for _, name := range n.names {
		for _, id := range f.Index.ByName[name] {
			c.Endpoints[id] = f.endpoint(id)
		}
		if id, isGateway := f.Structure.LocationID(f.Index.hostLocation[name]); isGateway {
			c.Locations[id] = f.Location(id)
		}
	}
	for _, id := range n.locations {
		c.Locations[id] = f.Location(id)
	}
	if n.Nodes {
		for id := range f.Service.Plan.Locations {
			c.Locations[routing.LocationID(id)] = f.Location(routing.LocationID(id))
		}
	}
	f.changeOrdered(c, before)
	f.changeOrdered(c, &f.orders)
	return c
}

// changeOrdered makes the parts that orders apply to.
func (f *Folding) changeOrdered(c *routing.Change, o *orders) {
	for id := range o.profiles {
		c.Profiles[id] = f.profile(id)
	}
	for id := range o.endpoints {
		c.Endpoints[id] = f.endpoint(id)
	}
	for id := range o.locations {
		c.Locations[id] = f.Location(id)
	}
	for id := range o.verdicts {
		f.changeTarget(c, id)
	}
}

// changeTarget makes the parts that depend on the verdict on a target.
func (f *Folding) changeTarget(c *routing.Change, target healthprobe.TargetID) {
	m := f.Index.Monitor[target]
	switch {
	case m == nil:
	case m.Gateway == "":
		c.Endpoints[m.Position] = f.endpoint(m.Position)
	default:
		if id, known := f.Structure.LocationID(m.Location); known {
			c.Locations[id] = f.Location(id)
		}
	}
}

// ordersOf finds the objects that an outcome applies to; objects that the plan
// does not have are left out.
func (g *Generation) ordersOf(o *intent.Outcome) orders {
	out := orders{
		profiles: map[routing.ProfileID]routing.Switch{}, endpoints: map[routing.EndpointID]order{},
		locations: map[routing.LocationID]order{}, verdicts: map[healthprobe.TargetID]routing.Health{},
	}
	for t, e := range o.Effective {
		rest := t.Object.Name()
		switch t.Object.Kind() {
		case "location":
			if id, ok := g.Structure.LocationID(routing.LocationName(rest)); ok {
				out.locations[id] = out.locations[id].with(t.Property, intent.DisableGateway, True, &e)
			}
		case "profile":
			if id, ok := g.Structure.ProfileID(routing.ProfileName(rest)); ok {
				out.profiles[id] = switchOf(&e, Disabled)
			}
		case "endpoint":
			if id, ok := g.EndpointOf(rest); ok {
				out.endpoints[id] = out.endpoints[id].with(t.Property, intent.EndpointStatus, Disabled, &e)
			}
		case "target":
			if h, forced := verdictOf(t.Property, e.Text); forced {
				out.verdicts[healthprobe.TargetID(strings.TrimPrefix(string(t.Object), "target/"))] = h
			}
		}
	}
	return out
}

// with adds the order for one property: the property that switches, whose text
// for disabled is off, or the share of clients sent elsewhere.
func (o order) with(p, switches intent.Property, off string, e *intent.Effective) order {
	switch p {
	case switches:
		o.switched, o.to = true, switchOf(e, off)
	case intent.Shed:
		o.shed = shedOf(e)
	}
	return o
}

// verdictOf parses the verdict that operators have set in place of that of the
// probes.
func verdictOf(p intent.Property, text string) (h routing.Health, forced bool) {
	switch {
	case p != intent.Verdict:
	case text == "up":
		return routing.Up, true
	case text == "down":
		return routing.Down, true
	}
	return routing.Unchecked, false
}
