package configs

import (
	"fmt"
	"maps"
	"slices"

	"meridian/routing"
)

// generatedProfiles adds the profiles that are derived from the locations: the gateway
// profile, the regional, direct and internal names, and a name for each gateway.
func (c *compiler) generatedProfiles() {
	name := c.gatewayName()
	if len(c.doc.Locations) == len(c.unnamed) {
		return
	}
	if _, given := c.byName[name]; !given {
		c.out.DefaultGatewayProfile = true
		profile := routing.Profile{Name: name, Method: routing.Performance, Endpoints: c.locationEndpoints()}
		c.inherit(&profile, &ProfileDocument{})
		c.addProfile(profile, origin{at: top("locations")})
	}
	c.chooseHostAnswers()
	ttl := c.out.Plan.Profiles[c.byName[name]].TTL
	gateways := map[routing.LocationName][]int{}
	for i := range c.out.Gateways {
		at := c.out.Gateways[i].Location
		gateways[at] = append(gateways[at], i)
	}
	for i := range c.doc.Locations {
		p := top("locations").item(i)
		if c.hasInvalidName(p) || c.unnamed[c.doc.Locations[i].id()] {
			continue
		}
		id := c.doc.Locations[i].id()
		own := func(word string, serve routing.Serve) {
			name := c.locationName(id, word)
			endpoints := []routing.Endpoint{locationEndpoint(id, serve)}
			endpoints[0].Target.ByHost = c.hosts[id] == onlyHosts && !c.addressed[name]
			if word == "regional" {
				endpoints = c.withFallback(endpoints[0])
			}
			if c.fitsInZone(name, p.key("name")) {
				c.addGenerated(c.fallbackProfile(id, name, ttl, endpoints), p.key("name"))
			}
		}
		own("regional", routing.ServeAlways)
		own("direct", routing.ServePinned)
		if c.internal(id) {
			own("internal", routing.ServeProbed)
		}
		c.nodeProfiles(gateways[id], ttl)
	}
}

// findUnnamedLocations applies generatedNames. It ignores registered gateways, because names that
// appeared with a registration could conflict with the document's and make it invalid.
func (c *compiler) findUnnamedLocations() {
	mode := c.doc.GeneratedNames
	if mode == "" && len(c.doc.Profiles) > 0 { // without profiles, the generated names are the service
		mode = c.defaults.generatedNames
	}
	if mode != "used" || c.needsAllGateways() {
		return
	}
	c.unnamed = map[routing.LocationName]bool{}
	for i := range c.doc.Locations {
		if l := &c.doc.Locations[i]; len(l.Gateways) == 0 && l.SKU.Capacity == 0 {
			c.unnamed[l.id()] = true
		}
	}
	for i := range c.doc.Profiles {
		for j := range c.doc.Profiles[i].Endpoints {
			if e := &c.doc.Profiles[i].Endpoints[j]; e.answersGateways() {
				id, _ := c.out.Names.Find(e.Location)
				delete(c.unnamed, id)
			}
		}
	}
}

// disableIdleLocations disables the unnamed locations that only run name servers, and returns their number.
// Otherwise they would let an operator disable the last location that serves clients.
func (c *compiler) disableIdleLocations() int {
	if len(c.doc.Backends)+len(c.doc.APIs) > 0 {
		return 0
	}
	idle := maps.Clone(c.unnamed)
	for i := range c.out.Plan.Profiles {
		for _, e := range c.out.Plan.Profiles[i].Endpoints {
			delete(idle, e.Location)
		}
	}
	for id := range idle {
		if at, valid := c.places[id]; valid {
			c.out.Switches.Locations[at] = routing.Off
		}
	}
	return len(idle)
}

// usesGateways reports whether the document has anything that Meridian's gateways serve.
func (d *ServiceDocument) usesGateways() bool { return len(d.APIs)+len(d.Listeners) > 0 }

