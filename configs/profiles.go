package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"meridian/internal/network/dnswire"
	"meridian/routing"
	"meridian/routing/geo"
)

// profiles converts the profiles of the document.
func (c *compiler) profiles() {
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
		d, p := &c.doc.Profiles[i], top("profiles").item(i)
		c.checkProfileName(d.Name, p.key("name"))
		c.addProfile(c.profile(c.profileName(d.Name), d, p), origin{at: p, doc: d})
	}
}

// addProfile appends a profile of the plan.
func (c *compiler) addProfile(profile routing.Profile, o origin) {
	if _, taken := c.byName[profile.Name]; !taken {
		c.byName[profile.Name] = len(c.out.Plan.Profiles)
	}
	var d ProfileDocument
	if o.doc != nil {
		d = *o.doc
	} else if profile.Name != c.gatewayName() {
		c.out.Derived[profile.Name] = true
	}
	o.endpoints = make(map[routing.EndpointName]*path, len(profile.Endpoints))
	for i, e := range profile.Endpoints {
		o.endpoints[e.Name] = o.at
		status := Unset
		if len(d.Endpoints) > 0 {
			o.endpoints[e.Name] = o.at.key("endpoints").item(i)
			status = d.Endpoints[i].EndpointStatus
		}
		c.out.Switches.Endpoints = append(c.out.Switches.Endpoints, switchOf(status))
	}
	c.out.Plan.Profiles = append(c.out.Plan.Profiles, profile)
	c.origins = append(c.origins, o)
	c.out.Switches.Profiles = append(c.out.Switches.Profiles, switchOf(d.ProfileStatus))
}

func switchOf(t Toggle) routing.Switch {
	if t == Disabled {
		return routing.Off
	}
	return routing.On
}

// profile converts one profile of the document.
func (c *compiler) profile(name routing.ProfileName, d *ProfileDocument, p *path) routing.Profile {
	method, _ := routing.ParseMethod(cmp.Or(d.TrafficRoutingMethod, "Performance"))
	out := routing.Profile{
		Name:            name,
		Method:          method,
		MaxReturn:       orDefault(d.MaxReturn, 0),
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
		c.r.fail(p.key("sameEndpoint"), "requires partialFamilies: true and a method other than MultiValue")
	}
	if d.SteerToStandby && method != routing.Priority {
		c.r.fail(p.key("steerToStandby"), "true cannot be used with the %s method; steerToStandby requires Priority", method)
	}
	switch {
	case method == routing.MultiValue && d.MaxReturn != nil && out.MaxReturn == 0:
		c.r.fail(p.key("maxReturn"), "0 cannot be used with MultiValue; must be between 1 and %d", routing.MaxReturn)
	case method != routing.MultiValue && out.MaxReturn != 0:
		c.r.fail(p.key("maxReturn"), "%d cannot be used with the %s method; maxReturn requires MultiValue", out.MaxReturn, method)
		out.MaxReturn = 0
	}
	c.checkMonitorConfigs(d, name == c.gatewayName(), p)
	if len(d.Endpoints) == 0 && name == c.gatewayName() {
		out.Endpoints = c.locationEndpoints()
	} else {
		out.Endpoints = c.endpoints(d.Endpoints, method, p.key("endpoints"))
	}
	c.singleActive(&out, d, p)
	c.checkClientCacheTime(d.ClientCacheTime, p)
	c.inherit(&out, d)
	c.capacityWeights(&out, p.key("weightByCapacity"))
	c.checkInternalEndpoints(&out, d, p)
	c.warnIfNoEndpoints(&out, d, p)
	return out
}

// capacityWeights handles weightByCapacity by setting the capacity of one gateway for
// each endpoint. It uses unitCapacity only if every endpoint has it, because requests
// per second cannot be compared with gateway counts.
func (c *compiler) capacityWeights(profile *routing.Profile, p *path) {
	if !profile.ByCapacity {
		return
	}
	if profile.Method != routing.Weighted {
		c.r.fail(p, "cannot be used with the %s method; it requires Weighted", profile.Method)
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
		c.r.warn(p, "endpoint %s has no unitCapacity, so all weights are based only on the number of healthy gateways", quote(without))
	}
}

