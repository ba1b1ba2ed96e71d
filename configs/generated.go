package configs

import (
	"fmt"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// generatedProfiles adds the profiles that are derived from the locations: the gateway
// profile, the regional, direct and internal names, and a name for each gateway.
func (c *profileCompiler) generatedProfiles() {
	name := c.gatewayName()
	if len(c.doc.Locations) == len(c.locations.unnamed) {
		return
	}
	if _, given := c.byName[name]; !given {
		c.out.DefaultGatewayProfile = true
		profile := routing.Profile{Name: name, Method: routing.Performance, Endpoints: c.locations.endpoints()}
		c.inherit(&profile, &ProfileDocument{})
		c.addProfile(profile, origin{at: yamldoc.Top("locations")})
	}
	c.chooseHostAnswers()
	ttl := c.out.Plan.Profiles[c.byName[name]].TTL
	gateways := map[routing.LocationName][]int{}
	for i := range c.out.Gateways {
		at := c.out.Gateways[i].Location
		gateways[at] = append(gateways[at], i)
	}
	for i := range c.doc.Locations {
		p := yamldoc.Top("locations").Item(i)
		if c.locations.hasInvalidName(p) || c.locations.unnamed[c.doc.Locations[i].id()] {
			continue
		}
		id := c.doc.Locations[i].id()
		own := func(word string, serve routing.Serve) {
			name := c.locationName(id, word)
			endpoints := []routing.Endpoint{locationEndpoint(id, serve)}
			endpoints[0].Target.ByHost = c.locations.hosts[id] == onlyHosts && !c.addressed[name]
			if word == "regional" {
				endpoints = c.withFallback(endpoints[0])
			}
			if c.fitsInZone(name, p.Key("name")) {
				c.addGenerated(c.fallbackProfile(id, name, ttl, endpoints), p.Key("name"))
			}
		}
		own("regional", routing.ServeAlways)
		own("direct", routing.ServePinned)
		if c.locations.internal(id) {
			own("internal", routing.ServeProbed)
		}
		c.nodeProfiles(gateways[id], ttl)
	}
}

// Unused reports whether a profile was generated only for locations that need no gateways. Such
// a profile is not expected to have an answer.
func (s *Service) Unused(id routing.ProfileID) bool {
	p := &s.Plan.Profiles[id]
	generated := s.Derived[p.Name] || s.DefaultGatewayProfile && string(p.Name) == s.Name
	return generated && len(s.TargetsOnly) > 0 && !slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool {
		return e.Target.Kind != routing.TargetProfile && !slices.Contains(s.TargetsOnly, e.Target.Location)
	})
}

// nodeProfiles adds a profile for each of a location's gateways.
func (c *profileCompiler) nodeProfiles(gateways []int, ttl uint32) {
	for _, i := range gateways {
		g, at := &c.out.Gateways[i], c.locations.gatewayPaths[i]
		if at != nil && c.r.HasError(at.Key("name")) {
			continue
		}
		own := routing.Endpoint{
			Name:     routing.EndpointName(g.Name),
			Target:   routing.Target{Kind: routing.TargetGateway, Location: g.Location, Node: g.Name, ByHost: len(g.Hosts) > 0 && c.locations.hosts[g.Location] == onlyHosts},
			Location: g.Location,
		}
		name := routing.ProfileName(g.Name + ".node")
		profile := c.fallbackProfile(g.Location, name, ttl, c.withFallback(own))
		switch {
		case at == nil:
			c.addRegistered(profile, g)
		case c.fitsInZone(name, at.Key("name")):
			c.addGenerated(profile, at.Key("name"))
		}
		for _, node := range g.Nodes { // their names lead to the load balancer
			if !slices.ContainsFunc(c.out.Gateways, func(other Gateway) bool { return other.Name == node }) {
				c.addRegistered(c.fallbackProfile(g.Location, routing.ProfileName(node+".node"), ttl, c.withFallback(own)), g)
			}
		}
	}
}

