package merge

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/plans/resource"
)

// Sections that are not plain JSON lists. No document has the key files.
const recordsKey, filesKey = "records", "files"

// Document is what a merge needs to know of a bundle. The zero value is empty.
type Document struct {
	JSON    string            `json:"json"`
	Files   map[string]string `json:"files,omitempty"` // the checksums
	Zones   []dnswire.Name    `json:"zones"`
	Partial bool              `json:"partial,omitempty"`
}

// DocumentOf returns the Document of a bundle that has no errors.
func DocumentOf(b *configs.Bundle) *Document {
	d := outlineOf(b)
	d.JSON = string(b.Document)
	return d
}

// outlineOf is DocumentOf without the JSON.
func outlineOf(b *configs.Bundle) *Document {
	d := &Document{Files: map[string]string{}, Zones: b.Zones(), Partial: b.Partial}
	for _, f := range b.Files {
		d.Files[f.Name] = fmt.Sprintf("%x", sha256.Sum256(f.Data))
	}
	return d
}

// Objects lists the entries of the top-level lists, and the files, in sorted order.
func (d *Document) Objects() (names []string) {
	s := sideOf(d)
	for _, key := range append(yamldoc.IncludableLists(), filesKey) {
		for _, o := range s.objects(key) {
			names = append(names, o.name)
		}
	}
	slices.Sort(names)
	return names
}

// Distance counts the top-level objects in which another document differs from d. All records count as one.
func (d *Document) Distance(other *Document) (n int) {
	own, theirs := d.texts(), other.texts()
	for name, text := range own {
		if theirs[name] != text {
			n++
		}
	}
	for name := range theirs {
		if own[name] == "" && !d.Partial {
			n++
		}
	}
	return n
}

func (d *Document) texts() map[string]string {
	s, out := sideOf(d), map[string]string{}
	for _, section := range append(s.sections, yamldoc.Section{Key: filesKey}) {
		for _, o := range s.objects(section.Key) {
			out[o.name] = o.text
		}
	}
	return out
}

// object has the text of an object, which is never empty.
type object struct{ name, text string }

// side is one of the documents in a merge.
type side struct {
	*Document
	sections []yamldoc.Section
	zone     string
	bundle   *configs.Bundle // nil unless it is at hand
}

func sideOf(d *Document) *side {
	sections, _ := yamldoc.SplitSections(d.JSON) // it is canonical or empty
	return newSide(d, sections, nil)
}

func sideOfBundle(b *configs.Bundle) *side {
	return newSide(outlineOf(b), slices.Clone(b.Sections()), b)
}

func newSide(d *Document, sections []yamldoc.Section, b *configs.Bundle) *side {
	s := &side{Document: d, sections: sections, bundle: b}
	s.zone = decode[string](s.text("zone"))
	if d.Partial {
		s.sections = slices.DeleteFunc(s.sections, func(s yamldoc.Section) bool { return !isIncludable(s.Key) })
	}
	return s
}

func isIncludable(key string) bool { return slices.Contains(yamldoc.IncludableLists(), key) }

func (s *side) text(key string) string { return yamldoc.FindSection(s.sections, key).JSON }

// hasEntries reports whether a section is a list of objects.
func hasEntries(s yamldoc.Section) bool { return strings.HasPrefix(s.JSON, "[{") }

// objects returns those of a section. The records count as one.
func (s *side) objects(key string) (out []object) {
	switch section := yamldoc.FindSection(s.sections, key); {
	case key == filesKey:
		for _, name := range slices.Sorted(maps.Keys(s.Files)) {
			out = append(out, object{"file/" + name, s.Files[name]})
		}
	case hasEntries(section):
		for _, entry := range section.Entries {
			out = append(out, object{s.nameOf(key, entry), entry})
		}
	case section.JSON != "":
		return []object{{key, section.JSON}}
	}
	return numberDuplicates(out)
}

func (s *side) nameOf(list, entry string) string {
	kind, name := strings.TrimSuffix(list, "s"), yamldoc.EntryName(entry)
	switch kind {
	case "profile":
		name = string(configs.CanonicalProfileName(s.zone, name))
	case "location":
		name = string(resource.LocationID(decode[map[string]any](entry)))
	case "namedValue", "fragment":
	default:
		name = strings.ToLower(strings.TrimSuffix(name, "."))
	}
	return kind + "/" + name
}

// numberDuplicates keeps objects with the same name apart, so that the compiler can report them.
func numberDuplicates(all []object) []object {
	count := make(map[string]int, len(all))
	for i, o := range all {
		if count[o.name]++; count[o.name] > 1 {
			all[i].name = fmt.Sprintf("%s#%d", o.name, count[o.name])
		}
	}
	return all
}

// nestedKind returns the kind of the objects inside an object, or the zero value.
func nestedKind(name string) api.ResourceKind {
	for _, k := range api.ResourceKinds() {
		if k.Parent != "" && strings.HasPrefix(name, k.Parent+"/") {
			return k
		}
	}
	return api.ResourceKind{}
}

// split separates the endpoints of a profile, or the members of a pool, from its other keys.
func (s *side) split(o object, k api.ResourceKind) (rest string, nested []object) {
	if o.text == "" {
		return "", nil
	}
	entry := decode[map[string]any](o.text)
	owner, key := listOwner(entry, k)
	list, _ := owner[key].([]any)
	_, parent, _ := strings.Cut(o.name, "/")
	if list == nil && o.name == "profile/"+strings.ToLower(decode[string](s.text("name"))) {
		list = resource.ImplicitEndpoints(decode[[]any](s.text("locations")))
	}
	for _, value := range list {
		name, _ := value.(map[string]any)[k.Key].(string)
		nested = append(nested, object{k.Name + "/" + parent + "/" + strings.ToLower(name), encode(value)})
	}
	delete(owner, key)
	return encode(entry), numberDuplicates(nested)
}

// join is the opposite of split.
func join(rest string, nested []object, k api.ResourceKind) string {
	entry := decode[map[string]any](rest)
	if owner, key := listOwner(entry, k); owner != nil {
		var list []json.RawMessage
		for _, o := range nested {
			list = append(list, json.RawMessage(o.text))
		}
		if owner[key] = list; list == nil {
			delete(owner, key)
		}
	}
	return encode(entry)
}

// listOwner returns the mapping that holds the list of a kind, which may be nil.
func listOwner(entry map[string]any, k api.ResourceKind) (owner map[string]any, key string) {
	section, key, isDeeper := strings.Cut(k.List, ".")
	if !isDeeper {
		return entry, k.List
	}
	owner, _ = entry[section].(map[string]any)
	return owner, key
}

// decode returns the zero value for a text that is empty or has another type.
func decode[T any](text string) (value T) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value)
	return value
}

func encode(value any) string {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was decoded from JSON
	return strings.TrimSuffix(out.String(), "\n")
}
