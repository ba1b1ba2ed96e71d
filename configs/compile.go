package configs

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// compiler turns a service document into a Service and reports inconsistencies
// between its values. Invalid single values are reported already.
type compiler struct {
	doc     *ServiceDocument
	bundle  *Bundle
	r       *report
	options Options

	out     *Service
	zone    dnswire.Name                                 // empty if the document's is invalid
	places  map[routing.LocationName]int                 // position in out.Plan.Locations
	origins []origin                                     // by position in out.Plan.Profiles
	byName  map[routing.ProfileName]int                  // position in out.Plan.Profiles
	remote  []*path                                      // where a missing coordinate is reported, by place
	listed  []*path                                      // places of gateways in the document, by position in out.Gateways; nil: registered
	inside  map[routing.LocationName][]routing.AddrRange // client networks of Internal locations

	hosts     map[routing.LocationName]hostUse // of locations whose listed gateways have host names
	addressed map[routing.ProfileName]bool     // profiles that must answer addresses

	backendAt   map[string]int    // position in doc.Backends, by name in lower case
	namedValues map[string]string // by name
	hidden      map[string]string // names of secrets behind named values, by name
	used        []string          // secrets of the present backend
}

// origin is the source of a profile of the plan.
type origin struct {
	at        *path
	doc       *ProfileDocument // nil: implied
	node      bool             // implied by a registered gateway
	endpoints map[routing.EndpointName]*path
}

// Compile checks the document as a whole and converts it. The error is Problems
// with everything that is wrong, from the form of single values to the graph of
// profiles; warnings are part of the Service. Compile may be called again; it
// must not run twice at the same time on one Bundle.
func (b *Bundle) Compile(o Options) (*Service, error) {
	r := *b.r // the bundle may be compiled again
	r.problems, r.seen = slices.Clone(r.problems), maps.Clone(r.seen)
	c := &compiler{
		doc: &b.doc, bundle: b, r: &r, options: o,
		out:    &Service{Hash: b.Hash, Plan: &routing.Plan{}, HTTPS: map[routing.EndpointID]dnsserver.ServiceBinding{}, BackendSecrets: map[string][]string{}, Names: routing.LocationNames{}},
		places: map[routing.LocationName]int{},
		byName: map[routing.ProfileName]int{},
		inside: map[routing.LocationName][]routing.AddrRange{},
		hosts:  map[routing.LocationName]hostUse{},

		backendAt: map[string]int{}, namedValues: map[string]string{}, hidden: map[string]string{},
	}
	c.out.Derived = map[routing.ProfileName]bool{}
	c.out.Name = lower(b.doc.Name)
	c.r.check(top("name"), checkLabel(c.out.Name))
	c.zone = parsed(c.r, b.doc.Zone, top("zone"), dnswire.ParseHostName)
	c.locations()
	c.registered()
	c.staffed()
	c.writers()
	c.profiles()
	c.implied()
	c.distances()
	c.zones()
	c.monitors()
	c.bindings()
	c.overrides()
	c.learning()
	c.safety()
	c.allowedRemovals()
	c.drills()
	c.updates()
	c.named()
	c.autoscale()
	c.backends()
	c.apis()
	c.warnOfBypass()
	c.listeners()
	c.certificates()
	c.notifications()
	c.check()
	c.unbound()
	if b.doc.Geo.Latency != "" {
		c.out.Latency = b.file(b.doc.Geo.Latency)
	}
	c.out.Warnings = c.r.sorted()
	if c.out.Warnings.Fatal() {
		return nil, c.out.Warnings
	}
	return c.out, nil
}

// gatewayName is the name of the gateway profile.
func (c *compiler) gatewayName() routing.ProfileName { return routing.ProfileName(c.out.Name) }

// label checks the name of entry i of a list: a unique DNS label.
func (c *compiler) label(name string, taken map[string]int, i int, p *path) {
	if c.r.check(p, checkLabel(name)) {
		c.r.once(taken, name, i, p, "%s is already the name of %s[%d]; names must be unique", quote(name), p.up.up.name)
	}
}

// duration checks that a duration the document has is in range.
func (c *compiler) duration(d Duration, most time.Duration, p *path) time.Duration {
	if _, given := c.r.root.find(p); given {
		c.r.span(time.Duration(d), time.Millisecond, most, p)
	}
	return time.Duration(d)
}

// within returns a duration of the document, or the usual one, and checks that
// it is in range.
func (c *compiler) within(d Duration, usual, least, most time.Duration, p *path) time.Duration {
	if _, given := c.r.root.find(p); !given || c.r.broken(p) {
		return usual
	}
	c.r.span(time.Duration(d), least, most, p)
	return time.Duration(d)
}

// safety checks that the document leaves enough locations enabled.
func (c *compiler) safety() {
	p := top("safety").key("minEnabledLocations")
	declared, enabled := len(c.out.Switches.Locations), 0
	for i, s := range c.out.Switches.Locations {
		switch {
		case !c.out.Places[i].Declared:
			declared--
		case s == routing.On:
			enabled++
		}
	}
	c.out.MaxShift = cmp.Or(int(c.doc.Safety.MaxShiftPerMinute), 100)
	least := orDefault(c.doc.Safety.MinEnabledLocations, min(1, declared))
	c.out.MinEnabledLocations = least
	switch {
	case least > declared:
		c.r.fail(p, "%d is more than the number of locations (%d); must be between 0 and %d", least, declared, declared)
	case enabled < least:
		if c.doc.Safety.MinEnabledLocations == nil {
			p = top("locations")
		}
		c.r.fail(p, "%d of %d locations are enabled, but safety.minEnabledLocations requires at least %d", enabled, declared, least)
	}
}

// check converts routing's issues with the plan to places of the document.
// Names are checked here already, and consequences of an error reported before
// are left out.
func (c *compiler) check() {
	var found routing.Issues
	for _, issue := range routing.Check(c.out.Plan) {
		if issue.Field != "name" && issue.Field != "locations" && !c.follows(&issue) {
			found = append(found, issue)
		}
	}
	for i := range found {
		p := c.issuePath(&found[i])
		message := found[i].Problem
		if found[i].Value != "" {
			message = found[i].Value + ": " + found[i].Problem
		}
		c.r.add(c.r.place(p), p.String(), found[i].Warning, message)
	}
}

// follows reports whether the document already has an error at the place of the
// issue, or in the endpoint around it.
func (c *compiler) follows(issue *routing.Issue) bool {
	at := c.issuePath(issue)
	if at == nil {
		return c.r.problems.Fatal()
	}
	if c.r.brokenBelow(at) || c.r.broken(at.up) {
		return true
	}
	profile := c.origins[c.byName[issue.Profile]].at
	if c.r.broken(profile.key("trafficRoutingMethod")) {
		return true
	}
	_, exact := c.r.root.find(at)
	return !exact && issue.Endpoint == "" && c.r.brokenBelow(profile.key("endpoints"))
}

// issuePath returns the place of an issue: the field if the document has it,
// else the value around it.
func (c *compiler) issuePath(issue *routing.Issue) *path {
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
	return c.entry(p.key(issue.Field), issue.Value)
}

// entry returns the entry of the list at p that has this text; p itself if
// there is none.
func (c *compiler) entry(p *path, text string) *path {
	found, exact := c.r.root.find(p)
	if i := found.index(text); exact && i >= 0 {
		return p.item(i)
	}
	return p
}
