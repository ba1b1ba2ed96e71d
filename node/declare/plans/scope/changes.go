package scope

import (
	"slices"

	"meridian/routing"
)

// Difference holds the objects that differ between two plans.
type Difference struct {
	before, after *Index
	changed       []object
}

// Compare finds the objects that differ between two plans.
func Compare(before, after *Index) Difference {
	c := change{before: before, after: after}
	return Difference{before, after, c.objectsWith(c.modifies)}
}

// Changes describes the objects, and lists the profiles that use them. profiles is nil if a change may
// concern any profile.
func (d Difference) Changes() (descriptions, profiles []string) {
	var owners []string
	before, after := d.before, d.after
	for _, o := range d.changed {
		verb := "changed "
		switch {
		case !before.has(o):
			verb = "added "
		case !after.has(o):
			verb = "removed "
		}
		descriptions = append(descriptions, verb+o.String())
		owners = append(append(owners, before.owners[o]...), after.owners[o]...)
	}
	return descriptions, profilesIn(owners)
}

// BackendProfiles lists the profiles that use a backend. It returns nil if any profile may.
func (x *Index) BackendProfiles(name string) []string {
	return profilesIn(x.owners[backend.named(name)])
}

func profilesIn(owners []string) []string {
	if slices.Contains(owners, cluster) {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(owners)))
}

// Affected lists the profiles whose clients can notice the difference between two plans. Unlike
// Changes, it follows the objects that belong to no team.
func (d Difference) Affected() []string {
	return profilesIn(append(d.before.dependents(d.changed...), d.after.dependents(d.changed...)...))
}

// SecretProfiles lists the profiles that depend on a secret.
func (x *Index) SecretProfiles(name string) []string { return x.dependents(secret.named(name)) }

// dependents lists the profiles that depend on any of the objects.
func (x *Index) dependents(objects ...object) (profiles []string) {
	reached, all := x.withUsers(objects), false
	harmless := []string{"notifications", "drills", "playbooks", "safety", "access"}
	for o := range reached {
		all = all || o.kind == product || o.kind == section && !slices.Contains(harmless, o.name)
	}
	apiReached := func(i int) bool { return reached[api.named(x.service.APIs[i].Name)] }
	toGateways := func(e routing.Endpoint) bool { return e.Target.Location != "" }
	for i := range x.service.Plan.Profiles {
		p := &x.service.Plan.Profiles[i]
		byAPI := slices.ContainsFunc(p.Endpoints, toGateways) && slices.ContainsFunc(x.service.Uses[i].APIs, apiReached)
		if all || byAPI || reached[profile.named(string(p.Name))] {
			profiles = append(profiles, string(p.Name))
		}
	}
	return profiles
}

// withUsers returns some objects and all that use them, directly or indirectly. Chains are short, so a few
// passes over the graph are quicker than reversing it.
func (x *Index) withUsers(objects []object) map[object]bool {
	reached := map[object]bool{}
	for _, o := range objects {
		reached[o] = true
	}
	for size := 0; size < len(reached); {
		size = len(reached)
		for user, used := range x.uses {
			if slices.ContainsFunc(used, func(o object) bool { return reached[o] }) {
				reached[user] = true
			}
		}
	}
	return reached
}

// ChangedRequests returns the path prefixes of each profile whose requests another plan handles differently.
// It returns nil if a gateway cannot use that plan's APIs and backends with its present listeners.
func ChangedRequests(before, after *Index) map[routing.ProfileName][]string {
	c := change{before: before, after: after}
	changed := c.objectsWith(c.modifies)
	if slices.Contains(changed, section.named("clientAuth")) || !after.hasListenedBackendsOf(before) {
		return nil
	}
	changed = slices.DeleteFunc(changed, func(o object) bool {
		if o.kind == section {
			return o.name != "policies" && o.name != "apiDefaults"
		}
		return o.kind == profile || !before.has(o) || !after.has(o) // another check judges removals
	})
	out := map[routing.ProfileName][]string{}
	for _, name := range before.dependents(changed...) {
		out[routing.ProfileName(name)] = []string{""}
	}
	for id, uses := range after.service.Uses { // a new API can take requests from another
		for _, i := range uses.APIs {
			if a, name := &after.service.APIs[i], after.service.Plan.Profiles[id].Name; !before.has(api.named(a.Name)) {
				out[name] = append(out[name], a.Path)
			}
		}
	}
	return out
}

func (x *Index) hasListenedBackendsOf(other *Index) bool {
	for i := range other.service.Listeners {
		if slices.ContainsFunc(other.service.Listeners[i].Backends(), func(name string) bool { return !x.has(backend.named(name)) }) {
			return false
		}
	}
	return true
}
