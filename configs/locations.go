package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/text/unicode/norm"

	"meridian/routing"
	"meridian/routing/geo"
)

// locations converts the locations of the document and their gateways.
func (c *compiler) locations() {
	names := map[string]string{}         // location name of each gateway
	addrs := map[routing.Target]string{} // gateway name of each address and host name
	primary := -1
	for i := range c.doc.Locations {
		l, p := &c.doc.Locations[i], top("locations").item(i)
		id := c.locationID(l, p)
		if l.Primary && primary >= 0 {
			c.r.fail(p.key("primary"), "locations[%d] is already primary; only one location can be primary", primary)
		} else if l.Primary {
			primary = i
			c.out.Primary = id
		}
		if id == "" {
			continue
		}
		c.addPlace(Place{Place: geo.Place{Name: id}, Declared: true}, l.Name, p.key("name"))
		c.out.Regions = append(c.out.Regions, c.region(l, id, p))
		if (l.Latitude == nil) != (l.Longitude == nil) && !c.r.hasError(p.key("latitude")) && !c.r.hasError(p.key("longitude")) {
			c.r.fail(p, "latitude and longitude must be set together")
		} else if l.Latitude != nil && l.Longitude != nil {
			c.out.Places[len(c.out.Places)-1].Coordinates = &geo.Coordinates{Latitude: *l.Latitude, Longitude: *l.Longitude}
		}
		if l.DisableGateway {
			c.out.Switches.Locations[len(c.out.Switches.Locations)-1] = routing.Off
		}
		c.gateways(l, id, p, names, addrs)
	}
}

// id returns the location's explicit id, or the one derived from its name. It is empty
// if there is neither.
func (l *LocationDocument) id() routing.LocationName {
	return cmp.Or(routing.LocationName(l.ID), routing.ParseLocationName(l.Name))
}

// locationID validates and returns the id of a location. It returns "" if the id or the
// name is invalid.
func (c *compiler) locationID(l *LocationDocument, p *path) routing.LocationName {
	id, name := l.id(), p.key("name")
	switch {
	case l.ID != "" && !id.Valid():
		c.r.fail(p.key("id"), "%s must contain only lowercase letters a to z and digits, as in westus2", quote(l.ID))
		return ""
	case id == "":
		c.r.fail(name, "cannot derive an id from %s; use a name with letters or digits, such as \"West US 2\", or set id", quote(l.Name))
		return ""
	}
	if l.ID == "" {
		warnIfDecomposed(c.r, name, l.Name)
	}
	other := func(at int) string {
		return fmt.Sprintf("%s on line %d", quote(c.out.Plan.Locations[at].Display), c.r.place(c.placePaths[at]).line)
	}
	if at, taken := c.places[id]; taken {
		c.r.fail(name, "%s has the same id (%s) as %s; give one of them a different id", quote(l.Name), id, other(at))
		return ""
	}
	if at, taken := c.confusableLocation(l.Name, id); taken {
		c.r.fail(name, "%s (id %s) could be confused with %s (id %s); use a different name or id",
			quote(l.Name), id, other(at), c.out.Places[at].Name)
		return ""
	}
	return id
}

// warnIfDecomposed warns about a location name that looks like one with a different id. Ids
// are stored and appear in DNS names, so the name cannot be normalized before deriving one.
func warnIfDecomposed(r *report, p *path, name string) {
	if id, usual := routing.ParseLocationName(name), routing.ParseLocationName(norm.NFC.String(name)); id != usual {
		r.warn(p, "%s is written with combining accents, so its id is %s instead of %s; "+
			"set the location's id in the service document, and use that id in node files", quote(name), id, usual)
	}
}

// confusableLocation returns the index of an earlier location whose name or id could be
// mistaken for those of a new one. This happens only with explicit ids, because derived
// ids would already be equal.
func (c *compiler) confusableLocation(name string, id routing.LocationName) (at int, found bool) {
	for _, text := range []string{name, string(id)} {
		other, named := c.out.Names.Find(text)
		at := c.places[other]
		if named && (routing.ParseLocationName(name) != id || routing.ParseLocationName(c.out.Plan.Locations[at].Display) != other) {
			return at, true
		}
	}
	return 0, false
}

