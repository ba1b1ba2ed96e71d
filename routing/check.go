package routing

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Check returns all errors and warnings for a plan. A plan without errors can be built
// and published.
func Check(p *Plan) Issues {
	c := &checker{plan: p, profiles: map[ProfileName]*Profile{}, locations: map[LocationName]*Location{}, trees: map[ProfileName]answerKinds{}}
	c.locationNames()
	c.profileNames()
	for i := range p.Profiles {
		c.profile(&p.Profiles[i])
	}
	if len(c.issues.Errors()) > 0 {
		// The remaining checks follow references to profiles and locations, so those must be valid.
		return c.issues
	}
	c.nesting()
	if len(c.issues.Errors()) > 0 {
		return c.issues
	}
	for i := range p.Profiles {
		c.kinds(&p.Profiles[i])
		c.families(&p.Profiles[i])
		c.minimums(&p.Profiles[i])
	}
	return c.issues
}

type checker struct {
	plan      *Plan
	profiles  map[ProfileName]*Profile
	locations map[LocationName]*Location
	// trees holds the record types that each profile can return, including through its nested
	// profiles. The nesting method fills it.
	trees map[ProfileName]answerKinds

	issues Issues
}

func (c *checker) add(p *Profile, e *Endpoint, field string, value any, format string, args ...any) {
	i := Issue{Profile: p.Name, Field: field, Value: fmt.Sprint(value), Problem: fmt.Sprintf(format, args...)}
	if e != nil {
		i.Endpoint = e.Name
	}
	c.issues = append(c.issues, i)
}

func (c *checker) warn(p *Profile, e *Endpoint, field string, value any, format string, args ...any) {
	c.add(p, e, field, value, format, args...)
	c.issues[len(c.issues)-1].Warning = true
}

// inRange adds an issue if value is outside [low, high].
func (c *checker) inRange(p *Profile, e *Endpoint, field string, value, low, high int) {
	if value < low || value > high {
		c.add(p, e, field, value, "must be between %d and %d", low, high)
	}
}

func (c *checker) locationNames() {
	if len(c.plan.Locations) > int(NoLocation) {
		c.issues = append(c.issues, Issue{Field: "locations", Value: strconv.Itoa(len(c.plan.Locations)), Problem: fmt.Sprintf("must have at most %d entries", NoLocation)})
	}
	for i := range c.plan.Locations {
		l := &c.plan.Locations[i]
		if !l.Name.Valid() {
			c.issues = append(c.issues, Issue{Field: "locations", Value: string(l.Name), Problem: "must contain only the letters a to z and digits"})
		}
		if c.locations[l.Name] != nil {
			c.issues = append(c.issues, Issue{Field: "locations", Value: l.Display, Problem: fmt.Sprintf("another location already has the ID %q", l.Name)})
		}
		c.locations[l.Name] = l
	}
}

func (c *checker) profileNames() {
	for i := range c.plan.Profiles {
		p := &c.plan.Profiles[i]
		if c.profiles[p.Name] != nil {
			c.add(p, nil, "name", p.Name, "another profile already has this name")
		}
		c.profiles[p.Name] = p
	}
}

func (c *checker) profile(p *Profile) {
	if p.Method >= methodCount {
		c.add(p, nil, "trafficRoutingMethod", p.Method, "must be one of %v", Methods())
		return
	}
	if p.TTL > math.MaxInt32 {
		c.add(p, nil, "ttl", p.TTL, "must be between 0 and %d seconds", math.MaxInt32)
	}
	if len(p.Endpoints) > MaxEndpoints {
		c.add(p, nil, "endpoints", len(p.Endpoints), "must have at most %d entries", MaxEndpoints)
	}
	names := map[EndpointName]bool{}
	targets := map[Target]EndpointName{}
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if names[e.Name] {
			c.add(p, e, "name", e.Name, "another endpoint in this profile already has this name")
		}
		names[e.Name] = true
		if first, twice := targets[e.Target]; twice && e.Target.Kind == TargetAddress {
			c.add(p, e, "target", e.Target.Addr, "endpoint %q already has this address; an address can appear only once in a profile", first)
		}
		targets[e.Target] = e.Name
		c.target(p, e)
		c.inRange(p, e, "weight", e.Weight, 0, MaxWeight)
		c.inRange(p, e, "priority", e.Priority, 0, MaxPriority)
	}
	if check := algorithms()[p.Method].check; check != nil {
		check(c, p)
	}
}

