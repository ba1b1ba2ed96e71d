package relay

import (
	"net/netip"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Alternatives lists the healthy gateways that have a usable backend for a request, in the
// order in which DNS would fail over to their locations. If the request cannot be served here,
// those that are down follow. Locations that are disabled or in a drill are left out.
func (rt *Router) Alternatives(
	host string, client netip.Addr, why disposition.Reason, canServe record.CanServe,
) (out []gateway.Peer) {
	l := rt.opts.Live()
	if l == nil || !rt.opts.Clustered || l.IsDirect(host) {
		return nil
	}
	profile, match := l.Service.ProfileOf(host)
	if match == configs.HostUnmatched || match == configs.HostFallback && !why.Late() && othersConfine(l, profile) {
		return nil
	}
	if _, single := l.SingleActiveProfile(host); single {
		return rt.siblings(l, profile, why, canServe)
	}
	b := boundaryOf(l, profile, client, rt.opts.Location)
	from, ok := rt.origin(l, why, b)
	if !ok {
		return nil
	}
	for _, id := range rt.failoverLocations(l, profile, client, why, from) {
		if at := l.Service.Plan.Locations[id].Name; b.Allows(at) {
			out = append(out, rt.servingPeers(l, profile, at, canServe)...)
		}
	}
	out = rt.steer(l, profile, client, why, out)
	if !why.UsesLastResorts() {
		return out
	}
	for _, id := range l.Snapshot.LastResorts(profile, client, from) {
		if at := l.Service.Plan.Locations[id].Name; b.Allows(at) {
			out = append(out, rt.lastResortPeers(l, profile, at, canServe, out)...)
		}
	}
	return out
}

// siblings is Alternatives for a profile of which only one location is active. No request leaves that
// location, and the route of any other names its gateways.
func (rt *Router) siblings(
	l *snapshot.Live, profile routing.ProfileID, why disposition.Reason, canServe record.CanServe,
) []gateway.Peer {
	if why.FollowsActive() {
		return nil
	}
	return rt.servingPeers(l, profile, rt.opts.Location, canServe)
}

// origin returns the location whose limits apply to a relay. ok is false if there can be no relay.
func (rt *Router) origin(l *snapshot.Live, why disposition.Reason, b *routing.Boundary) (_ routing.LocationID, ok bool) {
	here, assigned := l.Structure.LocationID(rt.opts.Location)
	if why.Late() && (b == nil || !assigned) { // late requests follow DNS out of a strict mapping
		return routing.NoLocation, true
	}
	return here, assigned
}

// lastResortPeers lists the other gateways of a location that can serve a request, whatever their
// health status is, apart from those in except. The only evidence that they work is gossip, so they
// must have a report.
func (rt *Router) lastResortPeers(
	l *snapshot.Live, profile routing.ProfileID, location routing.LocationName, canServe record.CanServe, except []gateway.Peer,
) (out []gateway.Peer) {
	if !l.AssessFor(profile, location).TakesRelays() {
		return nil
	}
	for _, node := range rt.gatewaysAt(l, location) {
		peer := gateway.Peer{Node: node, Location: location}
		id, known := rt.NodeID(node)
		if !known || !rt.opts.Peers.Reaches(id) || slices.Contains(except, peer) {
			continue
		}
		unusable, reported := rt.peerBackends()[id]
		if reported && canServe(string(location), unusable) && !l.BarsLastResort(profile, location, node) {
			out = append(out, peer)
		}
	}
	return out
}

// failoverLocations lists the locations that a request may be relayed to, best first.
func (rt *Router) failoverLocations(
	l *snapshot.Live, profile routing.ProfileID, client netip.Addr, why disposition.Reason, here routing.LocationID,
) []routing.LocationID {
	all := l.Snapshot.Alternatives(profile, client, here)
	i := slices.Index(all, here)
	switch {
	case i < 0, why.Late():
		return all
	case why.FromBackends():
		return append(slices.Delete(all, i, i+1), here)
	case why.FromHealth() && l.Assess(rt.opts.Location).Health == routing.Down: // the profile ignores the health status
		return nil
	}
	return slices.Insert(slices.Delete(all, i, i+1), 0, here)
}

// othersConfine reports whether a profile other than the assumed one is strict or has
// residency. An unknown host could be an alias of that profile.
func othersConfine(l *snapshot.Live, assumed routing.ProfileID) bool {
	profiles := l.Structure.Plan().Profiles
	for i := range profiles {
		if profiles[i].ConfinesByGeography() && routing.ProfileID(i) != assumed {
			return true
		}
	}
	return false
}

// servingPeers lists the other gateways of a location that are healthy and pass canServe.
// They are all nodes of the cluster, so nothing is relayed to a location that has only listed servers.
func (rt *Router) servingPeers(l *snapshot.Live, profile routing.ProfileID, location routing.LocationName, canServe record.CanServe) (out []gateway.Peer) {
	if !l.AssessFor(profile, location).TakesRelays() {
		return nil
	}
	unusable := rt.peerBackends()
	for _, node := range rt.gatewaysAt(l, location) {
		if id, _ := rt.NodeID(node); !rt.PeerDown(node) && canServe(string(location), unusable[id]) {
			out = append(out, gateway.Peer{Node: node, Location: location})
		}
	}
	return out
}

// PeerDown reports whether another gateway is down according to gossip or its health status.
func (rt *Router) PeerDown(node string) bool {
	id, known := rt.NodeID(node)
	return !known || !rt.opts.Peers.Reaches(id) || rt.gatewayDown(node)
}

// gatewayDown reports whether all addresses of a node's gateway have the health status down.
func (rt *Router) gatewayDown(node string) bool {
	down := rt.downGateways.Load()
	return down != nil && (*down)[node]
}

// downGateways returns the names of the nodes for which gatewayDown is true.
func downGateways(l *snapshot.Live) map[string]bool {
	down := map[string]bool{}
	var up []string
	for location, addresses := range l.Index.Gateways {
		id, known := l.Structure.LocationID(location)
		if !known {
			continue
		}
		for i, g := range l.Snapshot.LocationState(id).Gateways {
			nodes := addresses[i].Nodes
			if !addresses[i].Balancer {
				nodes = []string{g.Node}
			}
			for _, node := range nodes {
				if g.Health == routing.Down {
					down[node] = true
				} else if !g.Behind {
					up = append(up, node)
				}
			}
		}
	}
	for _, node := range up {
		delete(down, node)
	}
	return down
}

// peerBackendsTTL is how long the decoded reports of other gateways are cached.
const peerBackendsTTL = 100 * time.Millisecond

// reportedBackends is a cached result of peerBackends.
type reportedBackends struct {
	at       time.Time
	unusable map[cluster.NodeID]map[string]bool
}

// peerBackends returns the backends that each gateway reports as unusable.
func (rt *Router) peerBackends() map[cluster.NodeID]map[string]bool {
	if r := rt.reported.Load(); r != nil && time.Since(r.at) < peerBackendsTTL {
		return r.unusable
	}
	r := &reportedBackends{time.Now(), map[cluster.NodeID]map[string]bool{}}
	l := rt.opts.Live()
	for id, report := range rt.opts.Peers.Reports() {
		r.unusable[id] = report.UnusableSet(l.Version.Hash, l.Index.Backends)
	}
	rt.reported.Store(r)
	return r.unusable
}

// CutOff reports whether other locations have gateways, but none of them is in contact.
func (rt *Router) CutOff(l *snapshot.Live) bool {
	elsewhere := func(g configs.Gateway) bool { return g.Registered && g.Location != rt.opts.Location }
	if !slices.ContainsFunc(l.Service.Gateways, elsewhere) {
		return false
	}
	reports := rt.opts.Peers.Reports()
	return !slices.ContainsFunc(rt.opts.Peers.Reachable(), func(r members.Registration) bool {
		return r.Place != rt.opts.Location && r.Has(intent.RoleGateway) && reports[r.ID].InContact(time.Now())
	})
}
