package route53

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// aliasTTL is the TTL of an alias of an AWS resource, in seconds.
const aliasTTL = 60

// endpoint converts one record set with its health check.
func (t *translator) endpoint(g *Group, s *RecordSet) (e endpoint) {
	var at location
	if s.AliasTarget == nil {
		g.limitTTL(uint32(*s.TTL))
		e, at = g.valuesEndpoint(s.values()), t.regions.locate(s, s.values()...)
		if target := t.routedTarget(g, e.target); target != nil {
			e, at = g.aliasEndpoint(s, target), target.location
		}
	} else if name, target := t.aliased(g, s.AliasTarget); target == nil {
		e = g.resourceEndpoint(s, hostText(name))
		at = t.regions.locate(s, e.target)
	} else if target.root == nil {
		e, at = g.valuesEndpoint(target.Data), cmp.Or(t.regions.locate(s, target.Data...), t.regions.locate(s, string(name)))
	} else {
		e, at = g.aliasEndpoint(s, target), target.location
	}
	e.name = cmp.Or(s.SetIdentifier, "default")
	if s.HealthCheckID != "" {
		if e.summarize().probed { // both the target and the check must be healthy
			e = firstOf(e.name, 2, e, t.withCheck(g, e.withProbe(nil).named("health-check"), s.HealthCheckID, false))
		} else {
			e = t.withCheck(g, e, s.HealthCheckID, false)
		}
	}
	e.location = cmp.Or(g.statedLocation(s), at)
	return e
}

func hostText(name dnswire.Name) string { return strings.TrimSuffix(string(name), ".") }

// valuesEndpoint returns an endpoint that answers with all the values.
func (g *Group) valuesEndpoint(values []string) endpoint {
	var endpoints []endpoint
	for _, value := range slices.Compact(slices.Sorted(slices.Values(values))) {
		a, err := netip.ParseAddr(value)
		switch {
		case g.Type == "CNAME" && err != nil && len(values) == 1:
			value = strings.ToLower(strings.TrimSuffix(value, "."))
		case g.Type == "A" && a.Is4(), g.Type == "AAAA" && a.Is6():
			value = a.String()
			if sinkhole := importing.Sinkhole(value); sinkhole != "" {
				g.Approximate("a profile cannot answer with %s, so its clients get the unroutable address %s", value, sinkhole)
				value = sinkhole
			}
		default:
			g.Refuse("%.80q is not a valid value for this %s record", value, g.Type)
		}
		endpoints = append(endpoints, endpoint{name: value, target: value})
	}
	if len(endpoints) == 1 {
		return endpoints[0]
	}
	if len(endpoints) > maxValues {
		g.Approximate("a record has %d values, but an answer contains at most %d", len(endpoints), maxValues)
	}
	return endpoint{child: newProfile(routing.MultiValue, endpoints...)}
}

// aliased returns the target of an alias, and its translated group if that is in the zone.
func (t *translator) aliased(g *Group, alias *AliasTarget) (dnswire.Name, *Group) {
	name, err := parseName(alias.DNSName)
	if err != nil {
		g.Refuse("alias target: %v", err)
		return "", nil
	}
	if !name.IsSubdomainOf(t.zone) {
		return name, nil
	}
	target := t.groups[groupKey{string(name), g.Type}]
	if target == nil {
		g.Refuse("it is an alias of %s, which has no %s record in the listing", name, g.Type)
		return name, nil
	}
	switch t.translate(target); {
	case !target.done:
		g.Refuse("its alias of %s forms a loop", name)
		return name, nil
	case target.unsupported():
		g.Refuse("it is an alias of %s, which is not imported", name)
		return name, nil
	case len(target.Reasons) > 0:
		g.Approximate("it is an alias of %s, which is approximated", name)
	}
	g.Needs = append(g.Needs, target)
	g.limitTTL(target.TTL)
	return name, target
}

