package route53

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/text/shorten"
	"meridian/routing"
)

// renderer names the profiles and converts them to entries of the service document.
type renderer struct {
	zone   string
	names  map[*profile]string
	labels nameSet           // labels in use directly below the apex
	ipv6   map[*profile]bool // the flattened profiles that must answer AAAA queries
}

func (t *translator) render() {
	r := &renderer{zone: string(t.zone), names: map[*profile]string{}, labels: nameSet{}, ipv6: map[*profile]bool{}}
	for _, g := range t.Groups {
		name := r.relative(g)
		r.labels[name[strings.LastIndexByte(name, '.')+1:]] = 1
		if g.Type != "A" {
			r.markIPv6(g.root)
		}
	}
	// Aliases refer to the roots of other groups, so all roots are named first.
	owned := map[*Group][]*profile{}
	for _, g := range t.Groups {
		if v6 := t.groups[groupKey{g.Name, "AAAA"}]; g.Type == "A" && v6 != nil && shareProfile(g, v6) {
			owned[g] = r.pair(g, v6)
		}
	}
	for _, g := range t.Groups {
		if g.root != nil && !g.unsupported() && r.names[g.root] == "" {
			r.names[g.root], owned[g] = r.relative(g), []*profile{g.root}
		}
	}
	for _, g := range t.Groups {
		for _, p := range owned[g] {
			r.profile(g, p)
		}
	}
}

// markIPv6 adds the flattened profiles of a tree, which may be nil, to r.ipv6.
// If one target of such a profile lacks IPv6, only the clients of that target get an empty AAAA answer.
func (r *renderer) markIPv6(p *profile) {
	if p == nil || !p.flattened || r.ipv6[p] {
		return
	}
	r.ipv6[p] = true
	for _, e := range p.endpoints {
		r.markIPv6(e.child)
	}
}

func (r *renderer) relative(g *Group) string {
	if g.Name == r.zone {
		return "@"
	}
	return strings.TrimSuffix(g.Name, "."+r.zone)
}

// shareProfile reports whether the A and AAAA groups of a name need a common profile. If only one is
// routed, it converts the other too, because a profile cannot share its name with static addresses.
func shareProfile(v4, v6 *Group) bool {
	if v4.unsupported() || v6.unsupported() || v4.root == nil && v6.root == nil {
		return false
	}
	for _, g := range []*Group{v4, v6} {
		if g.root == nil {
			e := g.valuesEndpoint(g.Data)
			g.root, g.Data = cmp.Or(e.child, newProfile(routing.Priority, e)), nil
		}
	}
	return !v4.unsupported() && !v6.unsupported()
}

// pair names and returns the profiles of a name that has A and AAAA records.
func (r *renderer) pair(v4, v6 *Group) []*profile {
	v6.Needs, v4.Needs = append(v6.Needs, v4), append(v4.Needs, v6)
	ttl := min(v4.TTL, v6.TTL)
	v4.limitTTL(ttl)
	v6.limitTTL(ttl)
	if v4.root.digest == v6.root.digest { // aliases of the same dual-stack resources
		r.markIPv6(v4.root)
		r.names[v4.root], r.names[v6.root] = r.relative(v4), r.relative(v4)
		return []*profile{v4.root}
	}
	families := []endpoint{{name: "ipv4", child: v4.root}, {name: "ipv6", child: v6.root}}
	if v4.root.flattened && v6.root.flattened {
		v6.Approximate("the A and AAAA records differ, and AAAA queries follow the A records if their targets have IPv6 addresses")
	} else if v4.root.flattened {
		slices.Reverse(families)
	}
	both := newProfile(routing.Priority, families...)
	both.byFamily = true
	r.names[both], r.names[v4.root], r.names[v6.root] = r.relative(v4), r.nestedName(v4, "ipv4"), r.nestedName(v6, "ipv6")
	return []*profile{both, v4.root, v6.root}
}

