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
	if other != "" && types["A"] != nil && types["AAAA"] != nil {
		found[reasonIPv6] = fmt.Sprintf("IPv6 addresses are left out until cluster %s has one too", other)
		s.targets = types["A"]
	}
	existing := o.inUse(profile)
	if s.noGrowth {
		s.targets = s.replacementsFor(existing)
	}
	endpoints := o.holdAdditions(o.endpoints(profile), o.assignTargets(existing, s), s.overrides)
	s.configure(endpoints)
	s.reportHeld(endpoints, found)
	if types["AAAA"] != nil && len(endpoints) > 0 && byType(targetsOf(endpoints))["AAAA"] == nil {
		endpoints = append(endpoints, o.placeholder(unusedIPv6, types["AAAA"][0]))
	}
	return endpoints
}

// configure applies the settings. The targets of one type share the weight.
// It replaces the monitorConfig of the endpoints, but not that of the profile.
func (s service) configure(endpoints []object) {
	types := byType(slices.DeleteFunc(targetsOf(endpoints), func(t string) bool { return !slices.Contains(s.targets, t) }))
	for _, e := range endpoints {
		if s.settings == nil || isPlaceholder(e) {
			continue
		}
		sharing := max(1, len(types[recordType(text(e, "target"))]))
		e["weight"] = max(1, math.Round(10*s.weightOf(text(e, "target"), sharing)))
		serves := servesUnchecked(e)
		e["priority"], e["monitorConfig"] = s.settings.priority, s.settings.check(s.host)
		setServesUnchecked(e, serves)
		delete(e, "geoMapping")
		if len(s.settings.geoMapping) > 0 {
			e["geoMapping"] = s.settings.geoMapping
		}
	}
}

func (s service) weightOf(target string, sharing int) float64 {
	if own, found := s.settings.targetWeights[target]; found {
		return own
	}
	return float64(s.settings.weight) / float64(sharing)
}

func isWeighted(profile object) bool { return text(profile, "trafficRoutingMethod") == "Weighted" }

// weightedTargets leaves out the targets with the weight 0, which a plan cannot express, if any others remain.
func (o owner) weightedTargets(profile object, s service) []string {
	rest := slices.DeleteFunc(slices.Clone(s.targets), func(target string) bool { return s.weightOf(target, 1) == 0 })
	isOther := func(e object) bool { return !o.owns(e) && text(e, "endpointStatus") != "Disabled" }
	othersRemain := len(rest) > 0 || slices.ContainsFunc(endpointsOf(profile), isOther)
	if othersRemain && (s.settings.method == "Weighted" || isWeighted(profile)) {
		return rest
	}
	return s.targets
}

func (o owner) placeholder(suffix, target string) object {
	return object{"name": o.mainName() + suffix, "location": o.location, "target": target, "endpointStatus": "Disabled"}
}

// replacementsFor returns the targets that the endpoints have already, and a new one for each that they lose.
func (s service) replacementsFor(endpoints []object) (out []string) {
	room := 0
	for _, e := range endpoints {
		if !slices.Contains(s.targets, text(e, "target")) {
			room++
		}
	}
	for _, target := range s.targets {
		if find(endpoints, "target", target) != nil {
			out = append(out, target)
		} else if room > 0 {
			out, room = append(out, target), room-1
		}
	}
	return out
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