func (c *checker) target(p *Profile, e *Endpoint) {
	switch t := &e.Target; t.Kind {
	case TargetName:
		if t.Name == "" {
			c.add(p, e, "target", "", "must be a host name or an IP address")
		}
	case TargetAddress:
		if !t.Addr.IsValid() || t.Addr.Is4In6() || t.Addr.Zone() != "" {
			c.add(p, e, "target", t.Addr, "must be an IPv4 or IPv6 address that is not IPv4-mapped and has no zone")
		}
	case TargetLocation, TargetGateway:
		if c.locations[t.Location] == nil {
			c.add(p, e, "location", t.Location, "no such location")
		}
	case TargetProfile:
		if c.profiles[t.Profile] == nil {
			c.add(p, e, "profile", t.Profile, "no such profile")
		}
		if e.Serve != ServeProbed {
			c.add(p, e, "alwaysServe", "Enabled", "not allowed for a nested profile, whose health depends on its own endpoints")
		}
	}
}

// display formats the target for error messages.
func (t *Target) display() string {
	switch t.Kind {
	case TargetAddress:
		return t.Addr.String()
	case TargetLocation:
		return string(t.Location)
	case TargetGateway:
		return t.Node
	case TargetProfile:
		return string(t.Profile)
	case TargetName:
	}
	return t.Name
}

// nesting rejects profiles that are nested in themselves or nested too deeply. It also stores the
// record types of each profile in c.trees.
func (c *checker) nesting() {
	depth := map[ProfileName]int{}
	var visit func(name ProfileName, path []string) int
	visit = func(name ProfileName, path []string) int {
		p := c.profiles[name]
		if slices.Contains(path, string(name)) {
			c.add(p, nil, "endpoints", "", "the profile is nested in itself: %s", strings.Join(append(path, string(name)), " > "))
			return 0
		}
		if d, done := depth[name]; done {
			return d
		}
		d := 1
		for i := range p.Endpoints {
			if t := &p.Endpoints[i].Target; t.Kind == TargetProfile {
				d = max(d, 1+visit(t.Profile, append(slices.Clone(path), string(name))))
			}
		}
		depth[name] = d
		c.trees[name] = c.profileKinds(p)
		return d
	}
	for i := range c.plan.Profiles {
		p := &c.plan.Profiles[i]
		if d := visit(p.Name, nil); d == MaxDepth+1 {
			c.add(p, nil, "endpoints", "", "profiles are nested %d levels deep, but the limit is %d", d, MaxDepth)
		}
	}
}

// kinds rejects a profile that mixes host names and addresses, including those of nested profiles.
func (c *checker) kinds(p *Profile) {
	var name, address string
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		a := c.endpointKinds(p, e)
		if a.name && a.address {
			continue // already reported for the nested profile
		}
		if a.name {
			name = string(e.Name)
		}
		if a.address {
			address = string(e.Name)
		}
	}
	if name != "" && address != "" {
		c.add(p, nil, "endpoints", "", "endpoint %q is a host name, but endpoint %q has IP addresses; "+
			"use only one kind, or set flatten: true to resolve host names to addresses", name, address)
	}
}

// answerKinds describes the DNS record types that an endpoint or profile can return, judging by the
// plan alone.
type answerKinds struct {
	// name is true if an answer can be a host name, and address is true if it can hold IP
	// addresses. Both are false for a profile without endpoints.
	name, address bool

	families Answers
	// known is false if the plan does not determine the address families, as with a host name.
	known bool
}

// endpointKinds returns the kinds of records that an endpoint can return.
func (c *checker) endpointKinds(p *Profile, e *Endpoint) answerKinds {
	if e.Target.ByHost {
		return answerKinds{name: true}
	}
	switch e.Target.Kind {
	case TargetName:
		return answerKinds{name: !p.Flatten, address: p.Flatten}
	case TargetAddress:
		return answerKinds{address: true, families: Answers{IPv4: e.Target.Addr.Is4(), IPv6: e.Target.Addr.Is6()}, known: true}
	case TargetLocation:
		families := c.locations[e.Target.Location].Families
		return answerKinds{address: true, families: families, known: families != Answers{}}
	case TargetProfile:
		return c.trees[e.Target.Profile]
	case TargetGateway:
	}
	return answerKinds{address: true}
}

// profileKinds returns the kinds of records that a profile can return. Its nested profiles must
// already be in c.trees.
func (c *checker) profileKinds(p *Profile) (tree answerKinds) {
	var f familyCoverage
	for i := range p.Endpoints {
		a := c.endpointKinds(p, &p.Endpoints[i])
		tree.name, tree.address = tree.name || a.name, tree.address || a.address
		if a.known {
			f.add(a.families)
		}
	}
	if tree.known = f.known > 0 && f.known == len(p.Endpoints); tree.known {
		tree.families = f.every
		if p.PartialFamilies || algorithms()[p.Method].perFamily {
			tree.families = f.some
		}
	}
	return tree
}

