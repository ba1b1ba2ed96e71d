package configs

import (
	"cmp"
	"maps"
	"slices"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// zones converts the service's zone and the host names delegated to it.
func (c *compiler) zones() {
	servers := c.nameServers()
	if c.zone == "" {
		return
	}
	c.addZone(c.zone, servers)
	c.readHostnames(servers)
	for i := range c.out.Plan.Profiles {
		if !c.origins[i].node { // the profiles of registered gateways are added last
			c.placeProfile(routing.ProfileID(i))
		}
	}
	for i, d := range c.doc.NameServers {
		name, err := dnswire.ParseHostName(d.Name)
		if id, clash := c.byName[c.profileName(string(name))]; err == nil && clash && !c.origins[id].node {
			c.r.fail(top("nameServers").item(i).key("name"), "%s is already the name of a profile (%s); use a different name", quote(d.Name), c.origins[id].at)
		}
	}
	for i := range c.hostnames {
		c.linkHostname(&c.hostnames[i])
	}
	c.records()
	for i := range c.out.Zones {
		c.warnShadowedWildcards(&c.out.Zones[i])
	}
	c.soa()
	c.nodeNames(&c.out.Zones[0])
}

func (c *compiler) addZone(origin dnswire.Name, servers []dnsconfig.NameServer) {
	c.zoneAt[origin] = len(c.out.Zones)
	c.out.Zones = append(c.out.Zones, dnsconfig.Zone{Origin: origin, NameServers: servers, Profiles: map[dnswire.Name]routing.ProfileID{}})
}

// zoneOf returns the innermost served zone that contains a name, or nil if there is none.
func (c *compiler) zoneOf(name dnswire.Name) *dnsconfig.Zone {
	for ; name != "" && name != dnswire.Root; name = name.Parent() {
		if at, ok := c.zoneAt[name]; ok {
			return &c.out.Zones[at]
		}
	}
	return nil
}

// placeProfile adds a profile to the zone that contains its name.
func (c *compiler) placeProfile(id routing.ProfileID) {
	profile, p := c.out.Plan.Profiles[id].Name, c.origins[id].at.key("name")
	name, err := qualify(c.zone, profile)
	if err != nil || c.byName[profile] != int(id) { // already reported
		return
	}
	text, zone := quote(string(profile)), c.zoneOf(name)
	switch {
	case zone == nil:
		c.r.fail(p, "%s is not in a served zone; list its zone under hostnames with dns: zone, or remove the trailing dot for a name in %s", text, c.doc.Zone)
		return
	case name == zone.Origin && c.answersCNAME(id):
		c.r.fail(p, "profile %s answers with a CNAME, which is not allowed at the zone apex; set flatten: true", text)
	case zone.Origin == c.zone && c.origins[id].doc != nil && c.zoneOf(dnswire.Name(profile+".")) != nil:
		c.r.warn(p, "%s is relative to the zone, so its DNS name is %s; add a trailing dot if it is a full name", text, hostText(name))
	}
	zone.Profiles[name] = id
}

// nameServers converts the zone's name servers; those inside the zone need
// glue.
func (c *compiler) nameServers() []dnsconfig.NameServer {
	list := top("nameServers")
	var out []dnsconfig.NameServer
	taken := map[string]int{}
	for i, d := range c.doc.NameServers {
		p := list.item(i)
		name, err := dnswire.ParseHostName(d.Name)
		if !c.r.check(p.key("name"), err) {
			continue
		}
		c.r.unique(taken, string(name), i, p.key("name"), "%s is already listed as nameServers[%d]", quote(d.Name))
		if len(d.Addresses) == 0 && c.zone != "" && name.IsSubdomainOf(c.zone) {
			c.r.fail(p.key("addresses"), "%s is inside the zone, so the parent zone needs glue records for it; list 1 to 16 addresses", quote(d.Name))
		}
		out = append(out, dnsconfig.NameServer{Name: name, Addresses: distinctAddrs(c.r, d.Addresses, p.key("addresses"))})
	}
	switch len(c.doc.NameServers) {
	case 0:
		c.r.fail(list, "must list between 1 and 13 name servers")
	case 1:
		c.r.warn(list, "only one name server is listed; use at least two in different networks (RFC 2182)")
	}
	return out
}

// checkTargetLoops reports targets that are names of profiles. They could
// form a loop, so the user should nest the profile instead.
func (c *compiler) checkTargetLoops() {
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		for j := range profile.Endpoints {
			target := &profile.Endpoints[j].Target
			if target.Kind != routing.TargetName {
				continue
			}
			if name, own := c.profileAnswering(dnswire.Name(target.Name)); own {
				c.r.fail(c.origins[i].at.key("endpoints").item(j).key("target"), "%s is a profile in this zone; nest it with \"profile: %s\" instead of using target",
					quote(target.Name), name)
			}
		}
	}
}

