package externaldns

import (
	"fmt"
	"math"
	"slices"
)

// desiredEndpoints returns the endpoints of o, one for each target.
func (o owner) desiredEndpoints(profile object, s service, found problems) []object {
	types := byType(s.targets)
	// Address families fail over separately, so IPv6 clients could not move to a cluster without IPv6.
	other := o.clusterWithoutIPv6(profile)
	withoutIPv6 := other != "" && types["A"] != nil && types["AAAA"] != nil
	if withoutIPv6 {
		found[reasonIPv6] = fmt.Sprintf("IPv6 addresses are left out until cluster %s has one too", other)
		s.targets = types["A"]
	}
	lost := o.lost(profile, s)
	free := o.freeTarget(slices.Concat(o.endpoints(profile), lost), s)
	endpoints := o.assignTargets(o.inUse(profile), lost, s, len(s.overridden) > 0 && free == "")
	if s.settings != nil {
		for _, e := range endpoints {
			s.configure(e, len(types[recordType(text(e, "target"))]))
		}
	}
	if len(s.overridden) > 0 && free != "" && o.freeTarget(endpoints, s) == "" {
		endpoints = append(endpoints, o.placeholder(vacant, free))
	}
	if withoutIPv6 && byType(targetsOf(endpoints))["AAAA"] == nil {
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