// familyCoverage tracks the intersection (every) and the union (some) of the endpoints' address
// families.
type familyCoverage struct {
	every, some Answers
	known       int
}

func (f *familyCoverage) add(a Answers) {
	if f.known++; f.known == 1 {
		f.every = a
	}
	f.every = Answers{IPv4: f.every.IPv4 && a.IPv4, IPv6: f.every.IPv6 && a.IPv6}
	f.some = Answers{IPv4: f.some.IPv4 || a.IPv4, IPv6: f.some.IPv6 || a.IPv6}
}

// families reports a profile whose endpoints have different address families.
func (c *checker) families(p *Profile) {
	if p.PartialFamilies || algorithms()[p.Method].perFamily {
		return
	}
	var f familyCoverage
	var having [2][]string // names of the endpoints that have an address in each Family
	for i := range p.Endpoints {
		a := c.endpointKinds(p, &p.Endpoints[i])
		if !a.known {
			continue
		}
		f.add(a.families)
		if a.families.IPv4 {
			having[IPv4] = append(having[IPv4], string(p.Endpoints[i].Name))
		}
		if a.families.IPv6 {
			having[IPv6] = append(having[IPv6], string(p.Endpoints[i].Name))
		}
	}
	v4, v6 := strings.Join(having[IPv4], ", "), strings.Join(having[IPv6], ", ")
	switch {
	case f.every == f.some:
	case !f.every.IPv4 && !f.every.IPv6:
		c.add(p, nil, "endpoints", "", "IPv4 endpoints (%s) and IPv6 endpoints (%s) are mixed, so neither A nor AAAA queries could be answered for all clients; "+
			"use one address family, use the MultiValue method, or set partialFamilies: true", v4, v6)
	case f.every.IPv4:
		c.warn(p, nil, "endpoints", "", "AAAA queries get an empty answer, because only some endpoints have an IPv6 address (%s)", v6)
	default:
		c.warn(p, nil, "endpoints", "", "A queries get an empty answer, because only some endpoints have an IPv4 address (%s)", v4)
	}
}

// minimums warns if minChildEndpoints or one of its variants exceeds the number of endpoints in the
// nested profile.
func (c *checker) minimums(p *Profile) {
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if e.Target.Kind != TargetProfile {
			continue
		}
		n := len(c.profiles[e.Target.Profile].Endpoints)
		for _, m := range []struct {
			field string
			value int
		}{{"minChildEndpoints", e.MinChild}, {"minChildEndpointsIPv4", e.MinChildIPv4}, {"minChildEndpointsIPv6", e.MinChildIPv6}} {
			if m.value < 0 {
				c.add(p, e, m.field, m.value, "must be at least 1")
			}
			if m.value > n {
				c.warn(p, e, m.field, m.value, "the nested profile has only %d endpoints, so this endpoint will always be Degraded", n)
			}
		}
	}
}

// Issue is an error or a warning about a plan.
type Issue struct {
	Profile  ProfileName  // empty if the issue concerns the plan's locations
	Endpoint EndpointName // empty if the issue concerns the profile itself
	// Field is the configuration key that has the problem, such as "ttl".
	Field string

	Value string
	// Problem describes what is wrong and which values are allowed.
	Problem string
	// Warning is true if the plan can be built despite the issue.
	Warning bool
}

// String formats the issue on one line.
func (i Issue) String() string {
	var b strings.Builder
	if i.Profile != "" {
		fmt.Fprintf(&b, "profile %q: ", i.Profile)
	}
	if i.Endpoint != "" {
		fmt.Fprintf(&b, "endpoint %q: ", i.Endpoint)
	}
	fmt.Fprintf(&b, "%s", i.Field)
	if i.Value != "" {
		fmt.Fprintf(&b, " %q", i.Value)
	}
	b.WriteString(": " + i.Problem)
	return b.String()
}

// Issues lists the errors and warnings for a plan.
type Issues []Issue

// Error implements error. It puts each issue on its own line.
func (is Issues) Error() string {
	lines := make([]string, len(is))
	for i := range is {
		lines[i] = is[i].String()
	}
	return strings.Join(lines, "\n")
}

// Errors returns the issues that are not warnings.
func (is Issues) Errors() Issues {
	return slices.DeleteFunc(slices.Clone(is), func(i Issue) bool { return i.Warning })
}