// locationOf returns the id of the location or cloud region that text, the value at p,
// refers to.
func (c *compiler) locationOf(text string, p *path) routing.LocationName {
	id, named := c.out.Names.Find(text)
	if at, taken := c.places[id]; taken && !named {
		c.r.warn(p, "%s is treated as location %s because both have the id %s; use that location's name, or add a location with a different id",
			quote(text), quote(c.out.Plan.Locations[at].Display), id)
	}
	return id
}

// declared resolves a reference to a location, and reports an error if the document
// does not define it.
func (c *compiler) declared(text string, p *path) routing.LocationName {
	id := c.locationOf(text, p)
	if at, known := c.places[id]; !known || !c.out.Places[at].Declared {
		c.r.fail(p, "unknown location %s; %s", quote(text), c.suggestLocation(text))
	}
	return id
}

// allDeclared is like declared for a list, which must not be empty.
func (c *compiler) allDeclared(names []string, p *path) map[routing.LocationName]bool {
	if len(names) == 0 && !c.r.hasError(p) {
		c.r.fail(p, "must list at least one location; remove the key to select all locations")
	}
	out := map[routing.LocationName]bool{}
	for i, name := range names {
		out[c.declared(name, p.item(i))] = true
	}
	return out
}

// suggestLocation returns the advice for a name that is not a location of the
// document.
func (c *compiler) suggestLocation(name string) string {
	var names []string
	for i, place := range c.out.Places {
		if place.Declared {
			names = append(names, c.out.Plan.Locations[i].Display)
		}
	}
	return suggest(name, names, "locations")
}

// hasInvalidName reports whether the name or the id of the location at p has an error.
func (c *compiler) hasInvalidName(p *path) bool {
	return c.r.hasError(p.key("name")) || c.r.hasError(p.key("id"))
}

// addPlace appends a location to the plan. If its name or id is that of a known cloud
// region, it gets that region's coordinates. Problems with the location are reported at
// p.
func (c *compiler) addPlace(place Place, display string, p *path) {
	c.places[place.Name] = len(c.out.Places)
	c.out.Names.Add(place.Name, display)
	for _, name := range []string{display, string(place.Name)} {
		if at, known := geo.RegionOf(name); known && place.Coordinates == nil {
			place.Coordinates = &at
		}
	}
	c.out.Places = append(c.out.Places, place)
	c.out.Plan.Locations = append(c.out.Plan.Locations, routing.Location{Name: place.Name, Display: display})
	c.out.Switches.Locations = append(c.out.Switches.Locations, routing.On)
	c.placePaths = append(c.placePaths, p)
}

// gateways compiles the gateways listed under a location, which must be the most
// recently added place. names and addrs hold the names and addresses of all gateways so
// far.
//
// It also sets the location's address families. They depend only on the listed
// gateways, because a registered gateway must not add or remove a family before it is
// healthy. If any gateway has a host name, the families are unknown.
func (c *compiler) gateways(l *LocationDocument, id routing.LocationName, p *path, names map[string]string, addrs map[routing.Target]string) {
	families := &c.out.Plan.Locations[len(c.out.Plan.Locations)-1].Families
	anyHost := false
	for j := range l.Gateways {
		g, at := &l.Gateways[j], p.key("gateways").item(j)
		name := lower(g.Name)
		if other, twice := names[name]; c.r.check(at.key("name"), checkLabel(name)) && twice {
			c.r.fail(at.key("name"), "%s is already the name of a gateway in %s; gateway names must be unique in the service", quote(name), other)
		}
		names[name] = l.Name
		if len(g.Addresses) == 0 {
			c.r.fail(at.key("addresses"), "gateway %s must have between 1 and 8 addresses", quote(g.Name))
		}
		gateway := Gateway{Location: id, Name: name, Port: cmp.Or(uint16(g.Port), httpPort(g.TLS)), TLS: g.TLS, Balancer: g.LoadBalancer}
		gateway.ALPN = c.listedALPN(g, at.key("alpn"))
		c.gatewayAddresses(&gateway, g, at.key("addresses"), addrs)
		anyHost = anyHost || len(gateway.Hosts) > 0
		for _, a := range gateway.Addrs {
			families.IPv4 = families.IPv4 || a.Is4()
			families.IPv6 = families.IPv6 || a.Is6()
		}
		c.out.Gateways = append(c.out.Gateways, gateway)
		c.gatewayPaths = append(c.gatewayPaths, at)
	}
	switch {
	case !anyHost:
	case *families == routing.Answers{}:
		c.hosts[id] = onlyHosts
	default:
		c.hosts[id], *families = someHosts, routing.Answers{}
	}
}

