package configs

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// profileCompiler compiles the profiles of the document, and adds the generated ones.
type profileCompiler struct {
	*compiler
	locations *locationCompiler
	checks    *checkCompiler

	origins   []origin                     // parallel to out.Plan.Profiles
	byName    map[routing.ProfileName]int  // index into out.Plan.Profiles
	nested    map[routing.ProfileName]bool // profiles that are endpoints of others
	addressed map[routing.ProfileName]bool // profiles that cannot answer with a CNAME
}

// compile converts the profiles of the document.
func (c *profileCompiler) compile() {
	c.checkProfileDefaults()
	c.nested = map[routing.ProfileName]bool{}
	for i := range c.doc.Profiles {
		for j := range c.doc.Profiles[i].Endpoints {
			if name := c.doc.Profiles[i].Endpoints[j].Profile; name != "" {
				c.nested[c.profileName(name)] = true
			}
		}
	}
	for i := range c.doc.Profiles {
		d, p := &c.doc.Profiles[i], yamldoc.Top("profiles").Item(i)
		c.checkProfileName(d.Name, p.Key("name"))
		c.addProfile(c.profile(c.profileName(d.Name), d, p), origin{at: p, doc: d})
	}
	c.generatedProfiles()
	c.checkCoordinates()
}

// addProfile appends a profile of the plan.
func (c *profileCompiler) addProfile(profile routing.Profile, o origin) {
	if _, taken := c.byName[profile.Name]; !taken {
		c.byName[profile.Name] = len(c.out.Plan.Profiles)
	}
	var d ProfileDocument
	if o.doc != nil {
		d = *o.doc
	} else if profile.Name != c.gatewayName() {
		c.out.Derived[profile.Name] = true
	}
	o.endpoints = make(map[routing.EndpointName]*yamldoc.Path, len(profile.Endpoints))
	list := o.at.Key("endpoints")
	for i, e := range profile.Endpoints {
		o.endpoints[e.Name] = o.at
		status := yamldoc.Unset
		if len(d.Endpoints) > 0 {
			o.endpoints[e.Name] = list.Item(i)
			status = d.Endpoints[i].EndpointStatus
		}
		c.out.Switches.Endpoints = append(c.out.Switches.Endpoints, switchOf(status))
	}
	c.out.Plan.Profiles = append(c.out.Plan.Profiles, profile)
	c.origins = append(c.origins, o)
	c.out.Switches.Profiles = append(c.out.Switches.Profiles, switchOf(d.ProfileStatus))
}

func switchOf(t yamldoc.Toggle) routing.Switch {
	if t == yamldoc.Disabled {
		return routing.Off
	}
	return routing.On
}

// profile converts one profile of the document.
func (c *profileCompiler) profile(name routing.ProfileName, d *ProfileDocument, p *yamldoc.Path) routing.Profile {
	method, _ := routing.ParseMethod(cmp.Or(d.TrafficRoutingMethod, "Performance"))
	out := routing.Profile{
		Name:            name,
		Method:          method,
		MaxReturn:       yamldoc.Or(d.MaxReturn, 0),
		Reroll:          d.Reroll,
		ByCapacity:      d.WeightByCapacity,
		Strict:          d.Geographic == "strict",
		Residency:       d.Geographic == "residency",
		NoMatchNoData:   d.NoMatch == "nodata",
		PartialFamilies: d.PartialFamilies,
		SameEndpoint:    d.SameEndpoint,
		Flatten:         d.Flatten,
		SteerToStandby:  d.SteerToStandby,
	}
	if d.SameEndpoint && (!d.PartialFamilies || method == routing.MultiValue) {
		c.r.Fail(p.Key("sameEndpoint"), "requires partialFamilies: true and a method other than MultiValue")
	}
	if d.SteerToStandby && method != routing.Priority {
		c.r.Fail(p.Key("steerToStandby"), "true cannot be used with the %s method; steerToStandby requires Priority", method)
	}
	switch {
	case method == routing.MultiValue && d.MaxReturn != nil && out.MaxReturn == 0:
		c.r.Fail(p.Key("maxReturn"), "0 cannot be used with MultiValue; must be between 1 and %d", routing.MaxReturn)
	case method != routing.MultiValue && out.MaxReturn != 0:
		c.r.Fail(p.Key("maxReturn"), "%d cannot be used with the %s method; maxReturn requires MultiValue", out.MaxReturn, method)
		out.MaxReturn = 0
	}
	c.checks.checkMonitorConfigs(d, name == c.gatewayName(), p)
	if len(d.Endpoints) == 0 && name == c.gatewayName() {
		out.Endpoints = c.locations.endpoints()
	} else {
		out.Endpoints = c.endpoints(d.Endpoints, method, p.Key("endpoints"))
	}
	c.singleActive(&out, d, p)
	c.checkClientCacheTime(d.ClientCacheTime, p)
	c.inherit(&out, d)
	c.capacityWeights(&out, p.Key("weightByCapacity"))
	c.checkInternalEndpoints(&out, d, p)
	c.warnIfNoEndpoints(&out, d, p)
	return out
}

