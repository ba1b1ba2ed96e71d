package configs

import (
	"slices"
	"strings"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// DirectName describes a name that reaches one service in one location.
type DirectName struct {
	Service  routing.ProfileID
	Location routing.LocationName
	Host     string // the host name that the service's clients use
	Listed   bool   // an API lists the direct name among its hosts
}

// directIndex holds the direct names of all services.
type directIndex struct {
	dnsconfig.DirectNames
	suffix string // the text after the first label
	stems  map[routing.ProfileID]string
	hosts  map[routing.ProfileID]string
	listed map[string]bool // the hosts of all APIs
}

// DirectName returns the meaning of a lower-case host name, if it is a direct name.
func (s *Service) DirectName(host string) (DirectName, bool) {
	x := &s.direct
	label, below := strings.CutSuffix(host, x.suffix)
	if !below || x.suffix == "" {
		return DirectName{}, false
	}
	service, location, ok := x.Find(label)
	if !ok {
		return DirectName{}, false
	}
	isFirst := x.stems[service] == s.Name // its names are those of generated profiles
	if !isFirst && s.hostIndex.existing[host] {
		return DirectName{}, false // the document uses the name for something else
	}
	listed := x.listed[host] || isFirst && x.listed["*"+x.suffix]
	return DirectName{service, routing.LocationName(location), x.hosts[service], listed}, true
}

// DirectHost returns the direct name of a service in a location, or "" if there is none.
func (s *Service) DirectHost(service routing.ProfileID, location routing.LocationName) string {
	host := s.direct.stems[service] + "-" + string(location) + dnsconfig.DirectSuffix + s.direct.suffix
	if _, ok := s.DirectName(host); !ok {
		return ""
	}
	return host
}

// directNames gives the services behind gateways their direct names.
func (c *hostCompiler) directNames() {
	first, exists := c.profiles.byName[c.gatewayName()]
	parent, err := c.zone.Child("direct")
	if !exists || err != nil || c.out.zoneOf(parent) == nil {
		return
	}
	x := directIndex{
		Parent: parent, Services: map[string]routing.ProfileID{}, Locations: map[string]routing.ProfileID{},
		suffix: "." + hostText(parent), stems: map[routing.ProfileID]string{}, listed: map[string]bool{},
	}
	longest := 0
	for i := range c.out.Regions {
		location := c.out.Regions[i].Name
		if id, ok := c.profiles.byName[c.locationName(location, "direct")]; ok && c.isDerived(routing.ProfileID(id)) {
			x.Locations[string(location)], longest = routing.ProfileID(id), max(longest, len(location))
		}
	}
	if len(x.Locations) == 0 {
		return
	}
	room := min(dnswire.MaxLabelOctets, dnswire.MaxNameOctets-parent.WireLen()-1) - longest - len("-"+dnsconfig.DirectSuffix)
	x.Services[c.out.Name], x.stems[routing.ProfileID(first)] = routing.ProfileID(first), c.out.Name
	for _, id := range c.out.Services {
		stem := directStem(string(c.out.Plan.Profiles[id].Name), room)
		if _, taken := x.Services[stem]; !taken && stem != "" && c.profiles.reachesGateways(id) {
			x.Services[stem], x.stems[id] = id, stem
		}
	}
	c.chooseUsualHosts(&x)
	c.out.direct, c.out.zoneOf(parent).Direct = x, x.DirectNames
}

// directStem returns the beginning of a service's direct names, or "" if room is too small. A name that is too
// long or not a single label gets a hash, so that its stem does not depend on the names of other services.
func directStem(service string, room int) string {
	const hashLength = 8
	label := PoolName(service)
	switch {
	case label == service && len(label) <= room:
		return label
	case room < hashLength+2:
		return ""
	}
	return strings.TrimRight(label[:min(len(label), room-hashLength-1)], "-") + "-" + shortHash(service)[:hashLength]
}

// chooseUsualHosts finds the host name that stands for each service. That is the first one that an API serves.
func (c *hostCompiler) chooseUsualHosts(x *directIndex) {
	candidates, servesAll := c.hostsByService(), false
	for i := range c.out.APIs {
		servesAll = servesAll || len(c.out.APIs[i].Hosts) == 0
		for _, host := range c.out.APIs[i].Hosts {
			x.listed[host] = true
		}
	}
	x.hosts = make(map[routing.ProfileID]string, len(x.stems))
	for id, stem := range x.stems {
		isServed := func(host string) bool {
			for parent := range parentsOf(host) {
				if x.listed["*."+parent] {
					return true
				}
			}
			return x.listed[host] || servesAll && stem == c.out.Name
		}
		x.hosts[id] = c.out.HostOf(c.out.Plan.Profiles[id].Name)
		if hosts := candidates[id]; len(hosts) > 0 {
			x.hosts[id] = hosts[max(0, slices.IndexFunc(hosts, isServed))]
		}
	}
}

// hostsByService lists the hostnames of each service, then its own name, and then the hosts of its APIs.
// Wildcards come last, and are replaced by a name that they match.
func (c *hostCompiler) hostsByService() map[routing.ProfileID][]string {
	var all []string
	for _, h := range c.zones.hostnames {
		all = append(all, hostText(h.name))
	}
	for _, id := range c.out.Services {
		all = append(all, c.out.HostOf(c.out.Plan.Profiles[id].Name))
	}
	for i := range c.out.APIs {
		all = append(all, c.out.APIs[i].Hosts...)
	}
	out := map[routing.ProfileID][]string{}
	for _, wildcards := range []bool{false, true} {
		for _, pattern := range all {
			if strings.HasPrefix(pattern, "*") == wildcards {
				host := exampleHost(pattern)
				id, _ := c.out.ProfileOf(host)
				out[id] = append(out[id], host)
			}
		}
	}
	return out
}

// exampleHost returns a host name that matches a name or wildcard.
func exampleHost(pattern string) string { return strings.Replace(pattern, "*", "health-check", 1) }
