package snapshot

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/gateway/gatewayconfig"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// gatewayAddr is one address or host name of a gateway, with the target that determines
// its health.
type gatewayAddr struct {
	Name   string
	Addr   netip.Addr
	Host   dnswire.Name         // set instead of Addr
	Behind bool                 // as in configs.Gateway
	Target healthprobe.TargetID // empty if the gateway is not probed

	Registered bool     // as in configs.Gateway
	Balancer   bool     // the address is that of a load balancer
	Nodes      []string // the nodes behind it
}

// Address returns the IP address or the host name.
func (g *gatewayAddr) Address() string {
	if g.Host != "" {
		return strings.TrimSuffix(string(g.Host), ".")
	}
	return g.Addr.String()
}

// gatewaysOf lists the addresses of the gateways of each location, in document
// order.
func gatewaysOf(s *configs.Service) map[routing.LocationName][]gatewayAddr {
	type place struct {
		name string
		addr netip.Addr
		host string
	}
	targets := map[place]healthprobe.TargetID{}
	for i := range s.Monitors {
		if m := &s.Monitors[i]; m.Gateway != "" {
			targets[place{m.Gateway, m.Addr, m.Host}] = m.ID
		}
	}
	out := map[routing.LocationName][]gatewayAddr{}
	for i := range s.Gateways {
		gw := &s.Gateways[i]
		common := gatewayAddr{Name: gw.Name, Behind: gw.Behind, Registered: gw.Registered, Balancer: gw.Balancer, Nodes: gw.Nodes}
		for _, a := range gw.Addrs {
			one := common
			one.Addr, one.Target = a, targets[place{name: gw.Name, addr: a}]
			out[gw.Location] = append(out[gw.Location], one)
		}
		for _, host := range gw.Hosts {
			named := common
			named.Host = host
			named.Target = targets[place{name: gw.Name, host: named.Address()}]
			out[gw.Location] = append(out[gw.Location], named)
		}
	}
	return out
}

// FlattenedNames lists the host names that are replaced by their addresses in answers.
func (g *Generation) FlattenedNames() []dnswire.Name {
	return sortedNames(g.Index.ByName, g.Index.flatHosts)
}

// ResolvedNames lists the host names that are resolved continuously. These are the
// flattened names and the host names of all gateways, so that the addresses are ready
// if a later plan starts to flatten them.
func (g *Generation) ResolvedNames() []dnswire.Name {
	return sortedNames(g.Index.ByName, g.Index.hostLocation)
}

func sortedNames[A, B any](a map[dnswire.Name]A, b map[dnswire.Name]B) []dnswire.Name {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	return slices.Compact(names)
}

// Targets lists the targets to probe. If the health of a location depends on a pool,
// gateway probes also request the state of that pool.
func (g *Generation) Targets() []healthprobe.Target {
	out := make([]healthprobe.Target, 0, len(g.Service.Monitors))
	deep := len(g.Service.PoolHealth) > 0 ||
		slices.ContainsFunc(g.Service.Pools, func(p backend.Pool) bool { return p.HealthOfLocation })
	names := map[string][]string{} // by profile
	for _, host := range slices.Sorted(maps.Keys(g.Service.Hosts)) {
		name := string(g.Service.Plan.Profiles[g.Service.Hosts[host]].Name)
		names[name] = append(names[name], host)
	}
	for i := range g.Service.Monitors {
		t := g.Service.Monitors[i].Target
		if t.Peers = g.Index.subjects[i].Peers; t.Check.Protocol.UsesTLS() {
			t.Names = names[t.Peers]
		}
		_, t.EachAddress = g.Index.flattenedName(&g.Service.Monitors[i])
		t.Location, t.Node = g.Index.subjects[i].Near, g.Service.Monitors[i].Gateway
		if t.Check.Gateway && t.Check.Path == gatewayconfig.StatusPath {
			t.AnyHost = g.Index.subjects[i].Relays && t.Node == "" && t.Service == ""
			if deep {
				t.Check.Path += "?deep=1"
			}
		}
		out = append(out, t)
	}
	healthprobe.Share(out)
	return out
}

// subjectsOf lists the targets that the quorum decides on, in the order of the monitors.
// A profile's own checks of a gateway also get Subject.Relays. A profile that is down in all locations
// therefore still prefers those whose gateways respond.
func subjectsOf(service *configs.Service, near []routing.LocationName) []healthprobe.Subject {
	relays := map[routing.LocationName]bool{}
	for i := range service.Gateways {
		g := &service.Gateways[i]
		relays[g.Location] = relays[g.Location] || g.Registered
	}
	parents, usesGateways := relationsOf(service)
	out := make([]healthprobe.Subject, 0, len(service.Monitors))
	for i := range service.Monitors {
		m := &service.Monitors[i]
		s := healthprobe.Subject{
			Target: m.ID, Own: m.Location, Service: m.Gateway == "", Near: m.Location, Group: "@" + m.Gateway,
			Interval: m.Check.Interval, Initial: m.Check.Initial, Place: m.Place(),
		}
		if s.Service {
			s.Near, s.Group = near[m.Position], string(m.Profile)
		}
		root := cmp.Or(m.Profile, routing.ProfileName(service.Name))
		for parents[root] != "" {
			root = parents[root]
		}
		s.Peers, s.BesideGateways = string(root)+m.Service, usesGateways[m.Profile] && m.Refines == ""
		s.Relays = relays[m.Location] && (!s.Service || m.Refines != "")
		out = append(out, s)
	}
	return out
}

// relationsOf returns a parent of each nested profile, and the profiles that have location endpoints.
func relationsOf(service *configs.Service) (map[routing.ProfileName]routing.ProfileName, map[routing.ProfileName]bool) {
	parents, usesGateways := map[routing.ProfileName]routing.ProfileName{}, map[routing.ProfileName]bool{}
	for i := range service.Plan.Profiles {
		p := &service.Plan.Profiles[i]
		for j := range p.Endpoints {
			t := &p.Endpoints[j].Target
			if t.Kind == routing.TargetLocation {
				usesGateways[p.Name] = true
			} else if t.Kind == routing.TargetProfile && !service.Derived[p.Name] {
				parents[t.Profile] = p.Name
			}
		}
	}
	return parents, usesGateways
}
