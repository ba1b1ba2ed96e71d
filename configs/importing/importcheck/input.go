package importcheck

import (
	"cmp"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
)

// group is a record group of the input, with its report.
type group struct {
	*importing.Group
	sets []*importing.RecordSet
}

func (g *group) name() dnswire.Name { return dnswire.Name(g.Name) }

func (g *group) imported() bool { return g.Status != importing.Unsupported }

// queryTypes returns the address types that the group answers, or else its own type.
func (g *group) queryTypes() []string {
	if g.Type == "CNAME" || g.Type == "ALIAS" || g.Type == "ANAME" {
		return []string{"A", "AAAA"}
	}
	return []string{g.Type}
}

func (g *group) hasAddresses() bool { return g.queryTypes()[0] == "A" || g.Type == "AAAA" }

// input is the zone at the old provider.
type input struct {
	origin       dnswire.Name
	coverParents bool
	groups       []*group
	byName       map[dnswire.Name][]*group
	existing     nameSet
}

func newInput(r *importing.Result) *input {
	in := &input{
		origin: dnswire.Name(r.Input.Origin), coverParents: r.Input.WildcardsCoverParents,
		byName: map[dnswire.Name][]*group{}, existing: nameSet{},
	}
	in.existing.add(in.origin, in.origin)
	for i := range r.Groups {
		if g := (&group{Group: &r.Groups[i]}); g.name().IsSubdomainOf(in.origin) {
			in.groups, in.byName[g.name()] = append(in.groups, g), append(in.byName[g.name()], g)
			in.existing.add(g.name(), in.origin)
		}
	}
	for i := range r.Input.Sets {
		set := &r.Input.Sets[i]
		if g := in.group(dnswire.Name(set.Name), set.Type); g != nil {
			g.sets = append(g.sets, set)
		}
	}
	return in
}

func (in *input) group(name dnswire.Name, rrtype string) *group {
	if i := slices.IndexFunc(in.byName[name], func(g *group) bool { return g.Type == rrtype }); i >= 0 {
		return in.byName[name][i]
	}
	return nil
}

// answering returns the groups that answer for a name, which are its own or those of a wildcard.
func (in *input) answering(name dnswire.Name) []*group {
	hidesWildcard := func(n dnswire.Name) bool {
		return n == in.origin || in.byName[n] != nil || in.existing[n] && !in.coverParents
	}
	if !name.IsSubdomainOf(in.origin) || hidesWildcard(name) {
		return in.byName[name]
	}
	for {
		name = name.Parent()
		if wildcard := in.byName["*."+name]; wildcard != nil || hidesWildcard(name) {
			return wildcard
		}
	}
}

// delegation returns the NS group that delegates a name in the zone, or nil.
func (in *input) delegation(name dnswire.Name) (cut *group) {
	for ; name != in.origin; name = name.Parent() {
		if g := in.group(name, "NS"); g != nil && g.imported() {
			cut = g
		}
	}
	return cut
}

// value is one thing that a group can answer, after following its aliases.
type value struct {
	data     string // record data, or the name of a host that stands for its addresses
	ttl      uint32
	area     string
	region   string
	routed   bool
	standby  bool
	checked  bool
	sinkhole bool
}

// values returns the values with which a group answers queries of a type. It follows a CNAME to the
// names for which follow returns true.
func (in *input) values(g *group, rrtype string, follow func(dnswire.Name) bool) []value {
	x := expansion{in, rrtype, follow, map[*group][]value{}}
	return x.ofGroup(g)
}

// expansion resolves the aliases of one group.
type expansion struct {
	input  *input
	rrtype string
	follow func(dnswire.Name) bool
	done   map[*group][]value
}

func (x *expansion) ofGroup(g *group) []value {
	out, started := x.done[g]
	if started {
		return out
	}
	x.done[g] = nil // ends loops
	seen := map[value]bool{}
	for _, set := range g.sets {
		for _, v := range x.ofSet(set) {
			v.area, v.region = set.Area, cmp.Or(v.region, set.Region)
			v.routed, v.standby = v.routed || set.Routed, v.standby || set.Standby
			v.checked = set.Checked || v.checked && set.EvaluatesTarget
			if !seen[v] {
				seen[v], out = true, append(out, v)
			}
		}
	}
	x.done[g] = out
	return out
}

func (x *expansion) ofSet(set *importing.RecordSet) (out []value) {
	if set.Alias != "" {
		if target := x.input.group(dnswire.Name(set.Alias), set.Type); target != nil {
			return x.ofGroup(target)
		}
		return []value{{data: set.Alias}}
	}
	for _, text := range set.Values {
		data := canonical(set, text)
		if set.Type != "CNAME" || x.follow == nil || !x.follow(dnswire.Name(data)) {
			out = append(out, value{data: data, ttl: set.TTL})
			continue
		}
		for _, target := range x.input.answering(dnswire.Name(data)) {
			if slices.Contains(target.queryTypes(), x.rrtype) {
				out = append(out, x.ofGroup(target)...)
			}
		}
	}
	return out
}

// canonical spells a value as the server's replies do. An invalid one is kept, and matches no reply.
func canonical(set *importing.RecordSet, text string) string {
	rrtype, _ := dnswire.ParseType(set.Type)
	data, _ := dnswire.ParseData(dnswire.Record{Name: dnswire.Name(set.Name), Type: rrtype}, text, dnswire.Root)
	return foldCase(set.Type, cmp.Or(data, text))
}

// foldCase converts the names and hexadecimal digits of a record to lower case. It keeps the data of
// the types that consist of text or keys.
func foldCase(rrtype, data string) string {
	if strings.Contains(data, `"`) || strings.HasSuffix(rrtype, "KEY") {
		return data
	}
	return strings.ToLower(data)
}

func dataOf(values []value, keep func(value) bool) (out []string) {
	for _, v := range values {
		if keep == nil || keep(v) {
			out = append(out, v.data)
		}
	}
	return distinct(out)
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// without returns the entries of list that are not in the sorted list others.
func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(entry string) bool {
		_, found := slices.BinarySearch(others, entry)
		return found
	})
}
