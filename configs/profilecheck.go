package configs

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// checkPlan runs routing.Check and reports its issues at the corresponding keys of the
// document. It skips issues about names, which the compiler checks itself, and issues
// caused by errors that were already reported.
func (c *profileCompiler) checkPlan() {
	var found routing.Issues
	for _, issue := range routing.Check(c.out.Plan) {
		if issue.Field != "name" && issue.Field != "locations" && !c.causedByEarlierError(&issue) {
			found = append(found, issue)
		}
	}
	for i := range found {
		p := c.issuePath(&found[i])
		message := found[i].Problem
		if found[i].Value != "" {
			message = found[i].Value + ": " + found[i].Problem
		}
		c.r.Add(c.r.Place(p), p.String(), found[i].Warning, message)
	}
}

// causedByEarlierError reports whether an error was already reported at the issue's key
// or in the enclosing endpoint or profile.
func (c *profileCompiler) causedByEarlierError(issue *routing.Issue) bool {
	at := c.issuePath(issue)
	if at == nil {
		return c.r.Failed()
	}
	if c.r.HasErrorWithin(at) || c.r.HasError(at.Up) {
		return true
	}
	profile := c.origins[c.byName[issue.Profile]].at
	if c.r.HasError(profile.Key("trafficRoutingMethod")) {
		return true
	}
	_, exact := c.r.Root.Find(at)
	return !exact && issue.Endpoint == "" && c.r.HasErrorWithin(profile.Key("endpoints"))
}

// issuePath returns the path of the key that an issue refers to, or of the enclosing
// endpoint or profile.
func (c *profileCompiler) issuePath(issue *routing.Issue) *yamldoc.Path {
	at, known := c.byName[issue.Profile]
	if !known {
		return nil
	}
	p := c.origins[at].at
	if issue.Endpoint != "" && c.origins[at].endpoints[issue.Endpoint] != nil {
		p = c.origins[at].endpoints[issue.Endpoint]
	}
	if issue.Field == "" || c.origins[at].doc == nil {
		return p
	}
	return c.r.Root.Entry(p.Key(issue.Field), issue.Value)
}

// checkCoordinates reports endpoints of Performance profiles whose location has no
// coordinates.
func (c *profileCompiler) checkCoordinates() {
	for i := range c.out.Plan.Profiles {
		profile := &c.out.Plan.Profiles[i]
		if profile.Method != routing.Performance {
			continue
		}
		for j := range profile.Endpoints {
			at, known := c.locations.places[profile.Endpoints[j].Location]
			if !known || c.out.Places[at].Coordinates != nil || c.r.HasErrorWithin(c.locations.placePaths[at].Up) {
				continue
			}
			format := "%s is not a known cloud region; use a known region, or a location of this service that has latitude and longitude"
			if c.out.Places[at].Declared {
				format = "the Performance method needs the coordinates of %s; set latitude and longitude on the location"
			}
			c.r.Fail(c.locations.placePaths[at], format, yamldoc.Quote(c.out.Plan.Locations[at].Display))
		}
	}
}

// checkInternalEndpoints reports Internal location endpoints that would give external
// clients an empty answer, unless the profile has noMatch: nodata.
func (c *profileCompiler) checkInternalEndpoints(profile *routing.Profile, d *ProfileDocument, p *yamldoc.Path) {
	for i := range d.Endpoints {
		id, _ := c.out.Names.Find(d.Endpoints[i].Location)
		if profile.NoMatchNoData || i >= len(profile.Endpoints) || !c.locations.internal(id) {
			continue
		}
		if profile.Method != routing.Subnet || !within(profile.Endpoints[i].Subnets, c.locations.internalRanges[id]) {
			c.r.Fail(p.Key("endpoints").Item(i).Key("location"), "%s is an Internal location, so clients outside its internalNetworks would get an empty answer; "+
				"use the Subnet method with subnets inside those networks, or accept this with noMatch: nodata", yamldoc.Quote(d.Endpoints[i].Location))
		}
	}
}

// within reports whether ranges is not empty and each range is inside one of networks.
func within(ranges, networks []routing.AddrRange) bool {
	for _, r := range ranges {
		if !slices.ContainsFunc(networks, func(n routing.AddrRange) bool { return n.Contains(r.First) && n.Contains(r.Last) }) {
			return false
		}
	}
	return len(ranges) > 0
}

