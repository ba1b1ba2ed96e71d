package importmerge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// profileType stands for a profile among the record types of a name.
const profileType = "profile"

// nameIndex holds the sorted data of each record type of each name.
type nameIndex map[dnswire.Name]map[string][]string

func (x nameIndex) add(name dnswire.Name, rrtype string, data ...string) {
	if x[name] == nil {
		x[name] = map[string][]string{}
	}
	x[name][rrtype] = append(x[name][rrtype], data...)
	slices.Sort(x[name][rrtype])
}

func (x nameIndex) addRecord(r *dnswire.Record) {
	data := strings.TrimSpace(r.Data())
	if _, isName := r.Target(); isName {
		data = strings.ToLower(data)
	}
	x.add(r.Name, dnswire.TypeName(r.Type), data)
}

func (x nameIndex) addNameServers(d Document) {
	for _, server := range d.Zones[0].NameServers {
		for _, a := range server.Addresses {
			rrtype := "AAAA"
			if a.Is4() {
				rrtype = "A"
			}
			x.add(server.Name, rrtype, a.String())
		}
	}
}

func (d Document) index() nameIndex {
	x := nameIndex{}
	for i := range d.Zones {
		zone := &d.Zones[i]
		for j := range zone.Records {
			x.addRecord(&zone.Records[j])
		}
		for name := range zone.Profiles {
			x.add(name, profileType)
		}
	}
	return x
}

// Uses reports whether a name has records or a profile, or is the target of a record.
func (d Document) Uses(name dnswire.Name) bool {
	_, isProfile := d.Zones[0].Profiles[name]
	return isProfile || slices.ContainsFunc(d.Zones[0].Records, func(r dnswire.Record) bool {
		target, _ := r.Target()
		return r.Name == name || target == name
	})
}

// excludes reports whether a name cannot have both of two different types.
func excludes(a, b string) bool {
	answered := []string{"A", "AAAA", "HTTPS", "SVCB"}
	return a == "CNAME" || a == "NS" && b != "DS" || a == profileType && slices.Contains(answered, b)
}

// obstacle describes the data that keeps a type from being added to a name, or returns "".
func (x nameIndex) obstacle(name dnswire.Name, rrtype string) string {
	for _, other := range slices.Sorted(maps.Keys(x[name])) {
		if other == rrtype || excludes(other, rrtype) || excludes(rrtype, other) {
			return describe(other, x[name][other])
		}
	}
	for above := name.Parent(); above != dnswire.Root && above != ""; above = above.Parent() {
		if x[above]["NS"] != nil {
			return "a delegation of " + string(above)
		}
	}
	return ""
}

func describe(rrtype string, data []string) string {
	if rrtype == profileType {
		return "a profile"
	}
	return fmt.Sprintf("%s %.200s", rrtype, strings.Join(data, ", "))
}

// names merges the zone, the records and the profiles.
func (m *merger) names() error {
	existing := m.into.index()
	records, err := m.joinZone(existing)
	if err != nil {
		return err
	}
	existing.addNameServers(m.into)
	m.profiles(existing)
	if added := m.newRecords(existing); added != "" {
		records = strings.TrimPrefix(strings.TrimRight(records, "\n")+"\n", "\n") + added
	}
	if records != text(m.into.Keys, "records") {
		m.set("records", records)
	}
	return nil
}

// newRecords returns the lines to add. They have full names, because the existing ones may change $ORIGIN.
// If the import delegates one of the document's zones, that delegation is left out.
func (m *merger) newRecords(existing nameIndex) string {
	var out strings.Builder
	imported, reported := m.from.index(), map[string]bool{}
	for _, r := range m.from.Zones[0].Records {
		rrtype := dnswire.TypeName(r.Type)
		data, key := imported[r.Name][rrtype], string(r.Name)+" "+rrtype
		obstacle, inner := existing.obstacle(r.Name, rrtype), m.innerZone(r.Name)
		switch {
		case reported[key], slices.Equal(data, existing[r.Name][rrtype]):
			continue
		case inner != "" && imported[inner]["NS"] != nil:
			m.note("%s is left out, because the document serves the zone %s", key, inner)
		case obstacle != "":
			m.nameConflict("records", r.Name, []string{rrtype}, obstacle, describe(rrtype, data))
		default:
			if strings.HasPrefix(key, "$") { // would start a directive
				out.WriteByte('\\')
			}
			fmt.Fprintf(&out, "%s %d %s %s\n", r.Name, r.TTL, rrtype, strings.TrimSpace(r.Data()))
			continue
		}
		reported[key] = true
	}
	return out.String()
}

func (m *merger) nameConflict(path string, name dnswire.Name, types []string, existing, imported string) {
	message := fmt.Sprintf("for %s the document has %s, and the import has %s", name, existing, imported)
	m.Conflicts = append(m.Conflicts, Conflict{Path: path, Message: message, Name: name, Types: types})
}

// hostOf returns the full name of an imported profile.
func (m *merger) hostOf(profile string) dnswire.Name {
	return dnswire.Name(m.from.HostOf(routing.ProfileName(strings.ToLower(profile))) + ".")
}

// rename makes a key that names an imported profile valid in the existing document.
func (m *merger) rename(entry object, key string) {
	if name := text(entry, key); name != "" && m.from.Zone() != m.into.Zone() {
		entry[key] = string(configs.CanonicalProfileName(string(m.into.Zone()), string(m.hostOf(name))))
	}
}

func (m *merger) profiles(existing nameIndex) {
	imported, own := m.from.List("profiles"), m.into.List("profiles")
	isNew := make([]bool, len(imported))
	for i, p := range imported {
		name, path := m.hostOf(text(p, "name")), "records"
		m.rename(p, "name")
		for _, e := range entries(p["endpoints"]) {
			m.rename(e, "profile")
		}
		obstacle, imported := existing.obstacle(name, profileType), "a profile"
		if id, found := m.into.FindProfile(string(name)); found && int(id) < len(own) {
			keys := differences(own[id], p)
			if keys == "" {
				continue
			}
			path, imported = fmt.Sprintf("profiles[%d]", id), "one that differs in "+keys
		}
		if isNew[i] = obstacle == ""; !isNew[i] {
			m.nameConflict(path, name, []string{"A", "AAAA", "CNAME"}, obstacle, imported)
		}
	}
	var added []any
	for i, needed := range m.needed(isNew) {
		if needed {
			added = append(added, imported[i])
		}
	}
	m.add("profiles", added...)
}

// needed selects the new profiles, without those that the importer has made as parts of omitted ones.
func (m *merger) needed(isNew []bool) []bool {
	out := make([]bool, len(isNew))
	var visit func(id routing.ProfileID)
	visit = func(id routing.ProfileID) {
		if int(id) >= len(out) || out[id] || !isNew[id] {
			return
		}
		out[id] = true
		for _, e := range m.from.Plan.Profiles[id].Endpoints {
			if child, found := m.from.FindProfile(string(e.Target.Profile)); found && e.Target.Profile != "" {
				visit(child)
			}
		}
	}
	for i := range isNew {
		if id := routing.ProfileID(i); !m.from.IsGenerated(id) {
			visit(id)
		}
	}
	return out
}
