package configs

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/routing"
)

// ProfileResolving returns the profile that answers DNS queries for a host in the served zones.
func (s *Service) ProfileResolving(host string) (routing.ProfileID, bool) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	id, match := s.ProfileOf(host)
	return id, match == HostDeclared && (s.hostIndex.existing[host] || s.hostIndex.encloser(host) != "")
}

// residencyCheck finds the ways in which clients could leave a residency boundary.
type residencyCheck struct {
	*hostCompiler
	backendByName map[string]*backend.Backend
	poolByName    map[string]*backend.Pool
}

// checkResidency rejects nesting that fails over out of a boundary, and warns about
// destinations whose location is unknown. It needs an otherwise valid plan.
func (c *hostCompiler) checkResidency() {
	if c.r.Failed() || !slices.ContainsFunc(c.out.Plan.Profiles, func(p routing.Profile) bool { return p.Residency }) {
		return
	}
	r := residencyCheck{c, map[string]*backend.Backend{}, map[string]*backend.Pool{}}
	for i := range c.out.Backends {
		r.backendByName[lower(c.out.Backends[i].Name)] = &c.out.Backends[i]
	}
	for i := range c.out.Pools {
		r.poolByName[lower(c.out.Pools[i].Name)] = &c.out.Pools[i]
	}
	for id := range routing.ProfileID(len(c.doc.Profiles)) {
		r.checkNesting(id)
		if r.confined(id) {
			r.checkDestinations(id)
		}
	}
}

// confined reports whether a profile has residency, or is another name for one that has.
func (c residencyCheck) confined(id routing.ProfileID) bool {
	p, children := &c.out.Plan.Profiles[id], c.profiles.children(id)
	return p.HasResidency() || len(p.Endpoints) == 1 && len(children) == 1 && c.confined(children[0])
}

func (c residencyCheck) checkNesting(id routing.ProfileID) {
	p, o := &c.out.Plan.Profiles[id], &c.profiles.origins[id]
	if p.Residency && p.Method != routing.Geographic {
		c.r.Fail(o.at.Key("geographic"), "residency cannot be used with the %s method; it requires Geographic", p.Method)
	}
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if e.Target.Kind == routing.TargetProfile && (len(p.Endpoints) > 1 || p.Residency) && c.confined(routing.ProfileID(c.profiles.byName[e.Target.Profile])) {
			c.r.Fail(o.endpoints[e.Name].Key("profile"), "%s has residency boundaries, and this profile could send its clients out of them; "+
				"set geographic: residency only on the outermost profile", yamldoc.Quote(string(e.Target.Profile)))
		}
	}
}

// extent describes where the endpoints of a profile tree are.
type extent struct {
	locations map[routing.LocationName]bool
	unlocated []string // endpoints without a location
	generated []string // nested names that fall back to the gateway profile
}

func (c residencyCheck) extentOf(root routing.ProfileID) extent {
	type visit struct {
		profile int
		bound   bool
	}
	out, seen := extent{locations: map[routing.LocationName]bool{}}, map[visit]bool{}
	for todo := []visit{{profile: int(root)}}; len(todo) > 0; todo = todo[1:] {
		p := &c.out.Plan.Profiles[todo[0].profile]
		if c.out.Derived[p.Name] && len(p.Endpoints) > 1 {
			out.generated = append(out.generated, string(p.Name))
		}
		for i := range p.Endpoints {
			e := &p.Endpoints[i]
			at, child := e.Home(), visit{c.profiles.byName[e.Target.Profile], todo[0].bound || e.Bound}
			if e.Target.Kind != routing.TargetProfile {
				if at = cmp.Or(at, e.Location); at == "" && !todo[0].bound {
					out.unlocated = append(out.unlocated, string(p.Name)+"/"+string(e.Name))
				}
			} else if !seen[child] {
				seen[child], todo = true, append(todo, child)
			}
			if at != "" {
				out.locations[at] = true
			}
		}
	}
	return out
}

// checkDestinations checks the endpoints of a profile, and the backends that its clients reach.
func (c residencyCheck) checkDestinations(id routing.ProfileID) {
	at, x := c.profiles.origins[id].at.Key("name"), c.extentOf(id)
	if len(x.generated) > 0 {
		c.r.Fail(at, "a profile with residency cannot nest %s, which fails over to any location; use an endpoint with location instead", Listed(x.generated))
	}
	names, findings := c.destinationsOf(id)
	if len(names)+len(findings) > 0 && len(x.unlocated) > 0 {
		findings = append(findings, "no location is set for "+Listed(x.unlocated)+", so any gateways behind them count as outside the boundary")
	}
	for _, name := range names {
		if pool := c.poolByName[lower(name)]; pool != nil {
			for _, m := range pool.Members {
				findings = append(findings, c.backendFinding(m.Backend, x))
			}
		}
		findings = append(findings, c.backendFinding(name, x))
	}
	slices.Sort(findings)
	if findings = slices.DeleteFunc(slices.Compact(findings), func(f string) bool { return f == "" }); len(findings) > 0 {
		c.r.Warn(at, "residency of %s: %s", yamldoc.Quote(string(c.out.Plan.Profiles[id].Name)), strings.Join(findings, "; "))
	}
}

// destinationsOf returns the backends and pools of a profile, and describes its other destinations.
func (c residencyCheck) destinationsOf(id routing.ProfileID) (names, findings []string) {
	var config pipeline.Config
	for _, i := range c.out.Uses[id].APIs {
		config.APIs = append(config.APIs, c.out.APIs[i])
	}
	for _, i := range c.out.Uses[id].Listeners {
		l := &c.out.Listeners[i]
		names = append(names, l.Backends()...)
		if l.Profile == "" && l.TLS == "" && c.out.Plan.Profiles[id].Name != c.gatewayName() {
			findings = append(findings,
				"listener "+yamldoc.Quote(l.Name)+" has no profile, so the boundaries do not apply to it")
		}
	}
	computed := false
	for i := range c.out.Regions {
		config.Deployment.GatewayID, config.Deployment.Region = string(c.out.Regions[i].Name), c.out.Regions[i].Display
		for route, to := range config.Requirements() {
			names, computed = append(names, to.Backends...), computed || to.Any
			if to.Default {
				names = append(names, route.API.Backend)
			}
			if to.URL || to.Default && route.API.Backend == "" {
				findings = append(findings,
					"API "+yamldoc.Quote(route.API.Name)+" forwards to a URL, whose region cannot be checked")
			}
		}
	}
	if computed {
		names = slices.AppendSeq(names, maps.Keys(c.backendByName))
	}
	slices.Sort(names)
	return slices.Compact(names), findings
}

// backendFinding returns the problem with a backend of a profile, or "" if there is none.
func (c residencyCheck) backendFinding(name string, x extent) string {
	b := c.backendByName[lower(name)]
	if b == nil {
		return ""
	}
	subject := "backend " + yamldoc.Quote(b.Name)
	if profile, ours := c.out.ProfileResolving(cmp.Or(b.URL, &url.URL{}).Hostname()); ours {
		switch own := c.extentOf(profile); {
		case len(own.unlocated) > 0:
			return subject + " resolves to endpoints without a location, which may be outside the boundary"
		case len(own.locations) > 1 && !c.confined(profile):
			return subject + " resolves through a profile without residency, so it is used only by boundaries that contain all of its locations"
		case b.Region == "":
			return ""
		}
	}
	switch {
	case b.Region == "":
		return subject + " has no region, so it may be outside the boundary"
	case !x.locations[routing.LocationName(b.Region)]:
		return subject + " is not used, because " + b.Region + " is in none of the boundaries"
	}
	return ""
}
