package relay

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Arrive gathers the facts about a request, and returns what the rules make of them. It implements
// gateway.Router.
func (rt *Router) Arrive(host string, client netip.Addr) (r gateway.Route) {
	l := rt.opts.Live()
	if l == nil {
		return gateway.Route{Decision: disposition.Decide(disposition.NoPlan, nil)}
	}
	facts := rt.nodeFacts(l) | rt.locationFacts(l, host, client)
	if m := l.MaintenanceAt(host); m != nil {
		facts |= disposition.Maintenance
		r.Maintenance = &gateway.Maintenance{Page: m.Page, Until: l.Folded.Add(m.By.Left())}
	}
	r.Decision = disposition.Decide(facts, func() disposition.Facts { return rt.followDNS(l, host, client, facts, &r) })
	if r.Action == disposition.Refuse {
		r.Nodes = nil
	}
	if r.Reason.Late() {
		profile, _ := l.ProfileOf(host)
		r.OffSince = l.OffSinceFor(profile, rt.opts.Location)
	}
	return r
}

// nodeFacts returns the facts that are the same for all requests.
func (rt *Router) nodeFacts(l *snapshot.Live) disposition.Facts {
	aside, stale := rt.NotReady()
	return disposition.NotReady.If(aside) |
		disposition.Stale.If(stale) |
		disposition.Stopping.If(rt.opts.Leaving()) |
		disposition.HandsOver.If(rt.handsOver()) |
		disposition.Unassigned.If(rt.Unassigned(l.Generation)) |
		disposition.GatewayDown.If(rt.gatewayDown(rt.opts.Node))
}

// locationFacts returns the facts about this location that depend on the host and the client.
func (rt *Router) locationFacts(l *snapshot.Live, host string, client netip.Addr) disposition.Facts {
	here := rt.opts.Location
	if d, ok := l.Service.DirectName(host); ok {
		allowed := slices.ContainsFunc(rt.opts.Config.Direct, func(p netip.Prefix) bool { return p.Contains(client) })
		return disposition.Direct | disposition.DirectDenied.If(!allowed) | disposition.DirectElsewhere.If(d.Location != here)
	}
	a, closed, outside := l.Assess(here), false, rt.Outside(l, host, client)
	if l.HasProfileOverrides(here) || l.Structure.HasResidency() {
		if profile, ok := l.ProfileOf(host); ok {
			a, closed = l.AssessFor(profile, here), l.Snapshot.Closed(l.Snapshot.Boundary(profile, client, here))
		}
	}
	return disposition.Disabled.If(a.OutOfService() || closed && !outside) |
		disposition.Outside.If(outside) |
		disposition.Loss.If(a.Drill == drill.Loss) |
		disposition.Outage.If(a.Drill == drill.Outage)
}

// DirectOf implements gateway.Options.DirectOf.
func (rt *Router) DirectOf(host string) (gateway.Direct, bool) {
	l := rt.opts.Live()
	if l == nil {
		return gateway.Direct{}, false
	}
	d, ok := l.Service.DirectName(host)
	return gateway.Direct{Host: d.Host, Listed: d.Listed}, ok
}

// DirectNameOf implements gateway.Options.DirectNameOf. The gateway profile stands in for a profile that is no service.
func (rt *Router) DirectNameOf(host string) string {
	l := rt.opts.Live()
	if l == nil {
		return ""
	}
	profile, _ := l.ProfileOf(host)
	first, _ := l.Service.FindProfile(l.Service.Name)
	return cmp.Or(l.Service.DirectHost(profile, rt.opts.Location), l.Service.DirectHost(first, rt.opts.Location))
}

// Outside reports whether a client's address shows that this location is outside its residency boundary.
func (rt *Router) Outside(l *snapshot.Live, host string, client netip.Addr) bool {
	if !l.Structure.HasResidency() {
		return false
	}
	here := rt.opts.Location
	profile, ok := l.ProfileOf(host)
	return ok && !boundaryOf(l, profile, client, here).Allows(here) && l.Structure.Locates(client)
}

// followDNS returns the facts about the answer that DNS would now give the client, and adds the
// gateways that it leads to to r.
// Relayed requests therefore respect the share of a location that is returning gradually.
func (rt *Router) followDNS(
	l *snapshot.Live, host string, client netip.Addr, known disposition.Facts, r *gateway.Route,
) disposition.Facts {
	here := rt.opts.Location
	profile, ok := l.ProfileOf(host)
	if !ok {
		return 0 // no profile routes this host to locations
	}
	from := routing.Client{Addr: client, Bits: uint8(client.BitLen())}
	var d routing.Decision
	l.Snapshot.Decide(&routing.Query{
		Profile: profile, Family: from.Family(), Client: from, Draw: rt.opts.Random.Uint64(),
		NoExploration: true, // a relayed request is not measured
	}, &d)
	r.TTL, r.Location = time.Duration(d.TTL)*time.Second, rt.locationOf(l, profile, d.Set)
	if b := boundaryOf(l, profile, client, here); !b.Allows(r.Location) {
		r.Location, d.Reason = l.Snapshot.BestWithin(b), routing.ReasonNoMatch
	}
	nodes := rt.gatewaysAt(l, r.Location)
	switch {
	case r.Location == "" && d.Reason == routing.ReasonNoMatch:
		return disposition.AnswerNoMatch
	case r.Location == "":
		return disposition.AnswerEmpty
	case r.Location == here && (known&disposition.HandsOver == 0 || len(nodes) == 0): // no other location is up
		return 0
	}
	r.Nodes = nodes
	return disposition.AnswerElsewhere
}

// locationOf returns the location whose gateways serve the clients of an answer, or "" if the
// answer is empty. If the answer leads to no gateways, it returns this node's location.
func (rt *Router) locationOf(l *snapshot.Live, profile routing.ProfileID, answer routing.SetID) routing.LocationName {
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
func (rt *Router) gatewaysAt(l *snapshot.Live, location routing.LocationName) []string {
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
func (rt *Router) Unassigned(g *snapshot.Generation) bool {
	return rt.opts.Clustered && g.LeavesOut(rt.opts.Location)
}
