package resource

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

type object = map[string]any

// Document is an editable copy of a plan. It is not safe for concurrent use.
type Document struct {
	root   object
	files  map[string][]byte
	source *configs.Bundle
	opened map[setKey]object // the record sets in root, as they are in source
}

// undecoded is the JSON of a top-level list entry, or of the records. Only the entries that change are
// replaced by their values, so the others keep their text, by which the next bundle recognizes them.
type undecoded string

// Open copies a bundle whose document has no errors.
func Open(b *configs.Bundle) (*Document, error) {
	d := &Document{root: object{}, files: map[string][]byte{}, source: b, opened: map[setKey]object{}}
	for _, f := range b.Files {
		d.files[f.Name] = f.Data
	}
	if b.Document == nil {
		return nil, fmt.Errorf("reading the plan: %w", b.Err())
	}
	for _, s := range b.Sections() {
		switch {
		case s.Entries != nil:
			entries := make([]any, len(s.Entries))
			for i, entry := range s.Entries {
				entries[i] = undecoded(entry)
			}
			d.root[s.Key] = entries
		case s.Key == "records":
			d.root[s.Key] = undecoded(s.JSON)
		default:
			d.root[s.Key] = undecoded(s.JSON).decode()
		}
	}
	return d, nil
}

func (u undecoded) decode() (value any) {
	_ = json.Unmarshal([]byte(u), &value) // the bundle has encoded it
	return value
}

// collection is the list that holds the resources of one kind and parent.
type collection struct {
	kind    api.ResourceKind
	owner   object // the document or the parent
	entries []any
	path    string // such as profiles[2].endpoints
	prefix  string // "PARENT/" if the kind has a parent
}

func (d *Document) collection(kind, parent string) (collection, error) {
	k := api.ResourceKindOf(kind)
	c := collection{kind: k, owner: d.root, path: k.List}
	switch {
	case k.Name == "":
		return c, api.Errorf(api.Invalid, "unknown kind of resource %q", kind)
	case k.Parent != "":
		p, err := d.existing(k.Parent, parent)
		if err != nil {
			return c, err
		}
		c.owner, c.path, c.prefix = p.value(), p.position()+"."+k.List, nameOf(p.kind, p.value())+"/"
	}
	c.entries, _ = lookup(c.owner, k.List).([]any)
	return c, nil
}

// slot is the place of a resource in its collection.
type slot struct {
	collection
	name  string // without the parent
	index int    // -1 if the resource does not exist
}

func (s slot) value() object { return asObject(s.entries[s.index]) }

func (s slot) position() string { return fmt.Sprintf("%s[%d]", s.path, s.index) }

func (s slot) String() string { return fmt.Sprintf("%s %q", s.kind.Noun, s.prefix+s.name) }

// notFound does not list the other names, because the caller may not be allowed to see them.
func (s slot) notFound() error { return api.Errorf(api.NotFound, "%s is not in the plan", s) }

func (d *Document) find(kind, name string) (s slot, err error) {
	parent := ""
	s.name = name
	if k := api.ResourceKindOf(kind); k.Parent != "" {
		if parent, s.name, _ = strings.Cut(name, "/"); s.name == "" {
			return s, api.Errorf(api.Invalid, "%s %q: must have the form %s/NAME", k.Noun, name, strings.ToUpper(k.Parent))
		}
	}
	if kind == recordSet {
		d.openRecordSet(name)
	}
	if s.collection, err = d.collection(kind, parent); err != nil {
		return s, err
	}
	s.index = slices.IndexFunc(s.entries, func(e any) bool { return d.isNamed(s.kind, namingKeys(s.kind, e), s.name) })
	if s.index >= 0 {
		s.entries[s.index] = s.value()
	}
	return s, nil
}

// namingKeys returns at least those keys of an entry that isNamed reads.
func namingKeys(k api.ResourceKind, entry any) object {
	if text, ok := entry.(undecoded); ok && k.Name != "location" {
		return object{"name": yamldoc.EntryName(string(text))}
	}
	return asObject(entry)
}

