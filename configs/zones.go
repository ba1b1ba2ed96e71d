package configs

import (
	"cmp"
	"maps"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// zoneCompiler builds the served zones from the profiles, hostnames and static records.
type zoneCompiler struct {
	*compiler
	profiles *profileCompiler

	hostnames []hostname
}

// compile converts the service's zone and the host names delegated to it.
func (c *zoneCompiler) compile() {
	servers := c.nameServers()
	if c.zone == "" {
		return
	}
	c.addZone(c.zone, servers)
	c.readHostnames(servers)
	for i := range c.out.Plan.Profiles {
		if !c.profiles.origins[i].node { // the profiles of registered gateways are added last
			c.placeProfile(routing.ProfileID(i))
		}
	}
	for i, d := range c.doc.NameServers {
		name, err := dnswire.ParseHostName(d.Name)
		if id, clash := c.profiles.byName[c.profileName(string(name))]; err == nil && clash && !c.profiles.origins[id].node {
			c.r.Fail(yamldoc.Top("nameServers").Item(i).Key("name"), "%s is already the name of a profile (%s); use a different name", yamldoc.Quote(d.Name), c.profiles.origins[id].at)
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

func (c *zoneCompiler) addZone(origin dnswire.Name, servers []dnsconfig.NameServer) {
	c.out.zoneAt[origin] = len(c.out.Zones)
	c.out.Zones = append(c.out.Zones, dnsconfig.Zone{Origin: origin, NameServers: servers, Profiles: map[dnswire.Name]routing.ProfileID{}})
}

// zoneOf returns the innermost served zone that contains a name, or nil if there is none.
func (s *Service) zoneOf(name dnswire.Name) *dnsconfig.Zone {
	for ; name != "" && name != dnswire.Root; name = name.Parent() {
		if at, ok := s.zoneAt[name]; ok {
			return &s.Zones[at]
		}
	}
	return nil
}

// placeProfile adds a profile to the zone that contains its name.
func (c *zoneCompiler) placeProfile(id routing.ProfileID) {
	profile, p := c.out.Plan.Profiles[id].Name, c.profiles.origins[id].at.Key("name")
	name, err := qualify(c.zone, profile)
	if err != nil || c.profiles.byName[profile] != int(id) { // already reported
		return
	}
	text, zone := yamldoc.Quote(string(profile)), c.out.zoneOf(name)
	switch {
	case zone == nil:
		c.r.Fail(p, "%s is not in a served zone; list its zone under hostnames with dns: zone, or remove the trailing dot for a name in %s", text, c.doc.Zone)
		return
	case name == zone.Origin && c.profiles.answersCNAME(id):
		c.r.Fail(p, "profile %s answers with a CNAME, which is not allowed at the zone apex; set flatten: true", text)
	case zone.Origin == c.zone && c.profiles.origins[id].doc != nil && c.out.zoneOf(dnswire.Name(profile+".")) != nil:
		c.r.Warn(p, "%s is relative to the zone, so its DNS name is %s; add a trailing dot if it is a full name", text, hostText(name))
	}
	zone.Profiles[name] = id
}

// nameServers converts the zone's name servers; those inside the zone need
// glue.
func (c *zoneCompiler) nameServers() []dnsconfig.NameServer {
	list := yamldoc.Top("nameServers")
	var out []dnsconfig.NameServer
	taken := map[string]int{}
	for i, d := range c.doc.NameServers {
		p := list.Item(i)
		name, err := dnswire.ParseHostName(d.Name)
		if !c.r.Check(p.Key("name"), err) {
			continue
		}
		c.r.Unique(taken, string(name), i, p.Key("name"), "%s is already listed as nameServers[%d]", yamldoc.Quote(d.Name))
		if len(d.Addresses) == 0 && c.zone != "" && name.IsSubdomainOf(c.zone) {
			c.r.Fail(p.Key("addresses"), "%s is inside the zone, so the parent zone needs glue records for it; list 1 to 16 addresses", yamldoc.Quote(d.Name))
		}
		addrs := netparse.DistinctAddrs(c.r, d.Addresses, p.Key("addresses"))
		out = append(out, dnsconfig.NameServer{Name: name, Addresses: addrs})
	}
	switch len(c.doc.NameServers) {
	case 0:
		c.r.Fail(list, "must list between 1 and 13 name servers")
	case 1:
		c.r.Warn(list, "only one name server is listed; use at least two in different networks (RFC 2182)")
	}
	return out
}

// Default SOA timers in seconds. They are needed here to compare a timer that is set
// with one that is not.
const (
	soaRefresh = 3600
	soaExpire  = 1209600
)

// soa adds the document's SOA settings to all zones. They take precedence over
// a SOA record among the static ones.
func (c *zoneCompiler) soa() {
	d, p := &c.doc.SOA, yamldoc.Top("soa")
	given := dnswire.SOA{
		Refresh: c.zoneTime(d.Refresh, "1m", "30d", p.Key("refresh")),
		Retry:   c.zoneTime(d.Retry, "1m", "30d", p.Key("retry")),
		Expire:  c.zoneTime(d.Expire, "1h", "366d", p.Key("expire")),
		Minimum: c.zoneTime(d.Minimum, "1s", "1d", p.Key("minimum")),
	}
	if d.Contact != "" {
		given.Contact = yamldoc.Parsed(c.r, d.Contact, p.Key("contact"), dnswire.ParseContact)
	}
	for i := range c.out.Zones {
		soa := &c.out.Zones[i].SOA
		soa.Contact = cmp.Or(given.Contact, soa.Contact)
		soa.Refresh, soa.Retry = cmp.Or(given.Refresh, soa.Refresh), cmp.Or(given.Retry, soa.Retry)
		soa.Expire, soa.Minimum = cmp.Or(given.Expire, soa.Expire), cmp.Or(given.Minimum, soa.Minimum)
	}
	soa := c.out.Zones[0].SOA
	if refresh, expire := cmp.Or(soa.Refresh, soaRefresh), cmp.Or(soa.Expire, soaExpire); expire <= refresh && !c.r.HasErrorWithin(p) {
		c.r.Fail(p, "expire (%d seconds) must be longer than refresh (%d seconds); see RFC 1912 §2.2", expire, refresh)
	}
}

// nameServerTTL sets the TTL of the NS records in all zones.
func (c *zoneCompiler) nameServerTTL() {
	ttl := c.zoneTime(c.doc.NameServerTTL, "1m", "7d", yamldoc.Top("nameServerTTL"))
	for i := range c.out.Zones {
		c.out.Zones[i].NameServerTTL = ttl
	}
}

// zoneTime returns a timer in seconds, or 0 if it is not set. It reports an error
// unless the timer is between least and most.
func (c *zoneCompiler) zoneTime(z *yamldoc.ZoneTime, least, most string, p *yamldoc.Path) uint32 {
	if z == nil {
		return 0
	}
	low, _ := dnswire.ParseTTL(least) // both limits are constants
	high, _ := dnswire.ParseTTL(most)
	if *z < yamldoc.ZoneTime(low) || *z > yamldoc.ZoneTime(high) {
		c.r.Fail(p, "%d seconds is out of range; must be between %s and %s", *z, least, most)
	}
	return uint32(*z)
}

// nodeNames adds the names of registered gateways to the zone. If the document already
// uses such a name, it only warns, because a registration must not make the document
// invalid.
func (c *zoneCompiler) nodeNames(zone *dnsconfig.Zone) {
	if len(c.options.Gateways) == 0 {
		return
	}
	names := map[dnswire.Name]int{}
	for id := range c.out.Plan.Profiles {
		if !c.profiles.origins[id].node {
			continue
		}
		if name, err := zone.Origin.Child(string(c.out.Plan.Profiles[id].Name)); err == nil {
			names[name] = id
		}
	}
	taken, cuts := c.usedNames(zone, names)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		switch id := names[name]; {
		case taken[name] || below(cuts, name):
			c.r.Warn(c.profiles.origins[id].at,
				"a node gets no DNS name because the document already uses %s for something else", name)
		default:
			zone.Profiles[name] = routing.ProfileID(id)
		}
	}
}

// usedNames returns the names that a node's name must not use. taken holds the names
// of name servers, conflicting records and targets, and cuts holds the delegated names.
func (c *zoneCompiler) usedNames(zone *dnsconfig.Zone, nodes map[dnswire.Name]int) (taken, cuts map[dnswire.Name]bool) {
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

// hostname is an entry of hostnames with a valid name.
type hostname struct {
	name    dnswire.Name
	profile routing.ProfileName // empty if it has none
	doc     *HostnameDocument
	at      *yamldoc.Path
}

// readHostnames converts the names outside the main zone, and adds their zones.
func (c *zoneCompiler) readHostnames(servers []dnsconfig.NameServer) {
	taken := map[string]int{}
	for i := range c.doc.Hostnames {
		d, p := &c.doc.Hostnames[i], yamldoc.Top("hostnames").Item(i)
		name, err := parseHostPattern(d.Name)
		if !c.r.Check(p.Key("name"), err) ||
			!c.r.Unique(taken, string(name), i, p.Key("name"), "%s is already listed as hostnames[%d]", yamldoc.Quote(d.Name)) {
			continue
		}
		switch {
		case name.IsSubdomainOf(c.zone):
			c.r.Fail(p.Key("name"), "%s is inside the zone %s; hostnames is for names outside the zone, so use a profile or a static record instead", yamldoc.Quote(d.Name), c.doc.Zone)
			continue
		case d.StaticApex && (d.DNS != "zone" || d.Profile != ""):
			c.r.Fail(p.Key("staticApex"), "requires dns: zone, and cannot be combined with profile")
			continue
		case d.DNS != "zone":
			c.out.Aliases = append(c.out.Aliases, name)
		case name.IsWildcard():
			c.r.Fail(p.Key("name"), "the wildcard %s cannot be a zone; use dns: cname, or list %s and add a profile named %s", yamldoc.Quote(d.Name), hostText(name.Parent()), yamldoc.Quote(string(name)))
			continue
		default:
			c.checkGlue(name, servers, p)
			c.addZone(name, servers)
		}
		c.hostnames = append(c.hostnames, hostname{name: name, doc: d, at: p})
	}
}

func (c *zoneCompiler) checkGlue(origin dnswire.Name, servers []dnsconfig.NameServer, p *yamldoc.Path) {
	for _, s := range servers {
		if len(s.Addresses) == 0 && s.Name.IsSubdomainOf(origin) {
			c.r.Fail(p.Key("name"), "name server %s is inside this zone, so it needs glue records; list 1 to 16 addresses for it under nameServers", s.Name)
		}
	}
}

// hostnameProfile returns the name of the profile of a hostnames entry, which may not exist.
func (c *profileCompiler) hostnameProfile(d *HostnameDocument) routing.ProfileName {
	name, _ := parseHostPattern(d.Name)
	if _, own := c.byName[routing.ProfileName(name)]; own {
		return routing.ProfileName(name)
	}
	if d.Profile != "" || d.StaticApex {
		return c.profileName(d.Profile)
	}
	return c.gatewayName()
}

// linkHostname finds the profile of a hostnames entry. If the entry is a zone, that profile
// answers at its apex.
func (c *zoneCompiler) linkHostname(h *hostname) {
	profile, isZone := c.profiles.hostnameProfile(h.doc), h.doc.DNS == "zone"
	at, exists := c.profiles.byName[profile]
	switch {
	case h.doc.StaticApex && !exists:
	case h.doc.Profile != "" && (!exists || c.out.Derived[profile]):
		var names []string
		for i := range c.doc.Profiles {
			names = append(names, c.doc.Profiles[i].Name)
		}
		c.r.Fail(h.at.Key("profile"), "%s is not a profile of this document%s", yamldoc.Quote(h.doc.Profile), Meant(h.doc.Profile, names))
	case !exists && isZone && len(c.out.zoneOf(h.name).Profiles) > 0: // the apex needs no address
	case !exists:
		c.r.Fail(h.at, "%s points to the gateway profile, which does not exist; set profile, or add locations or a profile named %s", yamldoc.Quote(h.doc.Name), c.out.Name)
	case !isZone || string(profile) == string(h.name):
		h.profile = profile
	case c.profiles.answersCNAME(routing.ProfileID(at)):
		c.r.Fail(h.at.Key("dns"), "zone cannot be used because profile %s answers with a CNAME, which is not allowed at a zone apex; set flatten: true on the profile, or use dns: cname", profile)
	default:
		h.profile, c.out.zoneOf(h.name).Profiles[h.name] = profile, routing.ProfileID(at)
	}
}