// warnIfNoEndpoints warns about an enabled profile that has no enabled endpoint.
func (c *compiler) warnIfNoEndpoints(profile *routing.Profile, d *ProfileDocument, p *path) {
	on := func(e EndpointDocument) bool { return e.EndpointStatus != Disabled }
	if d.ProfileStatus == Disabled || len(profile.Endpoints) > 0 && (len(d.Endpoints) == 0 || slices.ContainsFunc(d.Endpoints, on)) || d.Name == "" || c.r.hasErrorWithin(p) {
		return
	}
	c.r.warn(p.key("endpoints"), "no endpoint is enabled, so queries for %s are answered with NXDOMAIN", quote(d.Name))
}

// endpoints converts the endpoints of a profile, whose names are unique in it.
func (c *compiler) endpoints(docs []EndpointDocument, method routing.Method, p *path) []routing.Endpoint {
	out := slices.Grow([]routing.Endpoint(nil), len(docs))
	taken := map[string]int{}
	for i := range docs {
		name, at := docs[i].Name, p.item(i)
		if odd := strings.IndexFunc(name, func(r rune) bool { return r == '/' || r < ' ' || r == 0x7f }); odd >= 0 {
			c.r.fail(at.key("name"), "%s contains %q; endpoint names must not contain slashes or control characters", quote(name), name[odd])
		} else {
			c.r.unique(taken, lower(name), i, at.key("name"), "%s is already the name of endpoints[%d]; names must be unique within a profile", quote(name))
		}
		out = append(out, c.endpoint(&docs[i], method, at))
	}
	return out
}

