package route53

import (
	"slices"
	"strings"

	"meridian/routing"
)

// policy is a routing policy of Route 53.
type policy string

const (
	simple       policy = "simple"
	failover     policy = "failover"
	weighted     policy = "weighted"
	latency      policy = "latency"
	geolocation  policy = "geolocation"
	geoproximity policy = "geoproximity"
	multivalue   policy = "multivalue answer"
	ipBased      policy = "IP-based"
)

// maxValues is the number of records in a multivalue answer.
const maxValues = 8

// policies lists the policies whose fields are set. A valid record set has exactly one.
func (s *RecordSet) policies() (out []policy) {
	for p, set := range map[policy]bool{
		failover: s.Failover != "", weighted: s.Weight != nil, latency: s.Region != "", multivalue: s.MultiValueAnswer,
		geolocation: s.GeoLocation != nil, geoproximity: s.GeoProximityLocation != nil, ipBased: s.CidrRoutingConfig != nil,
	} {
		if set {
			out = append(out, p)
		}
	}
	if out == nil {
		return []policy{simple}
	}
	return out
}

// applyPolicy combines the endpoints of a group, which are parallel to its record sets.
// For IP-based routing, the narrowest block that contains a client takes precedence.
func (t *translator) applyPolicy(g *Group, endpoints []endpoint) *profile {
	switch g.policy {
	case failover:
		return g.failover(endpoints)
	case weighted:
		return g.weighted(endpoints)
	case multivalue:
		return g.multivalue(endpoints)
	case geolocation:
		return g.geolocation(endpoints)
	case ipBased:
		return t.ipBased(g, endpoints)
	case geoproximity:
		for _, s := range g.sets {
			if bias := s.GeoProximityLocation.Bias; bias != 0 {
				g.Approximate("the geoproximity bias %d of record %q is not applied", bias, s.SetIdentifier)
			}
		}
	default:
		g.Approximate("latency is estimated from distance instead of AWS's measurements")
	}
	return newProfile(routing.Performance, endpoints...)
}

func (g *Group) failover(endpoints []endpoint) *profile {
	var roles []string
	for _, s := range g.sets {
		roles = append(roles, strings.ToUpper(s.Failover))
	}
	switch strings.Join(roles, " ") {
	case "PRIMARY SECONDARY":
	case "SECONDARY PRIMARY":
		slices.Reverse(endpoints)
	default:
		g.Refuse("failover routing needs one PRIMARY and one SECONDARY record, but has %q", roles)
	}
	return newProfile(routing.Priority, endpoints...)
}

// weighted uses the records with weight 0 only while all others are unhealthy.
func (g *Group) weighted(endpoints []endpoint) *profile {
	var active, standby []endpoint
	for i, e := range endpoints {
		if e.weight = *g.sets[i].Weight; e.weight == 0 {
			standby = append(standby, e)
		} else {
			active = append(active, e)
		}
	}
	if len(active) > 1 || len(standby) > 1 {
		g.Approximate("weighted routing keeps each client subnet on one endpoint instead of choosing for each query")
	}
	if active == nil || standby == nil {
		return newProfile(routing.Weighted, slices.Concat(active, standby)...)
	}
	return newProfile(routing.Priority,
		endpoint{name: "weighted", child: newProfile(routing.Weighted, active...)},
		endpoint{name: "standby", child: newProfile(routing.Weighted, standby...)})
}

func (g *Group) multivalue(endpoints []endpoint) *profile {
	var distinct []endpoint
	for _, e := range endpoints {
		switch i := slices.IndexFunc(distinct, func(other endpoint) bool { return other.target == e.target }); {
		case e.child != nil, e.flatten, g.Type == "CNAME":
			g.Refuse("the multivalue answer record %q must have exactly one IP address", e.name)
		case i < 0:
			distinct = append(distinct, e)
		case distinct[i].key() != e.key():
			g.Approximate("records %q and %q have the same address, so only the health of the first applies", distinct[i].name, e.name)
		}
	}
	return newProfile(routing.MultiValue, distinct...)
}
