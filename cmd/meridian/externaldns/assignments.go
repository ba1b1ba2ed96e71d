package externaldns

import (
	"fmt"
	"maps"
	"slices"
)

// newEndpoint returns an endpoint with the settings of its siblings.
func (o owner) newEndpoint(name, target string, siblings []object) object {
	e := object{"location": o.location}
	if len(siblings) > 0 {
		maps.Copy(e, siblings[0])
		delete(e, "endpointStatus")
	}
	e["name"], e["target"] = name, target
	return e
}

// assignTargets returns copies of the endpoints with the targets of s. Overrides refer to names,
// so a target keeps its endpoint, and a new target takes over that of a removed one.
//
// An endpoint in s.overridden stays and keeps its target, which could otherwise return under another name.
// If all are overridden, the operator means the whole cluster. They then follow the targets, and none is added.
func (o owner) assignTargets(existing []object, s service, allOverridden bool) (out []object) {
	present := targetsOf(existing)
	added := slices.DeleteFunc(slices.Clone(s.targets), func(t string) bool { return slices.Contains(present, t) })
	taken := map[string]bool{}
	for _, e := range existing {
		e = maps.Clone(e)
		old, overridden := text(e, "target"), s.overridden[text(e, "name")]
		switch {
		case slices.Contains(s.targets, old):
		case len(added) > 0 && overridden == allOverridden:
			i := max(0, slices.IndexFunc(added, func(t string) bool { return recordType(t) == recordType(old) }))
			e["target"] = added[i]
			added = slices.Delete(added, i, i+1)
		case !overridden:
			continue
		}
		out, taken[text(e, "name")] = append(out, e), true
	}
	for n := 1; len(added) > 0 && !s.noGrowth && !allOverridden; n++ {
		if name := o.endpointName(n); !taken[name] {
			out, added = append(out, o.newEndpoint(name, added[0], existing)), added[1:]
		}
	}
	return out
}

func (o owner) endpointName(n int) string {
	if n == 1 {
		return endpointPrefix + o.cluster
	}
	return fmt.Sprintf("%s%s.%d", endpointPrefix, o.cluster, n)
}
