package snapshot

import (
	"maps"
	"slices"
	"strings"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/routing"
)

// Maintenance is the override that makes gateways respond to the requests of a service with a page.
type Maintenance struct {
	By   *intent.Held
	Page []byte // empty for the default page
}

// addMaintenance adds an override to set if it puts a service into maintenance. That includes its other
// host names: those of its parts and, for the gateway profile, those of locations and nodes.
func (g *Generation) addMaintenance(set *overrideSet, t intent.Target, e *intent.Effective) {
	service, known := g.Structure.ProfileID(routing.ProfileName(t.Object.Name()))
	if !known || t.Property != intent.Maintenance || e.Text != True {
		return
	}
	m := &Maintenance{By: e.By, Page: e.By.Page()}
	for _, id := range g.Parts(service) {
		set.maintained[id] = m
	}
	if t.Object.Name() == g.Service.Name {
		for name := range g.Service.Derived {
			if id, ok := g.Structure.ProfileID(name); ok {
				set.maintained[id] = m
			}
		}
	}
}

// HasMaintenance reports whether any service is in maintenance.
func (f *Folding) HasMaintenance() bool { return len(f.overrides.maintained) > 0 }

// MaintenanceOf returns the override that puts a profile into maintenance, or nil.
func (f *Folding) MaintenanceOf(id routing.ProfileID) *Maintenance { return f.overrides.maintained[id] }

// MaintenanceAt is MaintenanceOf for the profile of a host.
func (l *Live) MaintenanceAt(host string) *Maintenance {
	if !l.HasMaintenance() {
		return nil
	}
	if id, known := l.ProfileOf(host); known {
		return l.MaintenanceOf(id)
	}
	return nil
}

// BackendsInMaintenance returns the backends that only services in maintenance use, by lower-case name.
// Their servers may have been stopped on purpose.
func (f *Folding) BackendsInMaintenance() map[string]bool {
	if !f.HasMaintenance() {
		return nil
	}
	idle, used := f.splitBackends(func(id routing.ProfileID) bool { return f.MaintenanceOf(id) != nil })
	maps.DeleteFunc(idle, func(name string, _ bool) bool { return used[name] })
	return idle
}

// SharedBackends lists the backends of a service that are also used by services that are not in maintenance.
func (f *Folding) SharedBackends(service routing.ProfileID) []string {
	own := f.BackendsOf(f.Service.Uses[service])
	_, used := f.splitBackends(func(id routing.ProfileID) bool { return id == service || f.MaintenanceOf(id) != nil })
	return slices.DeleteFunc(slices.Clone(f.Index.Backends), func(name string) bool { return !own[name] || !used[name] })
}

// splitBackends returns the backends and pools of the services that match, and those of the others.
func (g *Generation) splitBackends(match func(routing.ProfileID) bool) (matching, others map[string]bool) {
	var in, out configs.Uses
	for _, id := range g.Service.Services {
		to, uses := &out, g.Service.Uses[id]
		if match(id) {
			to = &in
		}
		if len(g.GatewayLocations(id)) > 0 {
			to.APIs, to.Listeners = append(to.APIs, uses.APIs...), append(to.Listeners, uses.Listeners...)
		}
	}
	return g.BackendsOf(in), g.BackendsOf(out)
}

// BackendsOf returns the backends and pools that some APIs and listeners can reach.
func (g *Generation) BackendsOf(uses configs.Uses) map[string]bool {
	set, prefixes := map[string]bool{}, map[string]bool{} // prefixes of the names that policies compute
	for _, i := range uses.Listeners {
		for _, name := range g.Service.Listeners[i].Backends() {
			set[strings.ToLower(name)] = true
		}
	}
	for _, i := range slices.Compact(slices.Sorted(slices.Values(uses.APIs))) {
		for _, name := range TargetsOfAPI(&g.Service.APIs[i]) {
			set[strings.ToLower(name)] = true
		}
		for _, r := range referencesOf(&g.Service.APIs[i]) {
			if r.Kind == policy.RefBackend && r.Computed {
				prefixes[strings.ToLower(r.Name)] = true
			}
		}
	}
	g.addReachable(set, prefixes)
	return set
}

// TargetsOfAPI returns the backends and pools that an API and its policies name.
func TargetsOfAPI(a *pipeline.API) []string {
	names := []string{a.Backend}
	for _, r := range referencesOf(a) {
		if r.Kind == policy.RefBackend && !r.Computed {
			names = append(names, r.Name)
		}
	}
	return names
}

// addReachable adds the backends and pools that have one of the prefixes to a set, and the members of its pools.
func (g *Generation) addReachable(set, prefixes map[string]bool) {
	for prefix := range prefixes {
		for _, name := range slices.AppendSeq(slices.Clone(g.Index.Backends), maps.Keys(g.Index.pools)) {
			if strings.HasPrefix(name, prefix) {
				set[name] = true
			}
		}
	}
	for _, name := range slices.Collect(maps.Keys(set)) {
		for _, m := range g.MembersOf(name) {
			set[strings.ToLower(m.Backend)] = true
		}
	}
}

// referencesOf lists the references of all policies that can run for an API.
func referencesOf(a *pipeline.API) []policy.Reference {
	out := a.Program.References()
	for i := range a.Operations {
		out = append(out, a.Operations[i].Program.References()...)
	}
	for _, p := range a.Access.Products {
		out = append(out, p.Policies.References()...)
	}
	return out
}
