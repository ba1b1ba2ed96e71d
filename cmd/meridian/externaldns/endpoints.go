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
	var placeholder []object
	// Address families fail over separately, so IPv6 clients could not move to a cluster without IPv6.
	if other := o.clusterWithoutIPv6(profile); other != "" && types["A"] != nil && types["AAAA"] != nil {
		found[reasonIPv6] = fmt.Sprintf("IPv6 addresses are left out until cluster %s has one too", other)
		s.targets = types["A"]
		placeholder = []object{{
			"name": endpointPrefix + o.cluster + unusedIPv6, "location": o.location,
			"target": types["AAAA"][0], "endpointStatus": "Disabled",
		}}
	}
	endpoints := o.assignTargets(slices.DeleteFunc(o.endpoints(profile), isPlaceholder), s)
	if s.settings != nil {
		for _, e := range endpoints {
			sharing := len(types[recordType(text(e, "target"))])
			e["weight"] = max(1, math.Round(10*float64(s.settings.weight)/float64(sharing)))
			e["priority"], e["monitorConfig"] = s.settings.priority, s.settings.check(s.host)
			delete(e, "geoMapping")
			if len(s.settings.geoMapping) > 0 {
				e["geoMapping"] = s.settings.geoMapping
			}
		}
	}
	return append(endpoints, placeholder...)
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
func (o owner) assignTargets(existing []object, s service) (out []object) {
	present := targetsOf(existing)
	added := slices.DeleteFunc(slices.Clone(s.targets), func(t string) bool { return slices.Contains(present, t) })
	taken := map[string]bool{}
	for _, e := range existing {
		e = maps.Clone(e)
		if old := text(e, "target"); !slices.Contains(s.targets, old) {
			if len(added) == 0 {
				continue
			}
			i := max(0, slices.IndexFunc(added, func(t string) bool { return recordType(t) == recordType(old) }))
			e["target"] = added[i]
			added = slices.Delete(added, i, i+1)
		}
		out, taken[text(e, "name")] = append(out, e), true
	}
	for n := 1; len(added) > 0 && !s.noGrowth; n++ {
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