// Default SOA timers in seconds. They are needed here to compare a timer that is set
// with one that is not.
const (
	soaRefresh = 3600
	soaExpire  = 1209600
)

// soa adds the document's SOA settings to all zones. They take precedence over
// a SOA record among the static ones.
func (c *compiler) soa() {
	d, p := &c.doc.SOA, top("soa")
	given := dnswire.SOA{
		Refresh: c.zoneTime(d.Refresh, "1m", "30d", p.key("refresh")),
		Retry:   c.zoneTime(d.Retry, "1m", "30d", p.key("retry")),
		Expire:  c.zoneTime(d.Expire, "1h", "366d", p.key("expire")),
		Minimum: c.zoneTime(d.Minimum, "1s", "1d", p.key("minimum")),
	}
	if d.Contact != "" {
		given.Contact = parsed(c.r, d.Contact, p.key("contact"), dnswire.ParseContact)
	}
	for i := range c.out.Zones {
		soa := &c.out.Zones[i].SOA
		soa.Contact = cmp.Or(given.Contact, soa.Contact)
		soa.Refresh, soa.Retry = cmp.Or(given.Refresh, soa.Refresh), cmp.Or(given.Retry, soa.Retry)
		soa.Expire, soa.Minimum = cmp.Or(given.Expire, soa.Expire), cmp.Or(given.Minimum, soa.Minimum)
	}
	soa := c.out.Zones[0].SOA
	if refresh, expire := cmp.Or(soa.Refresh, soaRefresh), cmp.Or(soa.Expire, soaExpire); expire <= refresh && !c.r.hasErrorWithin(p) {
		c.r.fail(p, "expire (%d seconds) must be longer than refresh (%d seconds); see RFC 1912 §2.2", expire, refresh)
	}
}

// nameServerTTL sets the TTL of the NS records in all zones.
func (c *compiler) nameServerTTL() {
	ttl := c.zoneTime(c.doc.NameServerTTL, "1m", "7d", top("nameServerTTL"))
	for i := range c.out.Zones {
		c.out.Zones[i].NameServerTTL = ttl
	}
}

// zoneTime returns a timer in seconds, or 0 if it is not set. It reports an error
// unless the timer is between least and most.
func (c *compiler) zoneTime(z *ZoneTime, least, most string, p *path) uint32 {
	if z == nil {
		return 0
	}
	var low, high ZoneTime
	if !low.set(least) || !high.set(most) || *z < low || *z > high {
		c.r.fail(p, "%d seconds is out of range; must be between %s and %s", *z, least, most)
	}
	return uint32(*z)
}

// nodeNames adds the names of registered gateways to the zone. If the document already
// uses such a name, it only warns, because a registration must not make the document
// invalid.
func (c *compiler) nodeNames(zone *dnsconfig.Zone) {
	if len(c.options.Gateways) == 0 {
		return
	}
	names := map[dnswire.Name]int{}
	for id := range c.out.Plan.Profiles {
		if !c.origins[id].node {
			continue
		}
		if name, err := zone.Origin.Child(string(c.out.Plan.Profiles[id].Name)); err == nil {
			names[name] = id
		}
	}
	taken, cuts := c.otherNames(zone, names)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		switch id := names[name]; {
		case taken[name] || below(cuts, name):
			c.r.warn(c.origins[id].at, "a node gets no DNS name because the document already uses %s for something else", name)
		default:
			zone.Profiles[name] = routing.ProfileID(id)
		}
	}
}

// otherNames returns the names that a node's name must not use. taken holds the names
// of name servers, conflicting records and targets, and cuts holds the delegated names.
func (c *compiler) otherNames(zone *dnsconfig.Zone, nodes map[dnswire.Name]int) (taken, cuts map[dnswire.Name]bool) {
	taken, cuts = map[dnswire.Name]bool{}, map[dnswire.Name]bool{}
	for _, s := range zone.NameServers {
		taken[s.Name] = true
	}
	for i := range zone.Records {
		r := &zone.Records[i]
		if _, wanted := nodes[r.Name]; wanted && isProfileType(dnswire.TypeName(r.Type)) {
			taken[r.Name] = true
		}
		if r.Type == dnswire.TypeNS {
			cuts[r.Name] = true
		}
	}
	for i := range c.out.Plan.Profiles {
		for j := range c.out.Plan.Profiles[i].Endpoints {
			if t := &c.out.Plan.Profiles[i].Endpoints[j].Target; t.Kind == routing.TargetName {
				taken[dnswire.Name(t.Name)] = true
			}
		}
	}
	for i := range c.out.Gateways {
		for _, host := range c.out.Gateways[i].Hosts {
			taken[host] = true
		}
	}
	return taken, cuts
}

// below reports whether a name is below one of cuts.
func below(cuts map[dnswire.Name]bool, name dnswire.Name) bool {
	for above := name.Parent(); above != name; name, above = above, above.Parent() {
		if cuts[above] {
			return true
		}
	}
	return false
}