// capacityWeights handles weightByCapacity by setting the capacity of one gateway for
// each endpoint. It uses unitCapacity only if every endpoint has it, because requests
// per second cannot be compared with gateway counts.
func (c *profileCompiler) capacityWeights(profile *routing.Profile, p *yamldoc.Path) {
	if !profile.ByCapacity {
		return
	}
	if profile.Method != routing.Weighted {
		c.r.Fail(p, "cannot be used with the %s method; it requires Weighted", profile.Method)
		return
	}
	units, without := make([]int, len(profile.Endpoints)), ""
	for i := range profile.Endpoints {
		e := &profile.Endpoints[i]
		at := slices.IndexFunc(c.out.Regions, func(r Region) bool { return e.Target.Kind == routing.TargetLocation && r.Name == e.Target.Location })
		if at >= 0 {
			units[i] = c.out.Regions[at].UnitRPS
		}
		if units[i] == 0 {
			without = string(e.Name)
		}
	}
	switch {
	case without == "":
		for i, unit := range units {
			profile.Endpoints[i].Unit = unit
		}
	case slices.Max(units) > 0:
		c.r.Warn(p, "endpoint %s has no unitCapacity, so all weights are based only on the number of healthy gateways", yamldoc.Quote(without))
	}
}

// warnIfNoEndpoints warns about an enabled profile that has no enabled endpoint.
func (c *profileCompiler) warnIfNoEndpoints(profile *routing.Profile, d *ProfileDocument, p *yamldoc.Path) {
	on := func(e EndpointDocument) bool { return e.EndpointStatus != yamldoc.Disabled }
	if d.ProfileStatus == yamldoc.Disabled || len(profile.Endpoints) > 0 && (len(d.Endpoints) == 0 || slices.ContainsFunc(d.Endpoints, on)) || d.Name == "" || c.r.HasErrorWithin(p) {
		return
	}
	hint := ""
	if len(d.Endpoints) == 0 && profile.Name != c.gatewayName() && len(c.doc.Locations) > 0 {
		hint = "; list its endpoints, because only the profile " + yamldoc.Quote(c.out.Name) + " uses every location by default"
	}
	c.r.Warn(p.Key("endpoints"), "no endpoint is enabled, so queries for %s are answered with NXDOMAIN%s", yamldoc.Quote(d.Name), hint)
}

// endpoints converts the endpoints of a profile, whose names are unique in it.
func (c *profileCompiler) endpoints(docs []EndpointDocument, method routing.Method,
	p *yamldoc.Path,
) []routing.Endpoint {
	out := slices.Grow([]routing.Endpoint(nil), len(docs))
	taken := map[string]int{}
	for i := range docs {
		name, at := docs[i].Name, p.Item(i)
		if odd := strings.IndexFunc(name, func(r rune) bool { return r == '/' || r < ' ' || r == 0x7f }); odd >= 0 {
			c.r.Fail(at.Key("name"), "%s contains %q; endpoint names must not contain slashes or control characters", yamldoc.Quote(name), name[odd])
		} else {
			c.r.Unique(taken, lower(name), i, at.Key("name"),
				"%s is already the name of endpoints[%d]; names must be unique within a profile", yamldoc.Quoted(name))
		}
		out = append(out, c.endpoint(&docs[i], method, at))
	}
	return out
}

