package configs

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/text/unicode/norm"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
	"meridian/routing/geo"
)

// locationCompiler compiles the locations and their gateways, and resolves references to them.
type locationCompiler struct {
	*compiler
	places         map[routing.LocationName]int                 // index into out.Plan.Locations
	placePaths     []*yamldoc.Path                              // the key that introduced each place; parallel to out.Places
	gatewayPaths   []*yamldoc.Path                              // parallel to out.Gateways; nil for a gateway that a node registered
	internalRanges map[routing.LocationName][]routing.AddrRange // client networks of Internal locations
	hosts          map[routing.LocationName]hostUse             // only for locations whose listed gateways have host names
	unnamed        map[routing.LocationName]bool                // locations that get no generated names
}

// compile converts the locations of the document and their gateways.
func (c *locationCompiler) compile() {
	c.places, c.hosts = map[routing.LocationName]int{}, map[routing.LocationName]hostUse{}
	c.internalRanges = map[routing.LocationName][]routing.AddrRange{}
	names := map[string]string{}         // location name of each gateway
	addrs := map[routing.Target]string{} // gateway name of each address and host name
	primary := -1
	for i := range c.doc.Locations {
		l, p := &c.doc.Locations[i], yamldoc.Top("locations").Item(i)
		id := c.locationID(l, p)
		if l.Primary && primary >= 0 {
			c.r.Fail(p.Key("primary"), "locations[%d] is already primary; only one location can be primary", primary)
		} else if l.Primary {
			primary = i
			c.out.Primary = id
		}
		if id == "" {
			continue
		}
		c.addPlace(Place{Name: id, Declared: true}, l.Name, p.Key("name"))
		c.out.Regions = append(c.out.Regions, c.region(l, id, p))
		if (l.Latitude == nil) != (l.Longitude == nil) && !c.r.HasError(p.Key("latitude")) && !c.r.HasError(p.Key("longitude")) {
			c.r.Fail(p, "latitude and longitude must be set together")
		} else if l.Latitude != nil && l.Longitude != nil {
			c.out.Places[len(c.out.Places)-1].Coordinates = &geo.Coordinates{Latitude: *l.Latitude, Longitude: *l.Longitude}
		}
		if l.DisableGateway {
			c.out.Switches.Locations[len(c.out.Switches.Locations)-1] = routing.Off
		}
		c.gateways(l, id, p, names, addrs)
	}
	c.findUnnamedLocations()
	c.registered()
	c.checkGatewayCounts()
}

// id returns the location's explicit id, or the one derived from its name. It is empty
// if there is neither.
func (l *LocationDocument) id() routing.LocationName {
	return cmp.Or(routing.LocationName(l.ID), routing.ParseLocationName(l.Name))
}

// locationID validates and returns the id of a location. It returns "" if the id or the
// name is invalid.
func (c *locationCompiler) locationID(l *LocationDocument, p *yamldoc.Path) routing.LocationName {
	id, name := l.id(), p.Key("name")
	switch {
	case l.ID != "" && !id.Valid():
		c.r.Fail(p.Key("id"), "%s must contain only lowercase letters a to z and digits, as in westus2", yamldoc.Quote(l.ID))
		return ""
	case id == "":
		c.r.Fail(name, "cannot derive an id from %s; use a name with letters or digits, such as \"West US 2\", or set id", yamldoc.Quote(l.Name))
		return ""
	}
	if l.ID == "" {
		WarnIfDecomposed(c.r, name, l.Name)
	}
	other := func(at int) string {
		return fmt.Sprintf("%s on line %d", yamldoc.Quote(c.out.Plan.Locations[at].Display), c.r.Place(c.placePaths[at]).Line)
	}
	if at, taken := c.places[id]; taken {
		c.r.Fail(name, "%s has the same id (%s) as %s; give one of them a different id", yamldoc.Quote(l.Name), id, other(at))
		return ""
	}
	if at, taken := c.confusableLocation(l.Name, id); taken {
		c.r.Fail(name, "%s (id %s) could be confused with %s (id %s); use a different name or id",
			yamldoc.Quote(l.Name), id, other(at), c.out.Places[at].Name)
		return ""
	}
	return id
}