// nestedName returns an unused name with a single label, which cannot hide part of a wildcard's domain.
// The name starts with nested-, and becomes a name in the zone. For example, a routed record with several values
// needs such a profile, and so does a name with different A and AAAA records.
func (r *renderer) nestedName(g *Group, part string) string {
	text := strings.NewReplacer("@", "apex", "*", "any").Replace(strings.ToLower(r.relative(g) + "-" + part))
	text = "nested-" + strings.Join(strings.FieldsFunc(text, func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') }), "-")
	return r.labels.unique(strings.TrimRight(text[:min(len(text), 55)], "-"))
}

// nameSet counts how often each lower-case name was requested.
type nameSet map[string]int

func (s nameSet) unique(name string) string {
	key, out := strings.ToLower(name), name
	for s[strings.ToLower(out)] > 0 {
		s[key]++
		out = fmt.Sprintf("%s-%d", name, s[key])
	}
	s[strings.ToLower(out)]++
	return out
}

// profile adds a named profile to a group, followed by the nested profiles that have no name yet.
func (r *renderer) profile(g *Group, p *profile) {
	var out importing.Table
	out.Set("name", r.names[p])
	out.Set("trafficRoutingMethod", p.method.String())
	out.Set("ttl", g.TTL)
	out.Set("maxReturn", when(p.method == routing.MultiValue, maxValues))
	out.Set("geographic", when(p.method == routing.Geographic, "strict"))
	out.Set("noMatch", when(p.noDefault, "nodata"))
	out.Set("flatten", when(p.flattened, true))
	mayLackFamily := r.ipv6[p] && len(p.endpoints) > 1 // one target without IPv6 must not remove it from all
	out.Set("partialFamilies", when(p.byFamily || mayLackFamily, true))
	out.Set("sameEndpoint", when(mayLackFamily, true))
	var endpoints []importing.Table
	var nested []*profile
	names := nameSet{}
	for _, e := range p.endpoints {
		if e.child != nil && r.names[e.child] == "" {
			r.names[e.child], nested = r.nestedName(g, e.name), append(nested, e.child)
		}
		name := strings.TrimSpace(strings.ReplaceAll(importing.Printable(e.name), "/", "-"))
		endpoints = append(endpoints, r.endpoint(e.named(names.unique(shorten.WithEllipsis(cmp.Or(name, "default"), 100)))))
		if e.location.name != "" {
			g.Locations = append(g.Locations, e.location.table())
		}
	}
	out.Set("endpoints", endpoints)
	g.Profiles = append(g.Profiles, out)
	for _, child := range nested {
		r.profile(g, child)
	}
}

func (r *renderer) endpoint(e endpoint) (out importing.Table) {
	var subnets []map[string]string
	for _, s := range e.subnets {
		subnets = append(subnets, map[string]string{"first": s.First.String(), "last": s.Last.String()})
	}
	if e.probe != nil && e.probe.Text("host") == e.target {
		e.probe = e.probe.Without("host")
	}
	out.Set("name", e.name)
	out.Set("target", when(e.child == nil, e.target))
	out.Set("profile", when(e.child != nil, r.names[e.child]))
	out.Set("minChildEndpoints", when(e.minChild > 1, e.minChild))
	out.Set("location", when(e.location.name != "", e.location.name))
	out.Set("endpointStatus", when(e.disabled, "Disabled"))
	out.Set("weight", when(e.weight != 0, e.weight))
	out.Set("geoMapping", when(e.codes != nil, e.codes))
	out.Set("subnets", when(subnets != nil, subnets))
	out.Set("alwaysServe", when(e.child == nil && e.probe == nil, "Enabled"))
	out.Set("monitorConfig", when(e.probe != nil, e.probe))
	return out
}

func (l location) table() (out importing.Table) {
	out.Set("name", l.name)
	out.Set("latitude", when(l.point, l.latitude))
	out.Set("longitude", when(l.point, l.longitude))
	return out
}

// when returns the value if the condition holds, and otherwise nil, which Table.Set omits.
func when(condition bool, value any) any {
	if !condition {
		return nil
	}
	return value
}
