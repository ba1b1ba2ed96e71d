package externaldns

import (
	"maps"
	"slices"
)

// namesLost reports whether a target that is still wanted no longer has the endpoint that the provider gave it.
//
// A rollback or plan apply replaces endpoints, but leaves their overrides, which refer to names. So the provider
// first restores its previous endpoints. Further changes follow once the nodes show which of them are overridden.
func (o owner) namesLost(profile object, s service) bool {
	present := namesByTarget(o.inUse(profile))
	for target, name := range namesByTarget(s.previous) {
		if present[target] != name && !isPlaceholderName(name) && slices.Contains(s.targets, target) {
			return true
		}
	}
	hadVacancy := named(s.previous, o.endpointName(1)+vacant) != nil
	return hadVacancy && len(s.targets) > 0 && len(o.endpoints(profile)) < len(s.previous)
}

func namesByTarget(endpoints []object) map[string]string {
	out := map[string]string{}
	for _, e := range endpoints {
		out[text(e, "target")] = text(e, "name")
	}
	return out
}

// restored returns the previous endpoints, or nil if they need not be restored.
func (o owner) restored(profile object, s service) (out []object) {
	for name := range s.overridden {
		if named(s.previous, name) == nil { // this override is newer than the rollback
			s.previous = o.withMissing(profile, s)
		}
	}
	if !o.namesLost(profile, s) {
		return nil
	}
	own, known, types := o.endpoints(profile), namesByTarget(s.previous), byType(s.targets)
	for _, e := range s.previous {
		current := named(own, text(e, "name"))
		was, is := text(e, "target"), text(current, "target")
		replaced := !slices.Contains(s.targets, was) && slices.Contains(s.targets, is) && known[is] == ""
		if current != nil && (was == is || replaced) {
			e = current
		}
		e = maps.Clone(e)
		if s.settings != nil && !isPlaceholder(e) {
			s.configure(e, len(types[recordType(text(e, "target"))]))
		}
		out = append(out, e)
	}
	return out
}

// withMissing returns the endpoints in the plan, and the wanted previous ones that do not collide with them.
func (o owner) withMissing(profile object, s service) []object {
	out := o.endpoints(profile)
	present := namesByTarget(out)
	for _, e := range s.previous {
		target := text(e, "target")
		if slices.Contains(s.targets, target) && present[target] == "" && named(out, text(e, "name")) == nil {
			out = append(out, e)
		}
	}
	return out
}

func named(endpoints []object, name string) object {
	if i := slices.IndexFunc(endpoints, func(e object) bool { return text(e, "name") == name }); i >= 0 {
		return endpoints[i]
	}
	return nil
}