// endpoints returns one endpoint per location of the document that is
// not Internal.
func (c *locationCompiler) endpoints() []routing.Endpoint {
	var out []routing.Endpoint
	for _, place := range c.out.Places {
		if place.Declared && !c.internal(place.Name) {
			out = append(out, locationEndpoint(place.Name, routing.ServeProbed))
		}
	}
	return out
}

func locationEndpoint(id routing.LocationName, serve routing.Serve) routing.Endpoint {
	return routing.Endpoint{
		Name:     routing.EndpointName(id),
		Target:   routing.Target{Kind: routing.TargetLocation, Location: id},
		Location: id,
		Serve:    serve,
	}
}

// endpoint converts one endpoint of the document.
func (c *profileCompiler) endpoint(d *EndpointDocument, method routing.Method, p *yamldoc.Path) routing.Endpoint {
	out := routing.Endpoint{
		Name:         routing.EndpointName(d.Name),
		Target:       c.target(d, p),
		Weight:       d.Weight,
		Priority:     d.Priority,
		Geo:          yamldoc.ParseEach(c.r, d.GeoMapping, p.Key("geoMapping"), routing.ParseGeoCode),
		MinChild:     d.MinChildEndpoints,
		MinChildIPv4: d.MinChildEndpointsIPv4,
		MinChildIPv6: d.MinChildEndpointsIPv6,
	}
	for i := range d.Subnets {
		if r, ok := c.subnet(&d.Subnets[i], p.Key("subnets").Item(i)); ok {
			out.Subnets = append(out.Subnets, r)
		}
	}
	if d.AlwaysServe == yamldoc.Enabled {
		out.Serve = routing.ServeAlways
	}
	c.endpointLocation(d, &out, p)
	c.rejectInapplicableKeys(d, method, p)
	c.checks.headers(d.CustomHeaders, p.Key("customHeaders"))
	return out
}

// target reads the target of an endpoint: target, location or profile.
func (c *profileCompiler) target(d *EndpointDocument, p *yamldoc.Path) routing.Target {
	switch {
	case c.r.HasError(p.Key("target")) || c.r.HasError(p.Key("location")) || c.r.HasError(p.Key("profile")):
		return routing.Target{}
	case d.Target+d.Location+d.Profile == "":
		c.r.Fail(p, "endpoint %s must have a target, a location or a profile", yamldoc.Quote(d.Name))
		return routing.Target{}
	case d.Target != "" && d.Profile != "":
		c.r.Fail(p, "endpoint %s cannot have both a target and a profile", yamldoc.Quote(d.Name))
		return routing.Target{}
	case d.AnswersGateways():
		return c.locations.target(c.locations.declared(d.Location, p.Key("location")))
	case d.Profile != "":
		return routing.Target{Kind: routing.TargetProfile, Profile: c.profileName(d.Profile)}
	}
	return yamldoc.Parsed(c.r, d.Target, p.Key("target"), netparse.Target)
}

// AnswersGateways reports whether an endpoint stands for the gateways of its location.
func (d *EndpointDocument) AnswersGateways() bool {
	return d.Location != "" && d.Target+d.Profile == ""
}

// endpointLocation sets the location of an endpoint. It adds a place to the plan if the
// location is not one of the service's.
func (c *profileCompiler) endpointLocation(d *EndpointDocument, out *routing.Endpoint, p *yamldoc.Path) {
	if out.Bound = d.Location != "" && !d.AnswersGateways(); out.Bound {
		c.locations.declared(d.Location, p.Key("location"))
	}
	p = p.Key("endpointLocation")
	if d.Location != "" {
		out.Location, _ = c.out.Names.Find(d.Location)
		if d.EndpointLocation != "" {
			c.r.Fail(p, "%s cannot be combined with location, which already says where the endpoint is", yamldoc.Quote(d.EndpointLocation))
		}
		return
	}
	if d.EndpointLocation == "" {
		return
	}
	out.Location = c.locations.idOf(d.EndpointLocation, p)
	if out.Location == "" {
		c.r.Fail(p, "%s must contain letters or digits, as in \"North Europe\"", yamldoc.Quote(d.EndpointLocation))
		return
	}
	if _, known := c.locations.places[out.Location]; !known {
		c.locations.addPlace(Place{Name: out.Location}, d.EndpointLocation, p)
	}
}

