package snapshot

import (
	"maps"
	"strings"

	"meridian/cluster/intent"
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
	idle, used := map[string]bool{}, map[string]bool{}
	for _, id := range f.Service.Services {
		if f.MaintenanceOf(id) != nil {
			f.addBackends(idle, id)
		} else if len(f.GatewayLocations(id)) > 0 {
			f.addBackends(used, id)
		}
	}
	for i := range f.Service.Pools {
		pool := strings.ToLower(f.Service.Pools[i].Name)
		for _, m := range f.Service.Pools[i].Members {
			name := strings.ToLower(m.Backend)
			idle[name], used[name] = idle[name] || idle[pool], used[name] || used[pool]
		}
	}
	maps.DeleteFunc(idle, func(name string, isIdle bool) bool { return !isIdle || used[name] || used[anyBackend] })
	return idle
}

// anyBackend stands for a backend whose name a policy computes.
const anyBackend = "*"

// addBackends adds the backends and pools that the clients of a service can reach to a set.
func (g *Generation) addBackends(set map[string]bool, service routing.ProfileID) {
	add := func(name string) { set[strings.ToLower(name)] = true }
	uses := g.Service.Uses[service]
	for _, i := range uses.Listeners {
		for _, name := range g.Service.Listeners[i].Backends() {
			add(name)
		}
	}
	for _, i := range uses.APIs {
		a := &g.Service.APIs[i]
		add(a.Backend)
		references := a.Program.References()
		for j := range a.Operations {
			references = append(references, a.Operations[j].Program.References()...)
		}
		for _, p := range a.Access.Products {
			references = append(references, p.Policies.References()...)
		}
		for _, r := range references {
			if r.Kind == policy.RefBackend && r.Computed {
				add(anyBackend)
			} else if r.Kind == policy.RefBackend {
				add(r.Name)
			}
		}
	}
}
