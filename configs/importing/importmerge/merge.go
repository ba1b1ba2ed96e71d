package importmerge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

type object = map[string]any

// Document is a valid service document.
type Document struct {
	*configs.Service
	Keys map[string]any // in canonical form, with the entries of included files
}

// Open compiles a bundle.
func Open(b *configs.Bundle) (d Document, err error) {
	if d.Service, err = b.Compile(configs.Options{}); err == nil {
		err = json.Unmarshal(b.Document, &d.Keys)
	}
	return d, err
}

// List returns the entries under a key.
func (d Document) List(key string) []map[string]any { return entries(d.Keys[key]) }

// Zone returns the main zone.
func (d Document) Zone() dnswire.Name { return d.Zones[0].Origin }

// Location returns the index of an entry of locations, or -1.
func (d Document) Location(name string) int {
	id, _ := d.Names.Find(name)
	return slices.IndexFunc(d.Regions, func(r configs.Region) bool { return r.Name == id })
}

// Edit sets the key at a path such as profiles[2].endpoints, or appends to the list there.
type Edit struct {
	Path   string
	Value  any // a []any for Append
	Append bool
}

// Conflict is something that the two documents define differently. The edits leave it out.
type Conflict struct {
	Path    string // in the existing document
	Message string

	// Name and Types are set for DNS data, which the rest of the import can do without.
	Name  dnswire.Name
	Types []string
	// Overlap is set if an API would take over requests of another. The edits do include that API.
	Overlap bool
}

// Result describes a merge.
type Result struct {
	Edits     []Edit
	Conflicts []Conflict
	Notes     []string
}

type merger struct {
	Result
	into, from Document
	zones      []dnswire.Name // of into
}

// Merge returns the edits that add one document to another. It modifies the keys of from.
func Merge(into, from Document) (Result, error) {
	m := &merger{into: into, from: from}
	for i := range into.Zones {
		m.zones = append(m.zones, into.Zones[i].Origin)
	}
	m.locations()
	m.checkNodes()
	m.checkPaths()
	if err := m.names(); err != nil {
		return Result{}, err
	}
	for _, key := range slices.Sorted(maps.Keys(from.Keys)) {
		switch value := from.Keys[key]; key {
		case "name", "zone", "nameServers", "locations", "profiles", "records":
		case "soa":
			if !reflect.DeepEqual(value, into.Keys[key]) {
				m.note("the document keeps its SOA settings, which apply to all of its zones")
			}
		case "generatedNames":
			if into.Keys[key] == nil && len(from.Regions) > 0 && !slices.ContainsFunc(into.List("locations"), mayLoseNames) {
				m.set(key, value)
			}
		default:
			m.section(key, value)
		}
	}
	return m.Result, nil
}

// mayLoseNames reports whether generatedNames could remove names that the clients of a location use.
func mayLoseNames(location object) bool {
	sku, _ := location["sku"].(object)
	return location["gateways"] == nil && sku["capacity"] == nil
}

func (m *merger) set(path string, value any) {
	m.Edits = append(m.Edits, Edit{Path: path, Value: value})
}

func (m *merger) add(list string, values ...any) {
	if len(values) > 0 {
		m.Edits = append(m.Edits, Edit{Path: list, Value: values, Append: true})
	}
}

func (m *merger) note(format string, args ...any) {
	m.Notes = append(m.Notes, fmt.Sprintf(format, args...))
}

func (m *merger) conflict(path, format string, args ...any) {
	m.Conflicts = append(m.Conflicts, Conflict{Path: path, Message: fmt.Sprintf(format, args...)})
}

// section merges a list of named entries, or a setting for all APIs.
func (m *merger) section(key string, value any) {
	switch _, isList := value.([]any); {
	case isList:
		m.list(key)
	case reflect.DeepEqual(value, m.into.Keys[key]):
	case m.into.Keys[key] != nil:
		m.conflict(key, "the import has different settings")
	case len(m.into.APIs) > 0:
		m.conflict(key, "the imported settings would also apply to the document's own APIs")
	default:
		m.set(key, value)
	}
}

func (m *merger) list(key string) {
	nameOf := func(e object) string { return strings.ToLower(cmp.Or(text(e, "name"), text(e, "location"))) }
	existing, index := m.into.List(key), map[string]int{}
	for i, e := range existing {
		index[nameOf(e)] = i
	}
	var added []any
	for _, e := range m.from.List(key) {
		if i, known := index[nameOf(e)]; !known {
			added = append(added, e)
		} else if keys := differences(existing[i], e); keys != "" {
			m.conflict(fmt.Sprintf("%s[%d]", key, i), "the imported %q differs in %s", nameOf(e), keys)
		}
	}
	m.add(key, added...)
}

// locations adds the new locations. One that both documents have keeps its settings.
func (m *merger) locations() {
	var added []any
	for _, l := range m.from.List("locations") {
		i := m.into.Location(text(l, "name"))
		switch {
		case i < 0:
			if m.into.Primary != "" || m.into.PrimaryNode != "" {
				delete(l, "primary")
			}
			added = append(added, l)
		case m.into.List("locations")[i]["disableGateway"] != l["disableGateway"]:
			m.conflict(fmt.Sprintf("locations[%d]", i),
				"%q has disableGateway in only one of the document and the import", text(l, "name"))
		}
	}
	m.add("locations", added...)
	if len(added) > 0 && len(m.from.APIs) == 0 {
		m.keepGatewayEndpoints()
	}
}

// keepGatewayEndpoints writes out the endpoints of a gateway profile that lists none, because it would
// otherwise get one for each new location.
func (m *merger) keepGatewayEndpoints() {
	id, found := m.into.FindProfile(m.into.Name)
	if !found || m.into.Unused(id) {
		return
	}
	var endpoints []any
	for _, e := range m.into.Plan.Profiles[id].Endpoints {
		if e.Target.Kind == routing.TargetLocation {
			endpoints = append(endpoints, object{"name": string(e.Name), "location": string(e.Target.Location)})
		}
	}
	switch {
	case m.into.DefaultGatewayProfile:
		m.add("profiles", object{"name": m.into.Name, "endpoints": endpoints})
	case m.into.List("profiles")[id]["endpoints"] == nil:
		m.set(fmt.Sprintf("profiles[%d].endpoints", id), endpoints)
	default:
		return
	}
	m.note("profile %s now lists its endpoints, so that it does not use the new locations", m.into.Name)
}

// differences names the keys in which two entries differ, other than their names.
func differences(a, b object) string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	maps.DeleteFunc(all, func(key string, _ any) bool { return key == "name" || reflect.DeepEqual(a[key], b[key]) })
	return strings.Join(slices.Sorted(maps.Keys(all)), ", ")
}

func entries(value any) (out []object) {
	list, _ := value.([]any)
	for _, item := range list {
		if entry, ok := item.(object); ok {
			out = append(out, entry)
		}
	}
	return out
}

func text(o object, key string) string {
	s, _ := o[key].(string)
	return s
}