// WarnIfDecomposed warns about a location name that looks like one with a different id. Ids
// are stored and appear in DNS names, so the name cannot be normalized before deriving one.
func WarnIfDecomposed(r *yamldoc.Report, p *yamldoc.Path, name string) {
	if id, usual := routing.ParseLocationName(name), routing.ParseLocationName(norm.NFC.String(name)); id != usual {
		r.Warn(p, "%s is written with combining accents, so its id is %s instead of %s; "+
			"set the location's id in the service document, and use that id in node files", yamldoc.Quote(name), id, usual)
	}
}

// confusableLocation returns the index of an earlier location whose name or id could be
// mistaken for those of a new one. This happens only with explicit ids, because derived
// ids would already be equal.
func (c *locationCompiler) confusableLocation(name string, id routing.LocationName) (at int, found bool) {
	for _, text := range []string{name, string(id)} {
		other, named := c.out.Names.Find(text)
		at := c.places[other]
		if named && (routing.ParseLocationName(name) != id || routing.ParseLocationName(c.out.Plan.Locations[at].Display) != other) {
			return at, true
		}
	}
	return 0, false
}

// idOf returns the id of the location or cloud region that text, the value at p,
// refers to.
func (c *locationCompiler) idOf(text string, p *yamldoc.Path) routing.LocationName {
	id, named := c.out.Names.Find(text)
	if at, taken := c.places[id]; taken && !named {
		c.r.Warn(p, "%s is treated as location %s because both have the id %s; use that location's name, or add a location with a different id",
			yamldoc.Quote(text), yamldoc.Quote(c.out.Plan.Locations[at].Display), id)
	}
	return id
}

// declared resolves a reference to a location, and reports an error if the document
// does not define it.
func (c *locationCompiler) declared(text string, p *yamldoc.Path) routing.LocationName {
	id := c.idOf(text, p)
	if at, known := c.places[id]; !known || !c.out.Places[at].Declared {
		c.r.Fail(p, "unknown location %s; %s", yamldoc.Quote(text), c.suggestLocation(text))
	}
	return id
}

// allDeclared is like declared for a list, which must not be empty.
func (c *locationCompiler) allDeclared(names []string, p *yamldoc.Path) map[routing.LocationName]bool {
	if len(names) == 0 && !c.r.HasError(p) {
		c.r.Fail(p, "must list at least one location; remove the key to select all locations")
	}
	out := map[routing.LocationName]bool{}
	for i, name := range names {
		out[c.declared(name, p.Item(i))] = true
	}
	return out
}

// suggestLocation returns the advice for a name that is not a location of the
// document.
func (c *locationCompiler) suggestLocation(name string) string {
	var names []string
	for i, place := range c.out.Places {
		if place.Declared {
			names = append(names, c.out.Plan.Locations[i].Display)
		}
	}
	return suggest(name, names, "locations")
}

// hasInvalidName reports whether the name or the id of the location at p has an error.
func (c *locationCompiler) hasInvalidName(p *yamldoc.Path) bool {
	return c.r.HasError(p.Key("name")) || c.r.HasError(p.Key("id"))
}

