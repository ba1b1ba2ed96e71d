package externaldns

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// endpointName returns the name for a target. Overrides refer to names and outlive their endpoints,
// so a target must get the same one after any rollback or restart.
func (o owner) endpointName(target string) string {
	if recordType(target) == "CNAME" {
		label, _, _ := strings.Cut(target, ".")
		target = fmt.Sprintf("%.16s-%.4x", label, sha256.Sum256([]byte(target)))
	}
	return o.prefix() + "." + strings.ReplaceAll(target, ":", "-")
}

func (o owner) prefix() string { return endpointPrefix + o.cluster }

// endpointFor returns the endpoint of a target. A new one has the settings of its siblings.
func (o owner) endpointFor(target string, existing []object) object {
	e := object{"location": o.location}
	if same := find(existing, "target", target); same != nil {
		maps.Copy(e, same)
	} else if len(existing) > 0 {
		maps.Copy(e, existing[0])
		delete(e, "endpointStatus")
	}
	e["name"], e["target"] = o.endpointName(target), target
	return e
}

// assignTargets returns the endpoints for the targets of s, sorted by name.
//
// If all are overridden, the operator means the whole cluster, so none is added. Whether the lost ones are
// overridden is not known until they are back in the plan.
func (o owner) assignTargets(existing, lost []object, s service, allOverridden bool) []object {
	lost = slices.DeleteFunc(slices.Clone(lost), isPlaceholder)
	present := targetsOf(slices.Concat(existing, lost))
	added := slices.DeleteFunc(slices.Clone(s.targets), func(t string) bool { return slices.Contains(present, t) })
	if len(lost) > 0 {
		added = nil
	}
	out := s.keepNames(existing, slices.Clone(added), allOverridden)
	add := func(e object) {
		if find(out, "name", text(e, "name")) == nil && find(out, "target", text(e, "target")) == nil {
			out = append(out, e)
		}
	}
	for _, e := range lost {
		add(maps.Clone(e))
	}
	for _, target := range present {
		if slices.Contains(s.targets, target) {
			add(o.endpointFor(target, existing))
		}
	}
	for _, target := range added {
		if !allOverridden && (!s.noGrowth || len(out) < len(existing)) {
			add(o.endpointFor(target, existing))
		}
	}
	slices.SortFunc(out, func(a, b object) int { return strings.Compare(text(a, "name"), text(b, "name")) })
	return out
}

// keepNames returns copies of the endpoints that have overrides. If all have one, they also apply to
// the targets that replace theirs.
func (s service) keepNames(existing []object, added []string, allOverridden bool) (out []object) {
	sharesFollow := !slices.ContainsFunc(existing, func(e object) bool {
		return !s.overridden[text(e, "name")] && !s.hasShare[text(e, "name")]
	})
	for _, e := range existing {
		e = maps.Clone(e)
		name, old := text(e, "name"), text(e, "target")
		if (allOverridden || sharesFollow && s.hasShare[name]) && len(added) > 0 && !slices.Contains(s.targets, old) {
			i := max(0, slices.IndexFunc(added, func(t string) bool { return recordType(t) == recordType(old) }))
			e["target"] = added[i]
			added = slices.Delete(added, i, i+1)
		} else if !s.overridden[name] {
			continue
		}
		out = append(out, e)
	}
	return out
}

// lost returns the endpoints that are still wanted, but that someone else has removed, for example with a rollback.
func (o owner) lost(profile object, s service) []object {
	own := o.endpoints(profile)
	return slices.DeleteFunc(slices.Clone(s.previous), func(e object) bool {
		name := text(e, "name")
		wanted := !isPlaceholder(e) && slices.Contains(s.targets, text(e, "target")) ||
			name == o.prefix()+vacant && len(s.targets) > 0
		replacement := text(find(own, "target", text(e, "target")), "name")
		return !wanted || text(e, "location") != o.location || find(own, "name", name) != nil || s.overridden[replacement]
	})
}

// find returns the first endpoint in which a key has the value, or nil.
func find(endpoints []object, key, value string) object {
	if i := slices.IndexFunc(endpoints, func(e object) bool { return text(e, key) == value }); i >= 0 {
		return endpoints[i]
	}
	return nil
}
