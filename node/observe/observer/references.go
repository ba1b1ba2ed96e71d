package observer

import (
	"net/netip"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/members"
	"meridian/routing"
)

// outsideReferences returns the references that are not part of the cluster. A name server,
// gateway or node is lost together with its region, so its silence says nothing about this
// node's network, and in an outage drill it would respond although it should not.
func outsideReferences(references []netip.AddrPort, s *configs.Service, nodes []members.Registration) (out []string) {
	if len(references) == 0 {
		return nil
	}
	inside := clusterAddresses(s, nodes)
	for _, r := range references {
		if !slices.Contains(inside, r.Addr()) {
			out = append(out, r.String())
		}
	}
	return out
}

func clusterAddresses(s *configs.Service, nodes []members.Registration) (out []netip.Addr) {
	for i := range s.Zones {
		for _, server := range s.Zones[i].NameServers {
			out = append(out, server.Addresses...)
		}
	}
	for i := range s.Gateways {
		out = append(out, s.Gateways[i].Addrs...)
	}
	for i := range nodes {
		for _, text := range []string{nodes[i].Gossip, nodes[i].LoadBalancer} {
			if a, err := netip.ParseAddrPort(text); err == nil {
				out = append(out, a.Addr())
			}
		}
	}
	return out
}

// nameServersOutside returns the addresses of the name servers that are known to be in other locations.
func nameServersOutside(here routing.LocationName, s *configs.Service, nodes []members.Registration) (out []string) {
	const dnsPort = 53
	for _, server := range s.Zones[0].NameServers {
		for _, a := range server.Addresses {
			var inside, outside bool
			for i := range nodes {
				if n := &nodes[i]; n.Has(intent.RoleDNS) && n.HasAddress(a) {
					inside, outside = inside || n.Place == here, outside || n.Place != here
				}
			}
			if outside && !inside {
				out = append(out, netip.AddrPortFrom(a, dnsPort).String())
			}
		}
	}
	return out
}

// referenceInterval is how often the references are tried while all targets respond.
const referenceInterval = 10 * time.Second

// checkReferences lets the cluster know beforehand if this node could not withdraw a lost location.
func (ob *Observer) checkReferences() {
	if ob.hasPeers() {
		ob.prober.CheckReferences(ob.opts.Group.Context())
	}
}

// hasPeers reports whether another location has a node that probes, even if it is stopped at the moment.
func (ob *Observer) hasPeers() bool {
	return slices.ContainsFunc(ob.opts.Registry.Known(), func(n members.Registration) bool {
		return n.Place != ob.opts.Location && n.Has(intent.RoleProbe)
	})
}