// routedTarget returns the group that a CNAME points to if it has become a profile, which must be
// nested instead of named as a target. It returns nil if the name's A and AAAA records differ.
// The group with the CNAME is then unsupported.
func (t *translator) routedTarget(g *Group, host string) (target *Group) {
	owner := t.ownerOf(host)
	for _, rrtype := range []string{"CNAME", "A", "AAAA"} {
		other := t.groups[groupKey{owner, rrtype}]
		if other == nil {
			continue
		}
		t.translate(other)
		if target = cmp.Or(target, other); other.root == nil || other.unsupported() || other.root.digest != target.root.digest {
			return nil
		}
	}
	if target != nil {
		g.Approximate("the CNAME to %s is replaced by the answers of that name's profile", host)
		g.Needs = append(g.Needs, target)
		g.limitTTL(target.TTL)
	}
	return target
}

// ownerOf returns the name whose records answer for a host, which is the host itself or a wildcard.
func (t *translator) ownerOf(host string) string {
	name, err := dnswire.ParseName(host)
	if err != nil || t.existing[name] || !name.IsSubdomainOf(t.zone) {
		return string(name)
	}
	for name != t.zone && !t.existing[name] {
		name = name.Parent()
	}
	return "*." + string(name)
}

// flattenIfMixed flattens the host names of a group that also has addresses, because a profile
// cannot answer with both.
func (g *Group) flattenIfMixed(endpoints []endpoint) {
	if !slices.ContainsFunc(endpoints, func(e endpoint) bool { return !e.summarize().cnames }) {
		return
	}
	for i, e := range endpoints {
		if e.summarize().cnames {
			g.Approximate("record %q is flattened, because other records of the group lead to addresses", e.name)
			endpoints[i] = e.withTargets(func(target *endpoint) { target.flatten = true })
		}
	}
}

// aliasEndpoint nests the profile of another group.
// If a routed alias ignores its target's health, it also gets an unprobed copy of the target, named all-unhealthy.
func (g *Group) aliasEndpoint(s *RecordSet, target *Group) endpoint {
	e := endpoint{name: "target", child: target.root}
	switch {
	case s.AliasTarget != nil && s.AliasTarget.EvaluateTargetHealth && !target.ignoresHealth:
		g.unprobed = slices.Compact(slices.Sorted(slices.Values(append(g.unprobed, target.unprobed...))))
	case g.policy == simple && s.HealthCheckID == "":
		g.ignoresHealth = true
	case target.root.probed: // the branch stays in use when all its targets are unhealthy
		return firstOf(e.name, 1, e, e.withProbe(nil).named("all-unhealthy"))
	}
	return e
}

// resourceEndpoint converts an alias of an AWS resource.
// Unless it is a CNAME, it is flattened, and then answers both A and AAAA queries.
func (g *Group) resourceEndpoint(s *RecordSet, host string) endpoint {
	g.limitTTL(aliasTTL)
	switch {
	case g.Type == "CNAME":
		g.Approximate("the alias is answered with a CNAME to %s", host)
	case strings.HasSuffix(host, ".cloudfront.net"):
		g.Approximate("the alias is flattened, so clients get the CloudFront servers near the name server; below the apex, a CNAME avoids that")
	default:
		g.Approximate("aliases are flattened, so both A and AAAA queries get the addresses that the name server resolves")
	}
	if s.AliasTarget.EvaluateTargetHealth && !alwaysHealthy(host) {
		if s.HealthCheckID == "" {
			g.Approximate("EvaluateTargetHealth is not imported, so %s counts as healthy until you replace its alwaysServe with a monitorConfig", host)
			g.unprobed = append(g.unprobed, host)
		} else {
			g.Approximate("EvaluateTargetHealth is not imported, so only the record's health check applies to %s", host)
		}
	}
	return endpoint{target: host, flatten: g.Type != "CNAME"}
}

// alwaysHealthy reports whether EvaluateTargetHealth has no practical effect for a resource.
func alwaysHealthy(host string) bool {
	return !strings.Contains(host, ".elb.") && slices.ContainsFunc([]string{".execute-api.", ".s3-website", ".vpce.", ".cloudfront."},
		func(part string) bool { return strings.Contains("."+host, part) })
}