// checkGatewayCounts sets each location's MinHealthyGateways, and warns if the location
// has too few gateways to ever be healthy. It counts listed and registered gateways, or
// sku.capacity if that is larger.
func (c *compiler) checkGatewayCounts() {
	total := map[routing.LocationName]int{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; !g.Behind {
			total[g.Location] += max(1, len(g.Nodes))
		}
	}
	for i := range c.doc.Locations {
		l, p := &c.doc.Locations[i], top("locations").item(i)
		at, known := c.places[l.id()]
		if !known || c.hasInvalidName(p) {
			continue
		}
		c.out.Plan.Locations[at].MinHealthyGateways = l.MinHealthyGateways
		meant := max(total[l.id()], l.SKU.Capacity)
		if c.hosts[l.id()] != noHosts { // nodes behind a load balancer are not counted as healthy gateways
			meant = total[l.id()]
		}
		switch {
		case c.r.hasErrorWithin(p.key("sku")):
		case meant == 0 && l.DisableGateway: // a location that only runs name servers
		case meant == 0 && (c.unnamed[l.id()] || c.onlyBindsTargets(l.id())):
			c.out.TargetsOnly = append(c.out.TargetsOnly, l.id())
		case meant == 0:
			c.r.warn(p, "%s has no gateways, so its DNS names have no answer until a node registers one; list its gateways, or set sku if nodes will register them", quote(l.Name))
		case l.MinHealthyGateways > meant:
			c.r.warn(p.key("minHealthyGateways"), "%d is more than the number of gateways (%d), so the location can never be healthy; use a value between 1 and %d", l.MinHealthyGateways, meant, meant)
		}
	}
}

// onlyBindsTargets reports whether a location has endpoints, and nothing needs its gateways.
func (c *compiler) onlyBindsTargets(id routing.LocationName) (found bool) {
	for i := range c.doc.Profiles {
		for j := range c.doc.Profiles[i].Endpoints {
			e := &c.doc.Profiles[i].Endpoints[j]
			if at, _ := c.out.Names.Find(e.Location); at != id {
				continue
			}
			if found = true; e.answersGateways() {
				return false
			}
		}
	}
	return found && len(c.doc.APIs)+len(c.doc.Listeners) == 0 &&
		!slices.ContainsFunc(c.doc.Hostnames, func(h HostnameDocument) bool {
			return h.Profile == "" && !h.StaticApex || c.profileName(h.Profile) == c.gatewayName()
		})
}

func httpPort(tls bool) uint16 {
	if tls {
		return 443
	}
	return 80
}

// LocationLabel returns the readable name for the id of a location.
func LocationLabel(id string) string { return routing.LocationName(id).Label() }

// Region is a location of the document.
type Region struct {
	Name     routing.LocationName
	Display  string         // name as written in the document
	Capacity int            // expected number of nodes; 0 if not set
	Maximum  int            // maximum number of nodes; 0 if unlimited
	UnitRPS  int            // requests per second that one node can serve; 0 if unknown
	Warmup   time.Duration  // slowStart: time until a new gateway gets its full share of the answers
	Zones    []string       // availability zones; empty if not set
	Internal bool           // returned only to clients in Networks
	Networks []netip.Prefix // for an Internal location, one or more disjoint networks
}

