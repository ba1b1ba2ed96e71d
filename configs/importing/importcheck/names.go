package importcheck

import (
	"maps"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
)

type nameSet map[dnswire.Name]bool

// add adds a name and its parents, as far as they are in a zone.
func (s nameSet) add(name, origin dnswire.Name) {
	for ; !s[name] && name.IsSubdomainOf(origin); name = name.Parent() {
		s[name] = true
	}
}

// servedNames returns the names that the document has in the imported zone.
func (v *verifier) servedNames() nameSet {
	names := nameSet{}
	for _, z := range v.service.Zones {
		names.add(z.Origin, v.input.origin)
		for i := range z.Records {
			names.add(z.Records[i].Name, v.input.origin)
		}
		for name := range z.Profiles {
			names.add(name, v.input.origin)
		}
		for _, ns := range z.NameServers {
			if len(ns.Addresses) > 0 {
				names.add(ns.Name, v.input.origin)
			}
		}
	}
	return names
}

// compareNames compares the names that have no imported records: parents of other names, names that
// the document adds, and names that were left out.
func (v *verifier) compareNames() {
	served := v.servedNames()
	all := maps.Clone(served)
	maps.Copy(all, v.input.existing)
	hidden := map[*group][]string{}
	var added, uncovered []string
	for name := range all {
		switch groups := v.input.answering(name); {
		case v.input.delegation(name) != nil:
		case groups != nil && groups[0].name() != name:
			for _, g := range groups {
				if g.imported() && v.hides(name, g) {
					hidden[g] = append(hidden[g], string(name))
				}
			}
		case !served[name]:
			if reply := v.ask(name, "A"); reply.Rcode != "NXDOMAIN" || len(reply.Answers) > 0 {
				uncovered = append(uncovered, string(name))
			}
		case !slices.ContainsFunc(groups, (*group).hasAddresses) && v.isGenerated(name):
			added = append(added, string(name))
		}
	}
	for g, names := range hidden {
		g.Approximate("the wildcard no longer answers for names that exist in the document, even if only as parents "+
			"(RFC 4592); add records for those that clients use: %s", listed(hostsFirst(names)))
	}
	v.noteNames("generated profiles answer for names that have no address in the input: ", added)
	v.noteNames("a wildcard now answers for names whose records were left out: ", uncovered)
}

// hides reports whether a name is answered differently than others that a wildcard matches.
func (v *verifier) hides(name dnswire.Name, wildcard *group) bool {
	if _, hasProfile := v.zone.Profiles[name]; hasProfile {
		return true
	}
	return slices.ContainsFunc(wildcard.queryTypes(), func(rrtype string) bool {
		got, want := v.ask(name, rrtype), v.ask(v.queryName(wildcard), rrtype)
		return got.Decided != want.Decided || !slices.Equal(v.data(got.Answers), v.data(want.Answers))
	})
}

// isGenerated reports whether a name has a profile that the user has not asked for. At the apex of a
// further zone, that can be the gateway profile.
func (v *verifier) isGenerated(name dnswire.Name) bool {
	id, found := v.zone.Profiles[name]
	if !found {
		return false
	}
	ownName := v.service.HostOf(v.service.Plan.Profiles[id].Name)+"." == string(name)
	return v.nested[name] || v.service.Unused(id) || !ownName
}

func (v *verifier) noteNames(message string, names []string) {
	if len(names) > 0 {
		note := importing.Note{File: v.input.groups[0].File, Message: message + listed(hostsFirst(names))}
		v.result.Changed = append(v.result.Changed, note)
	}
}

// hostsFirst sorts names, and puts those such as _domainkey last.
func hostsFirst(names []string) []string {
	key := func(name string) string { return strings.Replace(name, "_", "~", 1) }
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(key(a), key(b)) })
	return names
}