// addPlace appends a location to the plan. If its name or id is that of a known cloud
// region, it gets that region's coordinates. Problems with the location are reported at
// p.
func (c *locationCompiler) addPlace(place Place, display string, p *yamldoc.Path) {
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
func (c *locationCompiler) gateways(l *LocationDocument, id routing.LocationName, p *yamldoc.Path, names map[string]string, addrs map[routing.Target]string) {
	families := &c.out.Plan.Locations[len(c.out.Plan.Locations)-1].Families
	anyHost := false
	for j := range l.Gateways {
		g, at := &l.Gateways[j], p.Key("gateways").Item(j)
		name := lower(g.Name)
		if other, twice := names[name]; c.r.Check(at.Key("name"), netparse.CheckLabel(name)) && twice {
			c.r.Fail(at.Key("name"), "%s is already the name of a gateway in %s; gateway names must be unique in the service", yamldoc.Quote(name), other)
		}
		names[name] = l.Name
		if len(g.Addresses) == 0 {
			c.r.Fail(at.Key("addresses"), "gateway %s must have between 1 and 8 addresses", yamldoc.Quote(g.Name))
		}
		gateway := Gateway{Location: id, Name: name, Port: cmp.Or(uint16(g.Port), httpPort(g.TLS)), TLS: g.TLS, Balancer: g.LoadBalancer}
		gateway.ALPN = c.listedALPN(g, at.Key("alpn"))
		c.addresses(&gateway, g, at.Key("addresses"), addrs)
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
func (c *locationCompiler) checkGatewayCounts() {
	total := map[routing.LocationName]int{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; !g.Behind {
			total[g.Location] += max(1, len(g.Nodes))
		}
	}
	for i := range c.doc.Locations {
		l, p := &c.doc.Locations[i], yamldoc.Top("locations").Item(i)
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
		case c.r.HasErrorWithin(p.Key("sku")):
		case meant == 0 && l.DisableGateway: // a location that only runs name servers
		case meant == 0 && (c.unnamed[l.id()] || c.onlyBindsTargets(l.id())):
			c.out.TargetsOnly = append(c.out.TargetsOnly, l.id())
		case meant == 0:
			c.r.Warn(p, "%s has no gateways, so its DNS names have no answer until a node registers one; list its gateways, or set sku if nodes will register them", yamldoc.Quote(l.Name))
		case l.MinHealthyGateways > meant:
			c.r.Warn(p.Key("minHealthyGateways"), "%d is more than the number of gateways (%d), so the location can never be healthy; use a value between 1 and %d", l.MinHealthyGateways, meant, meant)
		}
	}
}

// onlyBindsTargets reports whether a location has endpoints, and nothing needs its gateways.
func (c *locationCompiler) onlyBindsTargets(id routing.LocationName) (found bool) {
	for i := range c.doc.Profiles {
		for j := range c.doc.Profiles[i].Endpoints {
			e := &c.doc.Profiles[i].Endpoints[j]
			if at, _ := c.out.Names.Find(e.Location); at != id {
				continue
			}
			if found = true; e.AnswersGateways() {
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
func (c *locationCompiler) region(l *LocationDocument, id routing.LocationName, p *yamldoc.Path) Region {
	out := Region{
		Name: id, Display: l.Name, Capacity: l.SKU.Capacity, Maximum: l.SKU.Maximum, UnitRPS: l.UnitCapacity.RequestsPerSecond,
		Zones: l.Zones, Internal: l.VirtualNetworkType == "Internal", Warmup: time.Duration(yamldoc.Or(l.SlowStart, 0)),
	}
	c.r.CheckDuration(out.Warmup, 0, time.Hour, p.Key("slowStart"))
	if l.SKU.Maximum != 0 && l.SKU.Maximum < l.SKU.Capacity {
		c.r.Fail(p.Key("sku").Key("maximum"), "%d is less than sku.capacity; must be at least %d", l.SKU.Maximum, l.SKU.Capacity)
	}
	c.r.Distinct(l.Zones, p.Key("zones"))
	networks := p.Key("internalNetworks")
	for i, text := range l.InternalNetworks {
		prefix, err := netparse.Network(text)
		if twin := slices.IndexFunc(out.Networks, prefix.Overlaps); err == nil && twin >= 0 {
			err = fmt.Errorf("%s overlaps %s; the networks must not overlap", prefix, out.Networks[twin])
		}
		if c.r.Check(networks.Item(i), err) {
			out.Networks = append(out.Networks, prefix)
		}
	}
	switch {
	case out.Internal && len(l.InternalNetworks) == 0:
		c.r.Fail(p.Key("virtualNetworkType"), "Internal requires internalNetworks, the networks of the location's clients, such as 10.0.0.0/8")
	case !out.Internal && len(l.InternalNetworks) > 0:
		c.r.Fail(networks, "requires virtualNetworkType: Internal")
	case out.Internal:
		ranges := []routing.AddrRange{}
		for _, prefix := range out.Networks {
			ranges = append(ranges, routing.AddrRange{First: prefix.Addr(), Last: routing.LastAddr(prefix)})
		}
		c.internalRanges[id] = ranges
	}
	return out
}

// internal reports whether a location is Internal.
func (c *locationCompiler) internal(id routing.LocationName) bool {
	_, internal := c.internalRanges[id]
	return internal
}

// target returns the routing target for a location endpoint. For an Internal
// location, it is the generated profile that answers only internal clients.
func (c *locationCompiler) target(id routing.LocationName) routing.Target {
	if c.internal(id) {
		return routing.Target{Kind: routing.TargetProfile, Profile: c.locationName(id, "internal")}
	}
	return routing.Target{Kind: routing.TargetLocation, Location: id}
}

// safety checks that the document leaves enough locations enabled.
func (c *locationCompiler) safety() {
	p := yamldoc.Top("safety").Key("minEnabledLocations")
	idle := c.disableIdleLocations()
	declared, enabled := max(0, len(c.out.Switches.Locations)-idle), 0
	for i, s := range c.out.Switches.Locations {
		switch {
		case !c.out.Places[i].Declared:
			declared--
		case s == routing.On:
			enabled++
		}
	}
	c.out.MaxShift = cmp.Or(int(c.doc.Safety.MaxShiftPerMinute), 100)
	least := yamldoc.Or(c.doc.Safety.MinEnabledLocations, min(1, declared))
	c.out.MinEnabledLocations = least
	switch {
	case least > declared:
		c.r.Fail(p, "%d is more than the number of locations (%d); must be between 0 and %d", least, declared, declared)
	case enabled < least:
		if c.doc.Safety.MinEnabledLocations == nil {
			p = yamldoc.Top("locations")
		}
		c.r.Fail(p, "%d of %d locations are enabled, but safety.minEnabledLocations requires at least %d", enabled, declared, least)
	}
}

// findUnnamedLocations applies generatedNames. It ignores registered gateways, because names that
// appeared with a registration could conflict with the document's and make it invalid.
func (c *locationCompiler) findUnnamedLocations() {
	mode := c.doc.GeneratedNames
	if mode == "" && len(c.doc.Profiles) > 0 { // without profiles, the generated names are the service
		mode = "used"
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
			if e := &c.doc.Profiles[i].Endpoints[j]; e.AnswersGateways() {
				id, _ := c.out.Names.Find(e.Location)
				delete(c.unnamed, id)
			}
		}
	}
}

// disableIdleLocations disables the unnamed locations that only run name servers, and returns their number.
// Otherwise they would let an operator disable the last location that serves clients.
func (c *locationCompiler) disableIdleLocations() int {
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

// listsOwnServers reports whether a location has gateways that are not load balancers for Meridian's.
func (l *LocationDocument) listsOwnServers() bool {
	return slices.ContainsFunc(l.Gateways, func(g GatewayDocument) bool { return !g.LoadBalancer })
}

// usesGateways reports whether the document has anything that Meridian's gateways serve.
func (d *ServiceDocument) usesGateways() bool { return len(d.APIs)+len(d.Listeners) > 0 }

// needsAllGateways reports whether the document has something that every gateway serves, or refers
// to a profile that must be generated.
func (c *locationCompiler) needsAllGateways() bool {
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
