package configs

import (
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// hostname is an entry of hostnames with a valid name.
type hostname struct {
	name    dnswire.Name
	profile routing.ProfileName // empty if it has none
	doc     *HostnameDocument
	at      *path
}

// readHostnames converts the names outside the main zone, and adds their zones.
func (c *compiler) readHostnames(servers []dnsconfig.NameServer) {
	taken := map[string]int{}
	for i := range c.doc.Hostnames {
		d, p := &c.doc.Hostnames[i], top("hostnames").item(i)
		name, err := parseHostPattern(d.Name)
		if !c.r.check(p.key("name"), err) ||
			!c.r.unique(taken, string(name), i, p.key("name"), "%s is already listed as hostnames[%d]", quote(d.Name)) {
			continue
		}
		switch {
		case name.IsSubdomainOf(c.zone):
			c.r.fail(p.key("name"), "%s is inside the zone %s; hostnames is for names outside the zone, so use a profile or a static record instead", quote(d.Name), c.doc.Zone)
			continue
		case d.StaticApex && (d.DNS != "zone" || d.Profile != ""):
			c.r.fail(p.key("staticApex"), "requires dns: zone, and cannot be combined with profile")
			continue
		case d.DNS != "zone":
			c.out.Aliases = append(c.out.Aliases, name)
		case name.IsWildcard():
			c.r.fail(p.key("name"), "the wildcard %s cannot be a zone; use dns: cname, or list %s and add a profile named %s", quote(d.Name), hostText(name.Parent()), quote(string(name)))
			continue
		default:
			c.checkGlue(name, servers, p)
			c.addZone(name, servers)
		}
		c.hostnames = append(c.hostnames, hostname{name: name, doc: d, at: p})
	}
}

func (c *compiler) checkGlue(origin dnswire.Name, servers []dnsconfig.NameServer, p *path) {
	for _, s := range servers {
		if len(s.Addresses) == 0 && s.Name.IsSubdomainOf(origin) {
			c.r.fail(p.key("name"), "name server %s is inside this zone, so it needs glue records; list 1 to 16 addresses for it under nameServers", s.Name)
		}
	}
}

// hostnameProfile returns the name of the profile of a hostnames entry, which may not exist.
func (c *compiler) hostnameProfile(d *HostnameDocument) routing.ProfileName {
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
func (c *compiler) linkHostname(h *hostname) {
	profile, isZone := c.hostnameProfile(h.doc), h.doc.DNS == "zone"
	at, exists := c.byName[profile]
	switch {
	case h.doc.StaticApex && !exists:
	case h.doc.Profile != "" && (!exists || c.out.Derived[profile]):
		var names []string
		for i := range c.doc.Profiles {
			names = append(names, c.doc.Profiles[i].Name)
		}
		c.r.fail(h.at.key("profile"), "%s is not a profile of this document%s", quote(h.doc.Profile), Meant(h.doc.Profile, names))
	case !exists && isZone && len(c.zoneOf(h.name).Profiles) > 0: // the apex needs no address
	case !exists:
		c.r.fail(h.at, "%s points to the gateway profile, which does not exist; set profile, or add locations or a profile named %s", quote(h.doc.Name), c.out.Name)
	case !isZone || string(profile) == string(h.name):
		h.profile = profile
	case c.answersCNAME(routing.ProfileID(at)):
		c.r.fail(h.at.key("dns"), "zone cannot be used because profile %s answers with a CNAME, which is not allowed at a zone apex; set flatten: true on the profile, or use dns: cname", profile)
	default:
		h.profile, c.zoneOf(h.name).Profiles[h.name] = profile, routing.ProfileID(at)
	}
}
