package route53

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Group is the translation of all record sets with the same name and type.
type Group struct {
	importing.Group

	TTL                 uint32
	Data                []string // of static records, in zone file syntax
	Profiles, Locations []importing.Table
	Needs               []*Group // groups whose profiles or records this one uses

	sets          []*RecordSet
	policy        policy
	root          *profile // nil for static records
	location      location // set if all targets are in one location
	hasTTL        bool
	ignoresHealth bool     // a simple alias without EvaluateTargetHealth, which is always healthy
	unprobed      []string // targets whose health only AWS knows
	lostChecks    []string
	started, done bool
}

// Translation is the result of Translate.
type Translation struct {
	Groups           []*Group
	Ignored, Refused []importing.Note
}

type groupKey struct{ name, rrtype string }

type translator struct {
	Translation
	zone        dnswire.Name
	groups      map[groupKey]*Group
	checks      map[string]*healthCheck
	blocks      map[string][]cidrBlock     // by location name
	collections map[string]map[string]bool // the collections in which records use each location name
	regions     regionIndex
	existing    map[dnswire.Name]bool // the names with records, and their parents
}

// Translate converts the record sets of a zone. The groups are in input order.
func Translate(zone dnswire.Name, l *Listing) Translation {
	t := &translator{zone: zone, groups: map[groupKey]*Group{}, regions: indexRegions(l), existing: map[dnswire.Name]bool{}}
	t.indexChecks(l)
	t.indexBlocks(l)
	for i := range l.Sets {
		t.add(&l.Sets[i])
	}
	for _, g := range t.Groups {
		t.translate(g)
		if len(g.lostChecks) > 0 && !g.unsupported() {
			t.Refused = append(t.Refused, importing.Note{File: g.File, Path: g.Path, Message: fmt.Sprintf(
				"%s %s is imported without %s", g.Name, g.Type, strings.Join(g.lostChecks, " and "))})
		}
	}
	t.render()
	return t.Translation
}

func (s *RecordSet) groupKey() (groupKey, error) {
	name, err := parseName(s.Name)
	return groupKey{string(name), importing.Printable(strings.ToUpper(s.Type))}, err
}

func (t *translator) add(s *RecordSet) {
	key, err := s.groupKey()
	if err != nil {
		t.Refused = append(t.Refused, importing.Note{File: s.File, Path: s.Path, Message: err.Error()})
		return
	}
	for name := dnswire.Name(key.name); name != dnswire.Root && !t.existing[name]; name = name.Parent() {
		t.existing[name] = true
	}
	g := t.groups[key]
	if g == nil {
		g = &Group{Name: key.name, Type: key.rrtype, Status: importing.Exact, File: s.File, Path: s.Path}
		t.groups[key], t.Groups = g, append(t.Groups, g)
	}
	switch i := slices.IndexFunc(g.sets, func(other *RecordSet) bool { return other.SetIdentifier == s.SetIdentifier }); {
	case len(g.sets) == maxTargets:
		g.Refuse("it has more than %d record sets", maxTargets)
	case i < 0:
		g.sets = append(g.sets, s)
		g.validate(s)
	default:
		again := *s
		again.File, again.Path = g.sets[i].File, g.sets[i].Path
		if !reflect.DeepEqual(&again, g.sets[i]) { //nolint:govet // the errors hold only text
			g.Refuse("%s in %s repeats the record set with different contents", s.Path, s.File)
		}
	}
}

// validate checks a record set of the group, and sets the group's policy.
func (g *Group) validate(s *RecordSet) {
	policies := s.policies()
	switch {
	case s.Err != nil:
		g.Refuse("%v", s.Err)
	case s.TrafficPolicyInstanceID != "":
		g.Refuse("it belongs to the traffic policy instance %q, whose rules are not in the listing; write a profile for it", s.TrafficPolicyInstanceID)
	case len(policies) > 1, g.policy != "" && g.policy != policies[0]:
		g.Refuse("it has more than one routing policy")
	case policies[0] == simple && s.SetIdentifier != "":
		g.Refuse("record %q has a SetIdentifier, but no known routing policy", s.SetIdentifier)
	case (s.AliasTarget == nil) == (len(s.ResourceRecords) == 0):
		g.Refuse("a record set must have either ResourceRecords or an AliasTarget")
	case s.AliasTarget == nil && (s.TTL == nil || *s.TTL < 0 || *s.TTL > math.MaxInt32):
		g.Refuse("a record set must have a TTL between 0 and %d", math.MaxInt32)
	default:
		g.policy = policies[0]
	}
}

func (g *Group) unsupported() bool { return g.Status == importing.Unsupported }

