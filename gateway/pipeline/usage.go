package pipeline

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
)

// usage is how a gateway uses a pool, as far as the plan shows it.
type usage uint8

const (
	never     usage = iota
	sometimes       // the choice between it and other destinations depends on the request
	always          // it is the only destination of an API, an operation or a listener
)

// locationPools returns the positions of the pools with HealthOfLocation, by name in lower case.
func (c *Config) locationPools() map[string]int {
	if c.poolAt == nil {
		c.poolAt = map[string]int{}
		for i := range c.Backends.Pools {
			if p := &c.Backends.Pools[i]; p.HealthOfLocation {
				c.poolAt[strings.ToLower(p.Name)] = i
			}
		}
	}
	return c.poolAt
}

// usageAt returns how a site's gateways use the backends and pools, by name in
// lower case. If only is not nil, it considers just that service.
// It evaluates the policy expressions that depend on context.Deployment, both in conditions and in backend
// IDs, so each region can have its own pool that a choose policy selects.
func (c *Config) usageAt(site Site, t *table, only *Service) map[string]usage {
	out := map[string]usage{}
	for _, name := range site.Listened {
		if only == nil || slices.Contains(only.Listened, name) {
			out[strings.ToLower(name)] = always
		}
	}
	apis := t.apis
	if only != nil {
		apis = nil
		for _, i := range only.APIs {
			apis = append(apis, t.apis[i])
		}
	}
	for _, a := range apis {
		s := expr.Static{API: a.about, Deployment: site.Deployment, Consumers: a.keys != nil}
		if len(a.config.Operations) == 0 {
			c.addUsage(out, a.destinations(a.program, s), a.config.Backend)
		}
		for i := range a.config.Operations {
			op := &a.config.Operations[i]
			s.Operation = op.about()
			c.addUsage(out, a.destinations(op.Program, s), a.config.Backend)
		}
	}
	return out
}

// destinations returns where one of the API's programs can send requests, with any of the
// API's products or with none.
func (a *api) destinations(program *policy.Program, s expr.Static) policy.Destinations {
	out := program.Destinations(s)
	for _, p := range a.config.Products {
		if p.Policies != nil {
			d := program.WithProduct(p.Policies).Destinations(s)
			out.Backends = slices.Compact(slices.Sorted(slices.Values(slices.Concat(out.Backends, d.Backends))))
			out.Default, out.URL, out.Any = out.Default || d.Default, out.URL || d.URL, out.Any || d.Any
		}
	}
	return out
}

// addUsage adds the destinations of one operation, whose API has the given
// backend.
func (c *Config) addUsage(all map[string]usage, d policy.Destinations, apiBackend string) {
	names := d.Backends
	if name := strings.ToLower(apiBackend); d.Default && !slices.Contains(names, name) {
		names = append(names, name)
	}
	use := always
	if len(names) > 1 || d.URL || d.Any {
		use = sometimes
	}
	if d.Any {
		names = append(names, c.requestPools()...)
	}
	for _, name := range names {
		all[name] = max(all[name], use)
	}
}

// requestPools returns the names, in lower case, of the pools that policies can
// choose.
func (c *Config) requestPools() (names []string) {
	for i := range c.Backends.Pools {
		p := &c.Backends.Pools[i]
		if b := c.backend(p.Members[0].Backend); b.Kind() == backend.Requests {
			names = append(names, strings.ToLower(p.Name))
		}
	}
	return names
}

// backend returns a member of a pool. The Config must have been checked.
func (c *Config) backend(name string) *backend.Backend {
	if c.byName == nil {
		c.byName = make(map[string]*backend.Backend, len(c.Backends.Backends))
		for i := range c.Backends.Backends {
			c.byName[strings.ToLower(c.Backends.Backends[i].Name)] = &c.Backends.Backends[i]
		}
	}
	return c.byName[strings.ToLower(name)]
}

// placement reports whether one of the members with a pool's best priority is in
// this gateway's location, and whether all of them are known to be in other
// locations.
func (c *Config) placement(p *backend.Pool) (local, remote bool) {
	best := slices.MinFunc(p.Members, func(a, b backend.Member) int { return cmp.Compare(a.Priority, b.Priority) }).Priority
	remote = true
	for _, m := range p.Members {
		if m.Priority != best {
			continue
		}
		region := c.backend(m.Backend).Region
		here := region != "" && region == c.Deployment.GatewayID
		local, remote = local || here, remote && region != "" && !here
	}
	return local, remote
}

// healthPool is a pool with HealthOfLocation on which this gateway's health can
// depend.
type healthPool struct {
	name      string // in lower case
	remote    bool   // it is in other locations, and the plan does not assign it to this one
	byTraffic bool   // it counts only while this gateway sends requests to it
}

// healthPools returns the pools that determine this gateway's health, or that of one
// service if only is not nil. Where possible they are derived from the plan, so that the
// result does not depend on traffic.
//
// Pools that this gateway never uses are excluded. If the gateway has a dedicated pool,
// pools in other locations that all gateways share are excluded too, because their
// failure would otherwise mark every location down.
// A pool that only some requests select counts if one of its preferred members is in this location, if no
// other location can select it, or if it has received more than trafficShare of the recent requests.
func (c *Config) healthPools(t *table, only *Service) (out []healthPool) {
	if len(c.locationPools()) == 0 {
		return nil
	}
	here := c.usageAt(Site{c.Deployment, c.Listened}, t, only)
	var used []int
	for name, use := range here {
		if i, counts := c.locationPools()[name]; counts && use != never {
			used = append(used, i)
		}
	}
	slices.Sort(used)
	others := sync.OnceValue(func() (all []map[string]usage) {
		for _, site := range c.Others {
			all = append(all, c.usageAt(site, t, only))
		}
		return all
	})
	hasOwn := false
	for _, i := range used {
		p := &c.Backends.Pools[i]
		name := strings.ToLower(p.Name)
		local, remote := c.placement(p)
		use := here[name]
		own := local || use == always && !remote || assigned(name, use, others())
		hasOwn = hasOwn || own
		out = append(out, healthPool{name: name, remote: remote && !own, byTraffic: use == sometimes && !own})
	}
	return slices.DeleteFunc(out, func(p healthPool) bool { return p.remote && hasOwn })
}

// assigned reports whether the plan assigns a pool to this location in
// particular: this location always uses it and another one does not, or no other
// location can use it.
func assigned(name string, here usage, others []map[string]usage) bool {
	if here == always {
		return slices.ContainsFunc(others, func(other map[string]usage) bool { return other[name] != always })
	}
	return !slices.ContainsFunc(others, func(other map[string]usage) bool { return other[name] != never })
}