// checkSteering warns about steering settings that cannot have the expected effect.
func (c *profileCompiler) checkSteering(id routing.ProfileID, isService bool) {
	p, at := &c.out.Plan.Profiles[id], c.origins[id].at
	switch {
	case c.origins[id].doc == nil:
	case c.origins[id].doc.Steering == "" && !isService:
		p.Steering = routing.SteeringObserve // the outermost profile decides
	case c.origins[id].doc.Steering == "" && p.Steering == routing.SteeringApply: // a default needs no warning
	case !isService && p.Steering != routing.SteeringObserve:
		c.r.Warn(at.Key("steering"), "%s has no effect, because this profile is only used inside other profiles; set steering on the outermost profile", p.Steering)
	case p.Steering == routing.SteeringApply && (p.Method == routing.MultiValue || p.Strict) && len(c.children(id)) == 0:
		c.r.Warn(at.Key("steering"), "apply does not move clients between the endpoints of a MultiValue or strict Geographic profile; it only affects the members of pools")
	case p.Steering == routing.SteeringOff && p.SteerToStandby:
		c.r.Warn(at.Key("steerToStandby"), "true has no effect, because steering is off")
	}
}

// warnOfBypass warns about servers that a location lists under gateways although
// they appear to be the user's own servers rather than Meridian gateways. DNS
// returns their addresses, so clients reach them without passing any API or policy.
//
// A listed server can also be a Meridian gateway, or a load balancer in front of
// some, so each warning needs evidence to the contrary.
func (c *profileCompiler) warnOfBypass() {
	const fix = "remove it from gateways, and route to it with backends and apis"
	backends, nodes := sync.OnceValue(c.backendAddresses), c.locations.unlistedNodes()
	for i := range c.out.Gateways {
		g, at := &c.out.Gateways[i], c.locations.gatewayPaths[i]
		if at == nil || c.r.HasErrorWithin(at) {
			continue
		}
		switch backend := g.findIn(backends()); {
		case backend != "":
			c.r.Warn(at, "%s has the same address and port as %s, so DNS sends clients straight to the backend and they bypass every policy; remove it from gateways", yamldoc.Quote(g.Name), backend)
		case g.Balancer, len(g.Addrs) == 0: // a host name is usually a load balancer in front of the gateways
		case nodes[g.Location] != "":
			c.r.Warn(at, "DNS returns both %s and the Meridian gateway %s for this location; if %[1]s is your own server, its clients bypass every policy, so %[3]s", yamldoc.Quote(g.Name), yamldoc.Quote(nodes[g.Location]), fix)
		case len(c.doc.APIs) > 0 && c.hasCustomGatewayProbe():
			c.r.Warn(at, "the document has APIs, but %s is not probed at the status path of a Meridian gateway; if it is your own server, its clients bypass every policy, so %s", yamldoc.Quote(g.Name), fix)
		}
	}
}

// backendAddresses maps the host:port of every HTTP backend to a description of it.
func (c *profileCompiler) backendAddresses() map[string]string {
	out := map[string]string{}
	add := func(text, description string) {
		if u, err := netparse.BackendURL(text); err == nil {
			port := cmp.Or(u.Port(), strconv.Itoa(int(httpPort(u.Scheme == "https"))))
			out[net.JoinHostPort(lower(u.Hostname()), port)] = description
		}
	}
	for i := range c.doc.APIs {
		add(c.doc.APIs[i].ServiceURL, "the serviceUrl of API "+yamldoc.Quote(c.doc.APIs[i].Name))
	}
	for i := range c.doc.Backends {
		add(c.doc.Backends[i].URL, "backend "+yamldoc.Quote(c.doc.Backends[i].Name))
	}
	return out
}

// findIn returns the value for the first host:port of the gateway that is in the map.
func (g *Gateway) findIn(addresses map[string]string) (found string) {
	port := strconv.Itoa(int(g.Port))
	for _, a := range g.Addrs {
		found = cmp.Or(found, addresses[net.JoinHostPort(a.String(), port)])
	}
	for _, h := range g.Hosts {
		found = cmp.Or(found, addresses[net.JoinHostPort(strings.TrimSuffix(string(h), "."), port)])
	}
	return found
}

// unlistedNodes returns, for each location, the name of a Meridian gateway that is
// in its DNS answers and that the document does not list.
func (c *locationCompiler) unlistedNodes() map[routing.LocationName]string {
	out := map[routing.LocationName]string{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; c.gatewayPaths[i] == nil && !g.Behind && !c.documentLists(g) {
			out[g.Location] = cmp.Or(out[g.Location], g.Name)
		}
	}
	return out
}

// documentLists reports whether the document lists a node's name or one of its
// addresses under gateways.
func (c *locationCompiler) documentLists(node *Gateway) bool {
	for i := range c.doc.Locations {
		for _, listed := range c.doc.Locations[i].Gateways {
			if lower(listed.Name) == node.Name || slices.ContainsFunc(listed.Addresses, func(text string) bool {
				a, err := netparse.Addr(text)
				return err == nil && slices.Contains(node.Addrs, a)
			}) {
				return true
			}
		}
	}
	return false
}

// hasCustomGatewayProbe reports whether gateways are probed over TCP or at a path
// other than their status path, as they are in a DNS-only setup.
func (c *profileCompiler) hasCustomGatewayProbe() bool {
	m := c.gatewayMonitorConfig()
	return m.Protocol == "TCP" || m.Path != "" && !strings.HasPrefix(m.Path, statusPath)
}