func (g *Group) routable() bool { return g.Type == "A" || g.Type == "AAAA" || g.Type == "CNAME" }

// limitTTL lowers the group's TTL to that of one of its records.
func (g *Group) limitTTL(ttl uint32) {
	if g.hasTTL && ttl != g.TTL {
		g.Approximate("the records of this name have different TTLs, and all answers get the lowest")
		ttl = min(ttl, g.TTL)
	}
	g.TTL, g.hasTTL = ttl, true
}

// translate sets the static records or the routing tree of a group.
func (t *translator) translate(g *Group) {
	if g.started {
		return
	}
	g.started = true
	switch {
	case g.unsupported():
	case !g.routable(), t.isStatic(g):
		t.static(g)
	default:
		t.route(g)
	}
	g.done = true
}

func (t *translator) isStatic(g *Group) bool {
	s := g.sets[0]
	if g.policy != simple || s.HealthCheckID != "" {
		return false
	}
	if s.AliasTarget == nil {
		return true
	}
	_, target := t.aliased(g, s.AliasTarget)
	return target != nil && target.root == nil
}

// static converts a group whose answer is the same for all clients.
func (t *translator) static(g *Group) {
	switch {
	case g.policy == simple:
	case g.policy == multivalue, g.marksOwnership(), len(g.sets) == 1 && g.policy != geolocation && g.policy != ipBased:
		g.Approximate("%s routing is not available for %s records, so all values are always returned", g.policy, g.Type)
	default:
		g.Refuse("%s routing is available only for A, AAAA and CNAME records", g.policy)
		return
	}
	for _, s := range g.sets {
		if s.HealthCheckID != "" {
			g.loseCheck(s.HealthCheckID, "only A, AAAA and CNAME records can have one")
		}
		if s.AliasTarget == nil {
			g.Data = append(g.Data, s.values()...)
			g.limitTTL(uint32(*s.TTL))
		} else if name, target := t.aliased(g, s.AliasTarget); target != nil {
			g.Data = append(g.Data, target.Data...)
		} else if !g.unsupported() {
			g.Refuse("it is an alias of %s, and only addresses can be taken from outside the zone", name)
		}
		if len(g.Data) > maxTargets {
			g.Refuse("it has more than %d values", maxTargets)
			return
		}
	}
}

// marksOwnership reports whether a group has only the TXT records with which external-dns marks the
// names that it manages. They copy the routing policy of those names, but no client uses them.
// They are therefore imported as static records, without that policy.
func (g *Group) marksOwnership() bool {
	return g.Type == "TXT" && !slices.ContainsFunc(g.sets, func(s *RecordSet) bool {
		return len(s.ResourceRecords) != 1 || !strings.HasPrefix(s.values()[0], `"heritage=external-dns,`)
	})
}

func (s *RecordSet) values() (out []string) {
	for _, r := range s.ResourceRecords {
		out = append(out, decimalEscapes(strings.TrimSpace(r.Value)))
	}
	return out
}

// route builds the routing tree of a group.
func (t *translator) route(g *Group) {
	var endpoints []endpoint
	targets := 0
	g.dropUnknownSubdivisions()
	for _, s := range g.sets {
		e := t.endpoint(g, s)
		if targets += e.summarize().targets; targets > maxTargets {
			g.Refuse("its aliases and health checks expand to more than %d endpoints", maxTargets)
		}
		if g.unsupported() {
			return
		}
		endpoints = append(endpoints, e)
	}
	g.flattenIfMixed(endpoints)
	g.keepAnswering(endpoints)
	if len(endpoints) > 1 {
		for _, host := range g.unprobed {
			g.lose("the target health of " + host)
		}
	}
	if len(endpoints) == 1 && g.policy != geolocation && g.policy != ipBased {
		g.root = newProfile(routing.Priority, endpoints...)
	} else {
		g.root = t.applyPolicy(g, endpoints)
	}
}

// keepAnswering prevents a group from losing all its endpoints at once. If they share a location,
// the aliases of the group follow that location instead.
func (g *Group) keepAnswering(endpoints []endpoint) {
	first := endpoints[0].location
	together := !slices.ContainsFunc(endpoints, func(e endpoint) bool { return e.location != first })
	anyEnabled := slices.ContainsFunc(endpoints, func(e endpoint) bool { return !e.disabled })
	for i := range endpoints {
		endpoints[i].disabled = endpoints[i].disabled && anyEnabled
		if together && (len(endpoints) == 1 || g.policy != latency && g.policy != geoproximity) {
			g.location, endpoints[i].location = first, location{}
		}
	}
}
