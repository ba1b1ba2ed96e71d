package externaldns

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// desiredEndpoints returns the endpoints of o, one for each target.
func (o owner) desiredEndpoints(profile object, s service, found problems) []object {
	types := byType(s.targets)
	// Address families fail over separately, so IPv6 clients could not move to a cluster without IPv6.
	if other := o.clusterWithoutIPv6(profile); other != "" && types["A"] != nil && types["AAAA"] != nil {
		found[reasonIPv6] = fmt.Sprintf("IPv6 addresses are left out until cluster %s has one too", other)
		s.targets = types["A"]
	}
	free := o.freeTarget(o.endpoints(profile), s)
	endpoints := o.assignTargets(o.inUse(profile), s, len(s.overridden) > 0 && free == "")
	if s.settings != nil {
		for _, e := range endpoints {
			s.configure(e, len(types[recordType(text(e, "target"))]))
		}
	}
	if len(s.overridden) > 0 && free != "" && o.freeTarget(endpoints, s) == "" {
		endpoints = append(endpoints, o.placeholder(vacant, free))
	}
	if types["AAAA"] != nil && byType(targetsOf(endpoints))["AAAA"] == nil {
		endpoints = append(endpoints, o.placeholder(unusedIPv6, types["AAAA"][0]))
	}
	return endpoints
}

// configure applies the settings to one of several endpoints that share the weight.
func (s service) configure(e object, sharing int) {
	e["weight"] = max(1, math.Round(10*float64(s.settings.weight)/float64(max(1, sharing))))
	e["priority"], e["monitorConfig"] = s.settings.priority, s.settings.check(s.host)
	delete(e, "geoMapping")
	if len(s.settings.geoMapping) > 0 {
		e["geoMapping"] = s.settings.geoMapping
	}
}

func (o owner) placeholder(suffix, target string) object {
	return object{"name": o.endpointName(1) + suffix, "location": o.location, "target": target, "endpointStatus": "Disabled"}
}

// freeTarget returns the target of an endpoint that is not overridden, or "" if there is none.
func (o owner) freeTarget(endpoints []object, s service) string {
	for _, e := range endpoints {
		if name := text(e, "name"); !s.overridden[name] && name != o.endpointName(1)+unusedIPv6 {
			return text(e, "target")
		}
	}
	return ""
}

func (o owner) clusterWithoutIPv6(profile object) string {
	for _, e := range endpointsOf(profile) {
		other := owner{cluster: clusterOf(text(e, "name"))}
		if other.cluster != "" && !o.owns(e) && byType(targetsOf(other.endpoints(profile)))["AAAA"] == nil {
			return other.cluster
		}
	}
	return ""
}

// assignTargets returns copies of the endpoints with the targets of s. Overrides refer to names,
// so a target keeps its endpoint, and a new target takes over that of a removed one.
//
// An overridden endpoint is never removed, and keeps its target, which could otherwise return under another name.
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
			e := object{"location": o.location}
			if len(existing) > 0 {
				maps.Copy(e, existing[0])
				delete(e, "endpointStatus")
			}
			e["name"], e["target"] = name, added[0]
			out, added = append(out, e), added[1:]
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
