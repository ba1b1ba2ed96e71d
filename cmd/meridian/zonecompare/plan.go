package zonecompare

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// OptionsFor returns the options that follow from a plan. Names that Meridian generates are
// compared only if the old zone lists them too.
// That includes the profiles named nested-* that the Route 53 importer adds.
func OptionsFor(s *configs.Service, z *dnsserver.Zone) Options {
	o := Options{Names: Names{}, Profiles: map[dnswire.Name]Profile{}}
	for _, r := range z.Records {
		o.Names.Add(r.Name, r.Type)
	}
	for name, id := range z.Profiles {
		var p Profile
		p.include(s, id, map[routing.ProfileID]bool{})
		o.Profiles[name] = p
		if !s.IsGenerated(id) || string(name) != s.HostOf(s.Plan.Profiles[id].Name)+"." {
			o.Names.AddHost(name)
		}
	}
	o.Names.addParentsBesideWildcards(z.Origin)
	for _, ns := range z.NameServers {
		o.NameServers = append(o.NameServers, ns.Name)
	}
	for _, other := range s.Zones {
		if other.Origin != z.Origin && other.Origin.IsSubdomainOf(z.Origin) {
			o.Inner = append(o.Inner, other.Origin)
		}
	}
	return o
}

func (p *Profile) addSubnets(ranges []routing.AddrRange) {
	for _, r := range ranges {
		if !r.First.IsUnspecified() {
			p.Subnets = append(p.Subnets, netip.PrefixFrom(r.First, r.First.BitLen()))
		}
	}
}

// include adds the properties of a profile and of those nested in it.
func (p *Profile) include(s *configs.Service, id routing.ProfileID, seen map[routing.ProfileID]bool) {
	seen[id] = true
	profile := &s.Plan.Profiles[id]
	random := profile.Method == routing.Weighted || profile.Method == routing.MultiValue
	p.Random, p.Flattened = p.Random || random, p.Flattened || profile.Flatten
	p.ByClient = p.ByClient || !random && profile.Method != routing.Priority
	places := map[routing.LocationName]bool{}
	for _, e := range profile.Endpoints {
		if profile.Method == routing.Performance && places[e.Location] { // they share that location's clients
			p.Random = true
		}
		places[e.Location] = e.Location != ""
		p.addSubnets(e.Subnets)
		if child, ok := s.FindProfile(string(e.Target.Profile)); ok && e.Target.Kind == routing.TargetProfile && !seen[child] {
			p.include(s, child, seen)
		}
	}
}

// NameServerHosts lists the addresses of a node's DNS listeners, followed by the plan's name servers.
func NameServerHosts(adminServers, listeners []string, planned []dnsserver.NameServer) (hosts []string) {
	for _, listener := range listeners {
		addr, err := netip.ParseAddrPort(strings.TrimPrefix(listener, "dns udp "))
		switch {
		case err != nil:
		case addr.Addr().IsUnspecified():
			for _, server := range adminServers {
				hosts = append(hosts, net.JoinHostPort(adminHost(server), fmt.Sprint(addr.Port())))
			}
		default:
			hosts = append(hosts, addr.String())
		}
	}
	for _, ns := range planned {
		for _, addr := range ns.Addresses {
			hosts = append(hosts, addr.String())
		}
		if len(ns.Addresses) == 0 {
			hosts = append(hosts, string(ns.Name))
		}
	}
	return slices.Compact(hosts)
}

// adminHost returns the host in a value of --server.
func adminHost(server string) string {
	if !strings.Contains(server, "://") {
		server = "http://" + server
	}
	if u, err := url.Parse(server); err == nil && u.Scheme != "unix" {
		return u.Hostname()
	}
	return "localhost"
}