// locationEndpoints returns one endpoint per location of the document that is
// not Internal.
func (c *compiler) locationEndpoints() []routing.Endpoint {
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
func (c *compiler) endpoint(d *EndpointDocument, method routing.Method, p *path) routing.Endpoint {
	out := routing.Endpoint{
		Name:         routing.EndpointName(d.Name),
		Target:       c.target(d, p),
		Weight:       d.Weight,
		Priority:     d.Priority,
		Geo:          parseEach(c.r, d.GeoMapping, p.key("geoMapping"), routing.ParseGeoCode),
		MinChild:     d.MinChildEndpoints,
		MinChildIPv4: d.MinChildEndpointsIPv4,
		MinChildIPv6: d.MinChildEndpointsIPv6,
	}
	for i := range d.Subnets {
		if r, ok := c.subnet(&d.Subnets[i], p.key("subnets").item(i)); ok {
			out.Subnets = append(out.Subnets, r)
		}
	}
	if d.AlwaysServe == Enabled {
		out.Serve = routing.ServeAlways
	}
	c.endpointLocation(d, &out, p)
	c.rejectInapplicableKeys(d, method, p)
	c.headers(d.CustomHeaders, p.key("customHeaders"))
	return out
}

// target reads the target of an endpoint: target, location or profile.
func (c *compiler) target(d *EndpointDocument, p *path) routing.Target {
	switch {
	case c.r.hasError(p.key("target")) || c.r.hasError(p.key("location")) || c.r.hasError(p.key("profile")):
		return routing.Target{}
	case d.Target+d.Location+d.Profile == "":
		c.r.fail(p, "endpoint %s must have a target, a location or a profile", quote(d.Name))
		return routing.Target{}
	case d.Target != "" && d.Profile != "":
		c.r.fail(p, "endpoint %s cannot have both a target and a profile", quote(d.Name))
		return routing.Target{}
	case d.answersGateways():
		return c.locationTarget(c.declared(d.Location, p.key("location")))
	case d.Profile != "":
		return routing.Target{Kind: routing.TargetProfile, Profile: c.profileName(d.Profile)}
	}
	return parsed(c.r, d.Target, p.key("target"), parseTarget)
}

// answersGateways reports whether an endpoint stands for the gateways of its location.
func (d *EndpointDocument) answersGateways() bool {
	return d.Location != "" && d.Target+d.Profile == ""
}

// parseTarget reads a target that is a host name or an address.
func parseTarget(text string) (routing.Target, error) {
	if strings.ContainsAny(text, ":/[]%") || !strings.ContainsAny(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") {
		a, err := parseAddr(text)
		if err != nil {
			err = fmt.Errorf("%s must be a host name or a unicast IP address, without a scheme, port or path", quote(text))
		}
		return routing.Target{Kind: routing.TargetAddress, Addr: a}, err
	}
	name, err := dnswire.ParseHostName(text)
	return routing.Target{Kind: routing.TargetName, Name: string(name)}, err
}

// endpointLocation sets the location of an endpoint. It adds a place to the plan if the
// location is not one of the service's.
func (c *compiler) endpointLocation(d *EndpointDocument, out *routing.Endpoint, p *path) {
	if out.Bound = d.Location != "" && !d.answersGateways(); out.Bound {
		c.declared(d.Location, p.key("location"))
	}
	p = p.key("endpointLocation")
	if d.Location != "" {
		out.Location, _ = c.out.Names.Find(d.Location)
		if d.EndpointLocation != "" {
			c.r.fail(p, "%s cannot be combined with location, which already says where the endpoint is", quote(d.EndpointLocation))
		}
		return
	}
	if d.EndpointLocation == "" {
		return
	}
	out.Location = c.locationOf(d.EndpointLocation, p)
	if out.Location == "" {
		c.r.fail(p, "%s must contain letters or digits, as in \"North Europe\"", quote(d.EndpointLocation))
		return
	}
	if _, known := c.places[out.Location]; !known {
		c.addPlace(Place{Place: geo.Place{Name: out.Location}}, d.EndpointLocation, p)
	}
}

// rejectInapplicableKeys reports keys that do not apply to this kind of endpoint.
func (c *compiler) rejectInapplicableKeys(d *EndpointDocument, method routing.Method, p *path) {
	nested, target := d.Profile != "", d.Target != ""
	id, _ := c.out.Names.Find(d.Location)
	internal := c.internal(id) && d.answersGateways()
	fields := []struct {
		name    string
		present bool
		where   string
	}{
		{"alwaysServe", d.AlwaysServe == Enabled && nested, "it applies only to target and location endpoints"},
		{"alwaysServe", d.AlwaysServe == Enabled && internal, "it does not apply to Internal locations"},
		{"minChildEndpoints", d.MinChildEndpoints != 0 && !nested, "it applies only to nested profiles"},
		{"minChildEndpointsIPv4", d.MinChildEndpointsIPv4 != 0 && !nested, "it applies only to nested profiles"},
		{"minChildEndpointsIPv6", d.MinChildEndpointsIPv6 != 0 && !nested, "it applies only to nested profiles"},
		{"customHeaders", len(d.CustomHeaders) > 0 && !target, "it applies only to target endpoints; for a location, use monitorConfig.customHeaders"},
		{"monitorConfig", d.MonitorConfig != nil && nested, "a nested profile has its own health checks"},
		{"monitorConfig", d.MonitorConfig != nil && d.AlwaysServe == Enabled, "alwaysServe turns health checks off"},
	}
	for _, f := range fields {
		if f.present {
			c.r.fail(p.key(f.name), "cannot be set on endpoint %s of this %s profile; %s", quote(d.Name), method, f.where)
		}
	}
}

// subnet parses a client range, given as a first address with either a prefix length or
// a last address.
func (c *compiler) subnet(d *SubnetDocument, p *path) (out routing.AddrRange, ok bool) {
	first, err := parseClientAddr(d.First)
	switch {
	case !c.r.check(p.key("first"), err):
	case c.r.hasError(p.key("scope")) || c.r.hasError(p.key("last")):
	case (d.Scope == nil) == (d.Last == ""):
		c.r.fail(p, "the range that starts at %s must have exactly one of scope and last", d.First)
	case d.Scope != nil:
		prefix := netip.PrefixFrom(first, *d.Scope)
		switch {
		case !prefix.IsValid():
			c.r.fail(p.key("scope"), "%d: must be between 0 and %d", *d.Scope, first.BitLen())
		case prefix != prefix.Masked():
			c.r.fail(p.key("first"), "%s is not the first address of a /%d network; did you mean %s?", first, *d.Scope, prefix.Masked().Addr())
		default:
			return routing.AddrRange{First: first, Last: lastOf(prefix)}, true
		}
	default:
		last, err := parseClientAddr(d.Last)
		if err == nil && last.BitLen() == first.BitLen() && !last.Less(first) {
			return routing.AddrRange{First: first, Last: last}, true
		}
		c.r.fail(p.key("last"), "%s must be an address of the same family as first (%s), and must not be lower", quote(d.Last), d.First)
	}
	return routing.AddrRange{}, false
}