// region converts the fields of a location except its gateways.
func (c *compiler) region(l *LocationDocument, id routing.LocationName, p *path) Region {
	out := Region{
		Name: id, Display: l.Name, Capacity: l.SKU.Capacity, Maximum: l.SKU.Maximum, UnitRPS: l.UnitCapacity.RequestsPerSecond,
		Zones: l.Zones, Internal: l.VirtualNetworkType == "Internal", Warmup: time.Duration(orDefault(l.SlowStart, 0)),
	}
	c.r.checkDuration(out.Warmup, 0, time.Hour, p.key("slowStart"))
	if l.SKU.Maximum != 0 && l.SKU.Maximum < l.SKU.Capacity {
		c.r.fail(p.key("sku").key("maximum"), "%d is less than sku.capacity; must be at least %d", l.SKU.Maximum, l.SKU.Capacity)
	}
	c.r.distinct(l.Zones, p.key("zones"))
	networks := p.key("internalNetworks")
	for i, text := range l.InternalNetworks {
		prefix, err := parseNetwork(text)
		if twin := slices.IndexFunc(out.Networks, prefix.Overlaps); err == nil && twin >= 0 {
			err = fmt.Errorf("%s overlaps %s; the networks must not overlap", prefix, out.Networks[twin])
		}
		if c.r.check(networks.item(i), err) {
			out.Networks = append(out.Networks, prefix)
		}
	}
	switch {
	case out.Internal && len(l.InternalNetworks) == 0:
		c.r.fail(p.key("virtualNetworkType"), "Internal requires internalNetworks, the networks of the location's clients, such as 10.0.0.0/8")
	case !out.Internal && len(l.InternalNetworks) > 0:
		c.r.fail(networks, "requires virtualNetworkType: Internal")
	case out.Internal:
		ranges := []routing.AddrRange{}
		for _, prefix := range out.Networks {
			ranges = append(ranges, routing.AddrRange{First: prefix.Addr(), Last: lastOf(prefix)})
		}
		c.internalRanges[id] = ranges
	}
	return out
}

// internal reports whether a location is Internal.
func (c *compiler) internal(id routing.LocationName) bool {
	_, internal := c.internalRanges[id]
	return internal
}

// locationTarget returns the routing target for a location endpoint. For an Internal
// location, it is the generated profile that answers only internal clients.
func (c *compiler) locationTarget(id routing.LocationName) routing.Target {
	if c.internal(id) {
		return routing.Target{Kind: routing.TargetProfile, Profile: c.locationName(id, "internal")}
	}
	return routing.Target{Kind: routing.TargetLocation, Location: id}
}

// checkInternalEndpoints reports Internal location endpoints that would give external
// clients an empty answer, unless the profile has noMatch: nodata.
func (c *compiler) checkInternalEndpoints(profile *routing.Profile, d *ProfileDocument, p *path) {
	for i := range d.Endpoints {
		id, _ := c.out.Names.Find(d.Endpoints[i].Location)
		if profile.NoMatchNoData || i >= len(profile.Endpoints) || !c.internal(id) {
			continue
		}
		if profile.Method != routing.Subnet || !within(profile.Endpoints[i].Subnets, c.internalRanges[id]) {
			c.r.fail(p.key("endpoints").item(i).key("location"), "%s is an Internal location, so clients outside its internalNetworks would get an empty answer; "+
				"use the Subnet method with subnets inside those networks, or accept this with noMatch: nodata", quote(d.Endpoints[i].Location))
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

// locationAt returns the index of the location with the given id, or -1.
func locationAt(doc *ServiceDocument, id routing.LocationName) int {
	return slices.IndexFunc(doc.Locations, func(l LocationDocument) bool { return id != "" && l.id() == id })
}
