package externaldns

import (
	"fmt"
	"math"
)

// desiredEndpoints returns the endpoints of o, one for each target.
func (o owner) desiredEndpoints(profile object, s service, found problems) []object {
	if restored := o.restored(profile, s); restored != nil {
		s.configure(restored)
		return restored
	}
	types := byType(s.targets)
	// Address families fail over separately, so IPv6 clients could not move to a cluster without IPv6.
	other := o.clusterWithoutIPv6(profile)
	withoutIPv6 := other != "" && types["A"] != nil && types["AAAA"] != nil
	if withoutIPv6 {
		found[reasonIPv6] = fmt.Sprintf("IPv6 addresses are left out until cluster %s has one too", other)
		s.targets = types["A"]
	}
	free := o.freeTarget(o.endpoints(profile), s)
	endpoints := o.assignTargets(o.inUse(profile), s, len(s.overridden) > 0 && free == "")
	s.configure(endpoints)
	if len(s.overridden) > 0 && free != "" && o.freeTarget(endpoints, s) == "" {
		endpoints = append(endpoints, o.placeholder(vacant, free))
	}
	if withoutIPv6 && byType(targetsOf(endpoints))["AAAA"] == nil {
		endpoints = append(endpoints, o.placeholder(unusedIPv6, types["AAAA"][0]))
	}
	return endpoints
}

// configure applies the settings. The targets of one type share the weight.
func (s service) configure(endpoints []object) {
	types := byType(s.targets)
	for _, e := range endpoints {
		if s.settings == nil || isPlaceholder(e) {
			continue
		}
		sharing := max(1, len(types[recordType(text(e, "target"))]))
		e["weight"] = max(1, math.Round(10*float64(s.settings.weight)/float64(sharing)))
		e["priority"], e["monitorConfig"] = s.settings.priority, s.settings.check(s.host)
		delete(e, "geoMapping")
		if len(s.settings.geoMapping) > 0 {
			e["geoMapping"] = s.settings.geoMapping
		}
	}
}

func (o owner) placeholder(suffix, target string) object {
	return object{"name": o.prefix() + suffix, "location": o.location, "target": target, "endpointStatus": "Disabled"}
}

// freeTarget returns the target of an endpoint that is not overridden, or "" if there is none.
func (o owner) freeTarget(endpoints []object, s service) string {
	for _, e := range endpoints {
		if name := text(e, "name"); !s.overridden[name] && name != o.prefix()+unusedIPv6 {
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