func (d *Document) existing(kind, name string) (slot, error) {
	s, err := d.find(kind, name)
	if err == nil && s.index < 0 {
		err = s.notFound()
	}
	return s, err
}

func nameOf(k api.ResourceKind, entry object) string {
	if k.Name == recordSet {
		return text(entry, "name") + ":" + text(entry, "type")
	}
	return text(entry, k.Key)
}

// isNamed reports whether name is one of the ways to write the name of an entry.
func (d *Document) isNamed(k api.ResourceKind, entry object, name string) bool {
	own := text(entry, k.Key)
	switch k.Name {
	case "location":
		names := routing.LocationNames{}
		names.Add(LocationID(entry), own)
		_, found := names.Find(name)
		return found
	case "profile":
		return d.relative(own) == d.relative(name)
	case recordSet:
		owner, kind, _ := strings.Cut(name, ":")
		return strings.EqualFold(text(entry, "type"), kind) && d.relative(own) == d.relative(owner)
	case "hostname", "nameServer":
		own, name = strings.TrimSuffix(own, "."), strings.TrimSuffix(name, ".")
	}
	return strings.EqualFold(own, name)
}

// LocationID returns the ID of an entry in locations.
func LocationID(entry object) routing.LocationName {
	return cmp.Or(routing.LocationName(text(entry, "id")), routing.ParseLocationName(text(entry, "name")))
}

// relative returns a DNS name in lower case, and relative to the main zone if it is inside.
func (d *Document) relative(name string) string {
	return string(configs.CanonicalProfileName(text(d.root, "zone"), name))
}

// List returns the resources of a kind. parent is ignored for kinds that have none.
func (d *Document) List(kind, parent string) (out []api.Resource, err error) {
	if kind == recordSet {
		d.openRecordSets(func(dnswire.Name) bool { return true })
	}
	c, err := d.collection(kind, parent)
	for _, e := range c.entries {
		out = append(out, d.describe(c, asObject(e)))
	}
	return out, err
}

// Get returns one resource.
func (d *Document) Get(kind, name string) (api.Resource, error) {
	s, err := d.existing(kind, name)
	if err != nil {
		return api.Resource{}, err
	}
	return d.describe(s.collection, s.value()), nil
}

// Path returns the key path of a resource, such as profiles[2], or that of its list if it does not exist.
func (d *Document) Path(kind, name string) string {
	switch s, err := d.existing(kind, name); {
	case kind == recordSet:
		return "records"
	case err != nil:
		return s.path
	default:
		return s.position()
	}
}

func (d *Document) describe(c collection, entry object) api.Resource {
	h := sha256.New()
	_ = json.NewEncoder(h).Encode(entry) // it was decoded from JSON
	walk(entry, "", "", func(key, value, _ string) {
		if strings.HasSuffix(key, ".file") || strings.HasSuffix(key, ".caFile") {
			fmt.Fprintf(h, "%x", sha256.Sum256(d.files[value]))
		}
	})
	return api.Resource{Name: c.prefix + nameOf(c.kind, entry), ETag: hex.EncodeToString(h.Sum(nil)[:16]), Value: entry}
}

// walk visits the strings in the mappings of v, in a fixed order. key has the form
// SECTION.KEY, and owner names the enclosing list entries, as in "profile shop endpoint eu".
func walk(v any, section, owner string, visit func(key, value, owner string)) {
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			if entry, ok := e.(undecoded); ok {
				e = entry.decode()
			}
			walk(e, section, strings.TrimSpace(owner+" "+strings.TrimSuffix(section, "s")+" "+text(asObject(e), "name")), visit)
		}
	case object:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if value, ok := v[key].(string); ok {
				visit(section+"."+key, value, owner)
			} else {
				walk(v[key], key, owner, visit)
			}
		}
	}
}

func asObject(v any) object {
	if entry, ok := v.(undecoded); ok {
		v = entry.decode()
	}
	o, _ := v.(object)
	return o
}

func text(o object, key string) string {
	s, _ := o[key].(string)
	return s
}

// lookup returns the value of a key with dots, or nil.
func lookup(v any, key string) any {
	for step := range strings.SplitSeq(key, ".") {
		v = asObject(v)[step]
	}
	return v
}
