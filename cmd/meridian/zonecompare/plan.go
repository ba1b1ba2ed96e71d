package zonecompare

import (
	"net/netip"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// OptionsFor returns the options that follow from a plan. Names that Meridian generates are
// compared only if the old zone lists them too.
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