// rejectInapplicableKeys reports keys that do not apply to this kind of endpoint.
func (c *profileCompiler) rejectInapplicableKeys(d *EndpointDocument, method routing.Method, p *yamldoc.Path) {
	nested, target := d.Profile != "", d.Target != ""
	id, _ := c.out.Names.Find(d.Location)
	internal := c.locations.internal(id) && d.AnswersGateways()
	fields := []struct {
		name    string
		present bool
		where   string
	}{
		{"alwaysServe", d.AlwaysServe == yamldoc.Enabled && nested, "it applies only to target and location endpoints"},
		{"alwaysServe", d.AlwaysServe == yamldoc.Enabled && internal, "it does not apply to Internal locations"},
		{"minChildEndpoints", d.MinChildEndpoints != 0 && !nested, "it applies only to nested profiles"},
		{"minChildEndpointsIPv4", d.MinChildEndpointsIPv4 != 0 && !nested, "it applies only to nested profiles"},
		{"minChildEndpointsIPv6", d.MinChildEndpointsIPv6 != 0 && !nested, "it applies only to nested profiles"},
		{"customHeaders", len(d.CustomHeaders) > 0 && !target, "it applies only to target endpoints; for a location, use monitorConfig.customHeaders"},
		{"monitorConfig", d.MonitorConfig != nil && nested, "a nested profile has its own health checks"},
		{"monitorConfig", d.MonitorConfig != nil && d.AlwaysServe == yamldoc.Enabled, "alwaysServe turns health checks off"},
	}
	for _, f := range fields {
		if f.present {
			c.r.Fail(p.Key(f.name), "cannot be set on endpoint %s of this %s profile; %s", yamldoc.Quote(d.Name), method,
				f.where)
		}
	}
}

// subnet parses a client range, given as a first address with either a prefix length or
// a last address.
func (c *profileCompiler) subnet(d *SubnetDocument, p *yamldoc.Path) (out routing.AddrRange, ok bool) {
	first, err := netparse.ClientAddr(d.First)
	switch {
	case !c.r.Check(p.Key("first"), err):
	case c.r.HasError(p.Key("scope")) || c.r.HasError(p.Key("last")):
	case (d.Scope == nil) == (d.Last == ""):
		c.r.Fail(p, "the range that starts at %s must have exactly one of scope and last", d.First)
	case d.Scope != nil:
		prefix := netip.PrefixFrom(first, *d.Scope)
		switch {
		case !prefix.IsValid():
			c.r.Fail(p.Key("scope"), "%d: must be between 0 and %d", *d.Scope, first.BitLen())
		case prefix != prefix.Masked():
			c.r.Fail(p.Key("first"), "%s is not the first address of a /%d network; did you mean %s?", first, *d.Scope, prefix.Masked().Addr())
		default:
			return routing.AddrRange{First: first, Last: routing.LastAddr(prefix)}, true
		}
	default:
		last, err := netparse.ClientAddr(d.Last)
		if err == nil && last.BitLen() == first.BitLen() && !last.Less(first) {
			return routing.AddrRange{First: first, Last: last}, true
		}
		c.r.Fail(p.Key("last"), "%s must be an address of the same family as first (%s), and must not be lower", yamldoc.Quote(d.Last), d.First)
	}
	return routing.AddrRange{}, false
}

// origin records where a profile of the plan is defined, for error messages.
type origin struct {
	at        *yamldoc.Path
	doc       *ProfileDocument // nil for a generated profile
	node      bool             // generated for a registered gateway
	endpoints map[routing.EndpointName]*yamldoc.Path
}
