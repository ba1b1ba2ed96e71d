package configs

import (
	"fmt"
	"maps"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// allowedSources limits zones and profiles to the networks that may query them.
func (c *zoneCompiler) allowedSources() {
	if len(c.out.Zones) == 0 {
		return
	}
	own := map[dnswire.Name]dnsconfig.Sources{c.zone: c.sources(c.doc.AllowedSources, yamldoc.Top("allowedSources"))}
	for _, h := range c.hostnames {
		p := h.at.Key("allowedSources")
		if sources := c.sources(h.doc.AllowedSources, p); h.doc.DNS == "zone" {
			own[h.name] = sources
		} else if sources != nil {
			c.r.Fail(p, "requires dns: zone; to limit a name with dns: cname, set allowedSources on its profile")
		}
	}
	profiles := c.profileSources()
	limited := profiles != nil
	for i := range c.out.Zones {
		z := &c.out.Zones[i]
		for name := z.Origin; z.Sources == nil && name != dnswire.Root; name = name.Parent() {
			z.Sources = own[name]
		}
		z.ProfileSources, limited = profiles, limited || z.Sources != nil
	}
	if limited && !c.r.Failed() {
		c.checkNameServerSources()
		c.checkRevealedAddresses()
	}
}

func (c *zoneCompiler) sources(texts []string, p *yamldoc.Path) dnsconfig.Sources {
	if texts != nil && len(texts) == 0 {
		c.r.Fail(p, "must list at least one network; remove the key to allow all addresses")
	}
	return yamldoc.ParseEach(c.r, texts, p, netparse.Network)
}

// profileSources returns the sources of all profiles. Generated names have those of the gateway
// profile, because they answer with its addresses.
func (c *zoneCompiler) profileSources() dnsconfig.ProfileSources {
	out, limited := make(dnsconfig.ProfileSources, len(c.out.Plan.Profiles)), false
	gateway, hasGateway := c.profiles.byName[c.gatewayName()]
	for id, o := range c.profiles.origins { // those of the document come first
		if o.doc != nil && o.doc.AllowedSources != nil {
			out[id], limited = c.sources(o.doc.AllowedSources, o.at.Key("allowedSources")), true
		} else if o.doc == nil && hasGateway {
			out[id] = out[gateway]
		}
	}
	if !limited {
		return nil
	}
	return out
}

// checkNameServerSources rejects a name server that the clients of a zone could not look up.
func (c *zoneCompiler) checkNameServerSources() {
	for i, server := range c.out.Zones[0].NameServers {
		home := c.out.zoneOf(server.Name)
		isWider := func(z dnsconfig.Zone) bool { return home != nil && !home.Sources.Covers(z.Sources) }
		if at := slices.IndexFunc(c.out.Zones, isWider); at >= 0 {
			c.r.Fail(yamldoc.Top("nameServers").Item(i).Key("name"), "clients of the zone %s could not look up this name, "+
				"because %s has narrower allowedSources; use a name outside that zone",
				hostText(c.out.Zones[at].Origin), hostText(home.Origin))
		}
	}
}

// checkRevealedAddresses rejects a profile that gives the addresses of a limited name to other sources.
func (c *zoneCompiler) checkRevealedAddresses() {
	aliases := map[dnswire.Name]dnswire.Name{}
	for i := range c.out.Zones {
		for _, r := range c.out.Zones[i].Records {
			if target, ok := r.Target(); ok && r.Type == dnswire.TypeCNAME {
				aliases[r.Name] = target
			}
		}
	}
	for i := range c.out.Zones {
		z := &c.out.Zones[i]
		for _, name := range slices.Sorted(maps.Keys(z.Profiles)) {
			id := z.Profiles[name]
			w := sourceWalk{c, aliases, z.Sources.Intersect(z.ProfileSources.Of(id)), map[string]bool{}}
			if o := c.profiles.origins[id]; o.doc != nil {
				if hidden := w.profile(id, false); hidden != "" {
					c.r.Fail(o.at, "%s answers with the addresses of %s, which has narrower allowedSources; "+
						"limit both to the same networks", hostText(name), hidden)
				}
			}
		}
	}
}

// sourceWalk follows the nested profiles and flattened names from which a profile gets its answers.
// Its methods return the first one that refuses some of the sources, or "".
type sourceWalk struct {
	*zoneCompiler
	aliases map[dnswire.Name]dnswire.Name // static CNAME records
	allowed dnsconfig.Sources
	visited map[string]bool
}

func (w *sourceWalk) profile(id routing.ProfileID, flatten bool) (hidden string) {
	p := &w.out.Plan.Profiles[id]
	if !w.out.Zones[0].ProfileSources.Of(id).Covers(w.allowed) {
		return w.out.HostOf(p.Name)
	}
	flatten = flatten || p.Flatten
	key := fmt.Sprint(id, flatten)
	if w.visited[key] {
		return ""
	}
	w.visited[key] = true
	for i := 0; i < len(p.Endpoints) && hidden == ""; i++ {
		t := &p.Endpoints[i].Target
		if child, known := w.profiles.byName[t.Profile]; known && t.Kind == routing.TargetProfile {
			hidden = w.profile(routing.ProfileID(child), flatten)
		} else if flatten && t.Kind == routing.TargetName {
			hidden = w.name(dnswire.Name(t.Name))
		}
	}
	return hidden
}

func (w *sourceWalk) name(name dnswire.Name) (hidden string) {
	z := w.out.zoneOf(name)
	if z == nil {
		return w.hostname(name)
	}
	if w.visited[string(name)] {
		return ""
	}
	if w.visited[string(name)] = true; !z.Sources.Covers(w.allowed) {
		return hostText(name)
	}
	for owner, above := name, name; above != dnswire.Root; owner = "*." + above {
		if id, found := z.Profiles[owner]; found {
			return w.profile(id, true)
		}
		if target, found := w.aliases[owner]; found {
			return w.name(target)
		}
		if owner == name && hasStaticAddress(z, name) {
			break
		}
		above = above.Parent()
	}
	return ""
}

// hostname follows a name with dns: cname to its profile.
func (w *sourceWalk) hostname(name dnswire.Name) (hidden string) {
	for _, h := range w.hostnames {
		if id, known := w.profiles.byName[h.profile]; known && h.name == name {
			return w.profile(routing.ProfileID(id), true)
		}
	}
	return ""
}

// hasStaticAddress reports whether a name has a static address, so that no wildcard applies to it.
func hasStaticAddress(z *dnsconfig.Zone, name dnswire.Name) bool {
	return slices.ContainsFunc(z.Records, func(r dnswire.Record) bool {
		return r.Name == name && (r.Type == dnswire.TypeA || r.Type == dnswire.TypeAAAA)
	})
}

// WidenedSources describes the zones and profiles for which next answers sources that s refuses.
func (s *Service) WidenedSources(next *Service) (out []string) {
	note := func(kind string, name dnswire.Name, before, after dnsconfig.Sources) {
		if !before.Covers(after) {
			out = append(out, fmt.Sprintf("%s %s would answer DNS queries from outside its allowedSources", kind, hostText(name)))
		}
	}
	for _, z := range slices.Concat(s.Zones, next.Zones) {
		if before, after := s.zoneOf(z.Origin), next.zoneOf(z.Origin); before != nil && after != nil {
			note("zone", z.Origin, before.Sources, after.Sources)
		}
	}
	for _, z := range s.Zones {
		for name, id := range z.Profiles {
			before := z.ProfileSources.Of(id)
			if before == nil || s.Derived[s.Plan.Profiles[id].Name] {
				continue
			}
			if after := next.zoneOf(name); after != nil {
				if id, exists := after.Profiles[name]; exists {
					note("profile", name, before.Intersect(z.Sources), after.Sources.Intersect(after.ProfileSources.Of(id)))
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
