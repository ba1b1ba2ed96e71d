package edge

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/internal/drill"
	"meridian/node/current"
	"meridian/node/support/journal"
	"meridian/routing"
)

// Arrive decides whether a request is served here, relayed to another location, or
// refused. It implements gateway.Router.
func (ed *Edge) Arrive(host string, client netip.Addr) gateway.Route {
	l := ed.opts.Snapshots.Load()
	here := ed.opts.Location
	if l == nil {
		return gateway.Route{Refuse: true, Reason: gateway.ReasonUnavailable}
	}
	if l.DirectHost(host, here) {
		return ed.arriveDirect(here, client)
	}
	if l.DrillMode(here) == drill.Outage { // whether or not DNS still sends clients here
		return gateway.Route{Refuse: true, Reason: gateway.ReasonDrillLoss, Late: true, OffSince: ed.offSince(l, here)}
	}
	if !l.Off(here) && !ed.handsOver() && !ed.Unassigned(l.Generation) {
		if ed.gatewayDown(ed.opts.Node) {
			return gateway.Route{Location: here, Here: true, Why: gateway.RelayGatewayDown}
		}
		return gateway.Route{Location: here, Here: true}
	}
	return ed.routeElsewhere(l, host, client, here)
}

// arriveDirect routes a request for the direct name of this location. Clients listed in
// gateway.direct may use that name to test the location, even while it is disabled.
func (ed *Edge) arriveDirect(here routing.LocationName, client netip.Addr) gateway.Route {
	for _, p := range ed.opts.Config.Direct {
		if p.Contains(client) {
			return gateway.Route{Location: here, Here: true}
		}
	}
	return gateway.Route{Refuse: true, Reason: gateway.ReasonDirectDenied}
}

// routeElsewhere routes a request that arrived at a disabled location to the location
// that DNS would now give the client.
func (ed *Edge) routeElsewhere(l *current.Live, host string, client netip.Addr, here routing.LocationName) gateway.Route {
	profile, ok := l.ProfileOf(host)
	if !ok {
		return gateway.Route{Location: here, Here: true} // no profile routes this host to locations
	}
	from := routing.Client{Addr: client, Bits: uint8(client.BitLen())}
	var d routing.Decision
	l.Snapshot.Decide(&routing.Query{
		Profile: profile, Family: from.Family(), Client: from, Draw: rand.Uint64(),
		NoExploration: true, // a relayed request is not measured
	}, &d)
	out := gateway.Route{Late: true, OffSince: ed.offSince(l, here), TTL: time.Duration(d.TTL) * time.Second}
	if d.Set == routing.NoSet {
		out.Refuse, out.Reason = true, gateway.ReasonNoMatch
		if d.Reason != routing.ReasonNoMatch {
			out.Reason = gateway.ReasonUnavailable
		}
		return out
	}
	out.Location = here
	if set := l.Snapshot.Set(d.Set); set.Location != routing.NoLocation {
		out.Location = l.Service.Plan.Locations[set.Location].Name
	}
	nodes := ed.gatewaysAt(l, out.Location)
	switch {
	case out.Location == here && (!ed.handsOver() || len(nodes) == 0): // no other location is up
		out.Here, out.Late = true, false
	case l.LossDrill(here):
		out.Refuse, out.Reason = true, gateway.ReasonDrillLoss
	case ed.opts.Leaving():
		out.Nodes, out.Why = nodes, gateway.RelayStopping
	default:
		out.Nodes, out.Why = nodes, gateway.RelayDisabled
	}
	return out
}

// gatewaysAt lists the other nodes whose gateways can serve a request for a location.
// Unhealthy gateways come last.
func (ed *Edge) gatewaysAt(l *current.Live, location routing.LocationName) []string {
	id, known := l.Structure.LocationID(location)
	if !known {
		return nil
	}
	var up, down []string
	addresses := l.Index.Gateways[location]
	for i, g := range l.Snapshot.LocationState(id).Gateways {
		switch {
		case addresses[i].Balancer:
			if i == 0 || addresses[i-1].Name != g.Node { // once for all of its addresses
				serving, rest := ed.relayNodes(l, addresses[i].Nodes)
				up, down = append(up, serving...), append(down, rest...)
			}
		case g.Node == ed.opts.Node || slices.Contains(up, g.Node) || slices.Contains(down, g.Node):
		case g.Health == routing.Down:
			down = append(down, g.Node)
		default:
			up = append(up, g.Node)
		}
	}
	return append(up, down...)
}

// offSince returns the time at which a location was disabled, by this node's clock.
func (ed *Edge) offSince(l *current.Live, name routing.LocationName) time.Time {
	e, ordered := l.Outcome.Effective[intent.Target{Object: intent.LocationObject(string(name)), Property: intent.DisableGateway}]
	if ordered {
		if h := journal.DecidingOverride(&e); h != nil {
			return l.Folded.Add(-h.Age)
		}
	}
	return l.Applied
}

// Unassigned reports whether the plan declares locations but does not include this
// node's location.
func (ed *Edge) Unassigned(g *current.Generation) bool {
	return ed.opts.clustered() && g.LeavesOut(ed.opts.Location)
}