// addRegistered adds the profile of a registered gateway. A registration must not make
// the document invalid, so a name conflict is only a warning, and the gateway gets no
// name.
func (c *profileCompiler) addRegistered(profile routing.Profile, g *Gateway) {
	p := c.locations.placePaths[c.locations.places[g.Location]]
	if at, taken := c.byName[profile.Name]; taken {
		c.r.Warn(c.origins[at].at.Key("name"), "%s is also the generated DNS name of a node, so that node gets no DNS name; rename the profile", yamldoc.Quote(string(profile.Name)))
		return
	}
	if c.zone != "" {
		if _, err := c.zone.Child(string(profile.Name)); err != nil {
			c.r.Warn(p, "node %s gets no DNS name because the name would be too long: %v", g.Name, err)
			return
		}
	}
	c.addProfile(profile, origin{at: p, node: true})
}

// locationName returns the name of a location's generated profile. word is regional,
// direct or internal.
func (c *compiler) locationName(id routing.LocationName, word string) routing.ProfileName {
	return routing.ProfileName(c.out.Name + "-" + string(id) + "-01." + word)
}

// fallbackProfile returns a profile that answers with its first endpoint, which is in
// location id, and falls back to the others. If the location is Internal, clients
// outside its networks always get the fallback.
// Otherwise every client gets that location while it is available, even if the gateway profile has residency.
// The fallback nests the gateway profile, so it stays within the residency boundaries of that profile.
func (c *profileCompiler) fallbackProfile(id routing.LocationName, name routing.ProfileName, ttl uint32, endpoints []routing.Endpoint) routing.Profile {
	out := routing.Profile{
		Name: name, Method: routing.Priority, TTL: ttl, Endpoints: endpoints,
		PartialFamilies: true, SameEndpoint: true, // only the address families of the location matter, not those of the fallback
	}
	if c.locations.internal(id) {
		out.Method = routing.Subnet
		out.Endpoints[0].Subnets = c.locations.internalRanges[id]
		out.NoMatchNoData = len(endpoints) == 1
	}
	return out
}

// withFallback returns own followed by an endpoint that nests the gateway profile. A
// profile tree must answer either only names or only addresses. Therefore own is
// flattened if the gateway profile answers addresses, and gets no fallback if it
// answers addresses while the gateway profile answers names.
func (c *profileCompiler) withFallback(own routing.Endpoint) []routing.Endpoint {
	name := c.gatewayName()
	switch {
	case !c.answersNames(name, map[routing.ProfileName]bool{}):
		own.Target.ByHost = false
	case !own.Target.ByHost:
		return []routing.Endpoint{own}
	}
	return []routing.Endpoint{own, {
		Name:   "gateways",
		Target: routing.Target{Kind: routing.TargetProfile, Profile: name},
	}}
}

// fitsInZone reports whether a generated name is short enough for the zone. If it is
// not, it reports an error at p.
func (c *profileCompiler) fitsInZone(name routing.ProfileName, p *yamldoc.Path) bool {
	if c.zone == "" {
		return true
	}
	_, err := c.zone.Child(string(name))
	if err != nil {
		err = fmt.Errorf("the DNS name generated from it would be too long: %w", err)
	}
	return c.r.Check(p, err)
}

// addGenerated adds a profile that is generated from the value at p.
func (c *profileCompiler) addGenerated(profile routing.Profile, p *yamldoc.Path) {
	if at, taken := c.byName[profile.Name]; taken {
		c.r.Fail(c.origins[at].at.Key("name"), "%s conflicts with the generated DNS name of a location or gateway; rename the profile", yamldoc.Quote(string(profile.Name)))
		return
	}
	c.addProfile(profile, origin{at: p})
}

// answersNames reports whether a profile answers with a CNAME. It tolerates nesting
// loops, because it runs before the plan is checked.
func (c *profileCompiler) answersNames(name routing.ProfileName, visited map[routing.ProfileName]bool) bool {
	at, known := c.byName[name]
	if !known || visited[name] {
		return false
	}
	visited[name] = true
	profile := &c.out.Plan.Profiles[at]
	if profile.Flatten {
		return false
	}
	for i := range profile.Endpoints {
		switch target := &profile.Endpoints[i].Target; target.Kind {
		case routing.TargetName:
			return true
		case routing.TargetProfile:
			if c.answersNames(target.Profile, visited) {
				return true
			}
		case routing.TargetLocation, routing.TargetGateway:
			if target.ByHost {
				return true
			}
		case routing.TargetAddress:
		}
	}
	return false
}

