package relay

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"meridian/gateway"
	"meridian/internal/drill"
	"meridian/node/current"
	"meridian/routing"
)

// Arrive decides whether a request is served here, relayed to another location, or
// refused. It implements gateway.Router.
func (rt *Router) Arrive(host string, client netip.Addr) gateway.Route {
	aside, stale := rt.NotReady()
	r := rt.route(host, client)
	if aside && r.Here {
		r.Here, r.Why = !stale, gateway.RelayNotReady
	}
	return r
}

// route returns the route of a request at a gateway that is ready.
func (rt *Router) route(host string, client netip.Addr) gateway.Route {
	l := rt.opts.Live()
	here := rt.opts.Location
	if l == nil {
		return gateway.Route{Refuse: true, Reason: gateway.ReasonUnavailable}
	}
	if l.DirectHost(host, here) {
		return rt.arriveDirect(here, client)
	}
	off, mode := l.Assess(here).OutOfService(), l.Assess(here).Drill
	if l.HasProfileOverrides(here) || l.Structure.HasResidency() {
		if profile, ok := l.ProfileOf(host); ok {
			off, mode = l.AssessFor(profile, here).OutOfService() || l.Snapshot.Closed(l.Snapshot.Boundary(profile, client, here)), l.AssessFor(profile, here).Drill
		}
	}
	if mode == drill.Outage { // whether or not DNS still sends clients here
		profile, _ := l.ProfileOf(host)
		return gateway.Route{Refuse: true, Reason: gateway.ReasonDrillLoss, Late: true, OffSince: l.OffSinceFor(profile, here)}
	}
	if !off && !rt.handsOver() && !rt.Unassigned(l.Generation) {
		if rt.gatewayDown(rt.opts.Node) {
			return gateway.Route{Location: here, Here: true, Why: gateway.RelayGatewayDown}
		}
		return gateway.Route{Location: here, Here: true}
	}
	return rt.routeElsewhere(l, host, client, here)
}

// arriveDirect routes a request for the direct name of this location. Clients listed in
// gateway.direct may use that name to test the location, even while it is disabled.
func (rt *Router) arriveDirect(here routing.LocationName, client netip.Addr) gateway.Route {
	for _, p := range rt.opts.Config.Direct {
		if p.Contains(client) {
			return gateway.Route{Location: here, Here: true}
		}
	}
	return gateway.Route{Refuse: true, Reason: gateway.ReasonDirectDenied}
}

// routeElsewhere routes a request that arrived at a disabled location to the location
// that DNS would now give the client.
func (rt *Router) routeElsewhere(l *current.Live, host string, client netip.Addr, here routing.LocationName) gateway.Route {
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
	out := gateway.Route{Late: true, OffSince: l.OffSinceFor(profile, here), TTL: time.Duration(d.TTL) * time.Second}
	out.Location = rt.locationOf(l, profile, d.Set)
	if b := boundaryOf(l, profile, client, here); !b.Allows(out.Location) { // DNS may have seen another address
		out.Location, d.Reason = l.Snapshot.BestWithin(b), routing.ReasonNoMatch
	}
	if out.Location == "" {
		out.Refuse, out.Reason = true, gateway.ReasonNoMatch
		if d.Reason != routing.ReasonNoMatch {
			out.Reason = gateway.ReasonUnavailable
		}
		return out
	}
	nodes := rt.gatewaysAt(l, out.Location)
	switch {
	case out.Location == here && (!rt.handsOver() || len(nodes) == 0): // no other location is up
		out.Here, out.Late = true, false
	case l.AssessFor(profile, here).Lost():
		out.Refuse, out.Reason = true, gateway.ReasonDrillLoss
	case rt.opts.Leaving():
		out.Nodes, out.Why = nodes, gateway.RelayStopping
	default:
		out.Nodes, out.Why = nodes, gateway.RelayDisabled
	}
	return out
}

// locationOf returns the location whose gateways serve the clients of an answer, or "" if the
// answer is empty. If the answer leads to no gateways, it returns this node's location.
func (rt *Router) locationOf(l *current.Live, profile routing.ProfileID, answer routing.SetID) routing.LocationName {
	if answer == routing.NoSet {
		return ""
	}
	if home := l.Snapshot.HomeOf(profile, answer); len(l.Index.Gateways[home]) > 0 {
		return home
	}
	return rt.opts.Location
}

// gatewaysAt lists the other nodes whose gateways can serve a request for a location.
// Unhealthy gateways come last.
func (rt *Router) gatewaysAt(l *current.Live, location routing.LocationName) []string {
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
				serving, rest := rt.relayNodes(l, addresses[i].Nodes)
				up, down = append(up, serving...), append(down, rest...)
			}
		case g.Node == rt.opts.Node || slices.Contains(up, g.Node) || slices.Contains(down, g.Node):
		case g.Health == routing.Down:
			down = append(down, g.Node)
		default:
			up = append(up, g.Node)
		}
	}
	return slices.DeleteFunc(append(up, down...), rt.opts.Readiness().Withdrawn)
}

// Unassigned reports whether the plan declares locations but does not include this
// node's location.
func (rt *Router) Unassigned(g *current.Generation) bool {
	return rt.opts.Clustered && g.LeavesOut(rt.opts.Location)
}