// needsAllGateways reports whether the document has something that every gateway serves, or refers
// to a profile that must be generated.
func (c *compiler) needsAllGateways() bool {
	defined := map[routing.ProfileName]bool{}
	for i := range c.doc.Profiles {
		defined[c.profileName(c.doc.Profiles[i].Name)] = true
	}
	if c.doc.usesGateways() && !defined[c.gatewayName()] {
		return true
	}
	isGenerated := func(profile string) bool { return profile != "" && !defined[c.profileName(profile)] }
	for i := range c.doc.Profiles {
		p := &c.doc.Profiles[i]
		allLocations := len(p.Endpoints) == 0 && c.profileName(p.Name) == c.gatewayName()
		if allLocations || slices.ContainsFunc(p.Endpoints, func(e EndpointDocument) bool { return isGenerated(e.Profile) }) {
			return true
		}
	}
	return slices.ContainsFunc(c.doc.Hostnames, func(h HostnameDocument) bool {
		return isGenerated(h.Profile) || h.Profile == "" && !h.StaticApex && !defined[c.gatewayName()]
	})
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
func (c *compiler) nodeProfiles(gateways []int, ttl uint32) {
	for _, i := range gateways {
		g, at := &c.out.Gateways[i], c.gatewayPaths[i]
		if at != nil && c.r.hasError(at.key("name")) {
			continue
		}
		own := routing.Endpoint{
			Name:     routing.EndpointName(g.Name),
			Target:   routing.Target{Kind: routing.TargetGateway, Location: g.Location, Node: g.Name, ByHost: len(g.Hosts) > 0 && c.hosts[g.Location] == onlyHosts},
			Location: g.Location,
		}
		name := routing.ProfileName(g.Name + ".node")
		profile := c.fallbackProfile(g.Location, name, ttl, c.withFallback(own))
		switch {
		case at == nil:
			c.addRegistered(profile, g)
		case c.fitsInZone(name, at.key("name")):
			c.addGenerated(profile, at.key("name"))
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
func (c *compiler) addRegistered(profile routing.Profile, g *Gateway) {
	p := c.placePaths[c.places[g.Location]]
	if at, taken := c.byName[profile.Name]; taken {
		c.r.warn(c.origins[at].at.key("name"), "%s is also the generated DNS name of a node, so that node gets no DNS name; rename the profile", quote(string(profile.Name)))
		return
	}
	if c.zone != "" {
		if _, err := c.zone.Child(string(profile.Name)); err != nil {
			c.r.warn(p, "node %s gets no DNS name because the name would be too long: %v", g.Name, err)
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
func (c *compiler) fallbackProfile(id routing.LocationName, name routing.ProfileName, ttl uint32, endpoints []routing.Endpoint) routing.Profile {
	out := routing.Profile{
		Name: name, Method: routing.Priority, TTL: ttl, Endpoints: endpoints,
		PartialFamilies: true, SameEndpoint: true, // only the address families of the location matter, not those of the fallback
	}
	if c.internal(id) {
		out.Method = routing.Subnet
		out.Endpoints[0].Subnets = c.internalRanges[id]
		out.NoMatchNoData = len(endpoints) == 1
	}
	return out
}

// withFallback returns own followed by an endpoint that nests the gateway profile. A
// profile tree must answer either only names or only addresses. Therefore own is
// flattened if the gateway profile answers addresses, and gets no fallback if it
// answers addresses while the gateway profile answers names.
func (c *compiler) withFallback(own routing.Endpoint) []routing.Endpoint {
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
func (c *compiler) fitsInZone(name routing.ProfileName, p *path) bool {
	if c.zone == "" {
		return true
	}
	_, err := c.zone.Child(string(name))
	if err != nil {
		err = fmt.Errorf("the DNS name generated from it would be too long: %w", err)
	}
	return c.r.check(p, err)
}

// addGenerated adds a profile that is generated from the value at p.
func (c *compiler) addGenerated(profile routing.Profile, p *path) {
	if at, taken := c.byName[profile.Name]; taken {
		c.r.fail(c.origins[at].at.key("name"), "%s conflicts with the generated DNS name of a location or gateway; rename the profile", quote(string(profile.Name)))
		return
	}
	c.addProfile(profile, origin{at: p})
}

// answersNames reports whether a profile answers with a CNAME. It tolerates nesting
// loops, because it runs before the plan is checked.
func (c *compiler) answersNames(name routing.ProfileName, visited map[routing.ProfileName]bool) bool {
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

// checkCoordinates reports endpoints of Performance profiles whose location has no
// coordinates.
func (c *compiler) checkCoordinates() {
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		if profile.Method != routing.Performance {
			continue
		}
		for j := range profile.Endpoints {
			at, known := c.places[profile.Endpoints[j].Location]
			if !known || c.out.Places[at].Coordinates != nil || c.r.hasErrorWithin(c.placePaths[at].up) {
				continue
			}
			format := "%s is not a known cloud region; use a known region, or a location of this service that has latitude and longitude"
			if c.out.Places[at].Declared {
				format = "the Performance method needs the coordinates of %s; set latitude and longitude on the location"
			}
			c.r.fail(c.placePaths[at], format, quote(c.out.Plan.Locations[at].Display))
		}
	}
}