// hostUse says whether a location's listed gateways have host names.
type hostUse uint8

const (
	noHosts   hostUse = iota
	someHosts         // host names and IP addresses
	onlyHosts         // only host names, so the location can be answered with a CNAME
)

// addresses parses the IP addresses and host names of a gateway. taken maps each
// address seen so far to its gateway.
func (c *locationCompiler) addresses(out *Gateway, d *GatewayDocument, p *yamldoc.Path,
	taken map[routing.Target]string,
) {
	once := func(text string) (routing.Target, error) {
		t, err := netparse.Target(text)
		if err != nil {
			return t, err
		}
		if other, twice := taken[t]; twice {
			return t, fmt.Errorf("%s is already an address of gateway %s", text, yamldoc.Quote(other))
		}
		taken[t] = d.Name
		return t, nil
	}
	for _, t := range yamldoc.ParseEach(c.r, d.Addresses, p, once) {
		if t.Kind == routing.TargetName {
			out.Hosts = append(out.Hosts, dnswire.Name(t.Name))
		} else {
			out.Addrs = append(out.Addrs, t.Addr)
		}
	}
}

// chooseHostAnswers decides, for each profile added so far, whether locations with host
// names are answered with a CNAME or flattened. The decision depends only on the
// document, so registering a node never changes the type of an answer.
// A host name that only nodes advertise is therefore flattened. If a location lists several host names, each
// CNAME leads to a healthy one that is chosen at random.
func (c *profileCompiler) chooseHostAnswers() {
	if len(c.locations.hosts) == 0 {
		return
	}
	c.addressed = c.addressedProfiles()
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		for j := range profile.Endpoints {
			t := &profile.Endpoints[j].Target
			t.ByHost = t.Kind == routing.TargetLocation && c.locations.hosts[t.Location] == onlyHosts &&
				!c.addressed[profile.Name]
		}
	}
}

// addressedProfiles returns the profiles that cannot answer with a CNAME. A tree of
// nested profiles must answer either only names or only addresses, so the restriction
// spreads to every profile that is connected by nesting.
func (c *profileCompiler) addressedProfiles() map[routing.ProfileName]bool {
	todo := []routing.ProfileName{apexProfile}
	for i := range c.doc.Hostnames {
		if d := &c.doc.Hostnames[i]; d.DNS == "zone" {
			todo = append(todo, c.hostnameProfile(d))
		}
	}
	for _, r := range c.out.Regions { // the generated profiles are added later, but other profiles may already nest them
		if c.locations.hosts[r.Name] != onlyHosts {
			todo = append(todo, c.locationName(r.Name, "regional"), c.locationName(r.Name, "direct"), c.locationName(r.Name, "internal"))
		}
	}
	connected := map[routing.ProfileName][]routing.ProfileName{}
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		if profile.Flatten || slices.ContainsFunc(profile.Endpoints, c.hasAddresses) {
			todo = append(todo, profile.Name)
		}
		for j := range profile.Endpoints {
			if t := &profile.Endpoints[j].Target; t.Kind == routing.TargetProfile {
				connected[profile.Name] = append(connected[profile.Name], t.Profile)
				connected[t.Profile] = append(connected[t.Profile], profile.Name)
			}
		}
	}
	found := map[routing.ProfileName]bool{}
	for ; len(todo) > 0; todo = todo[1:] {
		if name := todo[0]; !found[name] {
			found[name], todo = true, append(todo, connected[name]...)
		}
	}
	return found
}

// hasAddresses reports whether an endpoint is an IP address, or a location whose
// gateways have IP addresses or may register some.
func (c *profileCompiler) hasAddresses(e routing.Endpoint) bool {
	return e.Target.Kind == routing.TargetAddress || e.Target.Kind == routing.TargetLocation && c.locations.hosts[e.Target.Location] != onlyHosts
}
