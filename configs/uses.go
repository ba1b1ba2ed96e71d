package configs

import (
	"slices"

	"meridian/routing"
)

// Uses lists the parts of the gateways that a profile's clients reach. The lists are sorted
// positions in Service.APIs and Service.Listeners, and must not be changed.
type Uses struct {
	APIs      []int
	Listeners []int
}

// findUses fills Service.Services and Service.Uses.
func (c *hostCompiler) findUses() {
	profiles := c.out.Plan.Profiles
	c.out.Uses = make([]Uses, len(profiles))
	named, shared := c.apisByHost()
	nested := map[routing.ProfileID]bool{}
	for id := range routing.ProfileID(len(profiles)) {
		for _, child := range c.profiles.children(id) {
			nested[child] = true
		}
	}
	for _, h := range c.zones.hostnames {
		if h.profile != "" {
			delete(nested, routing.ProfileID(c.profiles.byName[h.profile]))
		}
	}
	listeners := map[routing.ProfileName][]int{}
	for i := range c.out.Listeners {
		listeners[c.out.Listeners[i].Profile] = append(listeners[c.out.Listeners[i].Profile], i)
	}
	shared.Listeners = listeners[""]
	isService := func(id routing.ProfileID) bool {
		name := profiles[id].Name
		return !c.out.Derived[name] && (!nested[id] || len(named[id])+len(listeners[name]) > 0 || name == c.gatewayName())
	}
	for id := range routing.ProfileID(len(profiles)) {
		c.profiles.checkSteering(id, isService(id))
		c.profiles.checkNestedSingleActive(id)
		if isService(id) {
			c.out.Services = append(c.out.Services, id)
			c.out.Uses[id] = c.usesOf(id, named[id], listeners[profiles[id].Name], shared)
			c.passUsesDown(id, isService)
		}
	}
}

// apisByHost returns the APIs that list a host of each profile, and what is served on all hosts.
func (c *hostCompiler) apisByHost() (named map[routing.ProfileID][]int, shared Uses) {
	named = map[routing.ProfileID][]int{}
	for i := range c.out.APIs {
		hosts := c.out.APIs[i].Hosts
		if len(hosts) == 0 {
			shared.APIs = append(shared.APIs, i)
		}
		for _, host := range hosts {
			for _, id := range c.out.ProfilesOf(host) {
				if c.isDerived(id) {
					id = routing.ProfileID(c.profiles.byName[c.gatewayName()])
				}
				named[id] = append(named[id], i)
			}
		}
	}
	return named, shared
}

// usesOf returns the uses of a service. Its clients also reach the APIs for all hosts, unless
// one of its own takes every path.
func (c *hostCompiler) usesOf(id routing.ProfileID, named, listeners []int, shared Uses) Uses {
	switch own := (Uses{APIs: slices.Compact(named), Listeners: listeners}); {
	case len(named)+len(listeners) == 0:
		return shared
	case c.out.Plan.Profiles[id].Name == c.gatewayName():
		return own.union(shared)
	case slices.ContainsFunc(own.APIs, func(i int) bool { return c.out.APIs[i].Path == "/" }):
		return own
	default:
		return own.union(Uses{APIs: shared.APIs})
	}
}

// passUsesDown adds the uses of a service to the profiles that are only parts of it.
func (c *hostCompiler) passUsesDown(service routing.ProfileID, isService func(routing.ProfileID) bool) {
	isPart := func(id routing.ProfileID, _ map[routing.ProfileID]bool) bool { return !isService(id) }
	for _, id := range routing.WalkProfiles(service, c.profiles.children, isPart)[1:] {
		c.out.Uses[id] = c.out.Uses[id].union(c.out.Uses[service])
	}
}

// children lists the profiles that a profile of the document nests.
func (c *profileCompiler) children(id routing.ProfileID) (out []routing.ProfileID) {
	p := &c.out.Plan.Profiles[id]
	for i := range p.Endpoints {
		t := &p.Endpoints[i].Target
		if child, known := c.byName[t.Profile]; known && t.Kind == routing.TargetProfile && !c.out.Derived[p.Name] {
			out = append(out, routing.ProfileID(child))
		}
	}
	return out
}

func (u Uses) union(o Uses) Uses {
	merge := func(a, b []int) []int { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return Uses{APIs: merge(u.APIs, o.APIs), Listeners: merge(u.Listeners, o.Listeners)}
}
