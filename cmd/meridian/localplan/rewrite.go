package localplan

import (
	"encoding/json"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/yamldoc"
)

// rewrite distributes the differences between two bundles over the values of the user's documents.
type rewrite struct {
	zone       string
	have, want outline
	unplaced   map[string]bool // the keys of wanted entries that no document has yet
}

// outline is a canonical document, with the lists that included files may have split into their entries.
type outline struct {
	bundle   *configs.Bundle
	sections object
	entries  map[string]object // by configs.EntryKey
	keys     []string          // in the order of the document
}

func newOutline(b *configs.Bundle) outline {
	o := outline{bundle: b, entries: map[string]object{}}
	_ = json.Unmarshal(b.Document, &o.sections) // the bundle has encoded it
	for _, list := range yamldoc.IncludableLists() {
		for _, entry := range asList(o.sections[list]) {
			key := configs.EntryKey(b.Decoded().Zone, list, yamledit.EntryID(entry))
			o.entries[key], o.keys = withRegion(asObject(entry)), append(o.keys, key)
		}
		delete(o.sections, list)
	}
	delete(o.sections, "edition")
	delete(o.sections, "records")
	return o
}

// withRegion spells the region of a backend as init does.
func withRegion(entry object) object {
	if region := entry["azureRegion"]; region != nil {
		entry["region"] = region
		delete(entry, "azureRegion")
	}
	return entry
}

func newRewrite(have, want *configs.Bundle) *rewrite {
	r := &rewrite{zone: have.Decoded().Zone, have: newOutline(have), want: newOutline(want), unplaced: map[string]bool{}}
	for _, key := range r.want.keys {
		r.unplaced[key] = r.have.entries[key] == nil
	}
	return r
}

func (r *rewrite) key(list string, name any) string {
	return configs.EntryKey(r.zone, list, asText(name))
}

// document is the value of one file while it is rewritten.
type document struct {
	file      string
	values    object
	generated map[string]object // the objects that its services stand for
	keys      []string          // all wanted entries that belong to it
}

func (d *document) keySet() map[string]bool {
	set := make(map[string]bool, len(d.keys))
	for _, key := range d.keys {
		set[key] = true
	}
	return set
}

// apply changes the values of the documents, by file name. New objects that nothing uses go into the file into.
func (r *rewrite) apply(documents map[string]object, main, into string) {
	if !r.have.bundle.Partial {
		documents[main] = patchMapping(documents[main], r.have.sections, r.want.sections)
	}
	if records := rewriteRecords(r.have.bundle, r.want.bundle); strings.TrimSpace(records) != "" {
		documents[main]["records"] = records
	} else if records != r.have.bundle.Decoded().Records {
		delete(documents[main], "records")
	}
	all := map[string]*document{}
	files := slices.Sorted(maps.Keys(documents))
	for _, file := range files {
		all[file] = &document{file: file, values: documents[file], generated: map[string]object{}}
		r.updateServices(all[file])
	}
	r.addServices(all[into])
	for _, file := range files {
		r.claim(all[file], r.updateEntries(all[file]))
	}
	for _, key := range r.want.keys {
		if r.unplaced[key] {
			r.claim(all[into], []string{key})
		}
	}
	for _, file := range files {
		r.appendEntries(all[file])
	}
}

// updateEntries changes and deletes the entries that a document has, and returns the keys of all its objects.
func (r *rewrite) updateEntries(d *document) (keys []string) {
	ofServices := d.keySet()
	for _, list := range yamldoc.IncludableLists()[1:] { // all but services
		var kept []any
		for _, entry := range asList(d.values[list]) {
			key := r.key(list, asObject(entry)["name"])
			have, want := r.have.entries[key], r.want.entries[key]
			if want == nil {
				continue
			}
			if ofServices[key] || !reflect.DeepEqual(have, want) {
				entry = patch(entry, d.relative(have), d.relative(overlay(want, d.generated[key], asObject(entry))))
			}
			if becameEmpty := len(asObject(entry)) == 1 && !reflect.DeepEqual(have, want); !becameEmpty || d.generated[key] == nil {
				kept, keys = append(kept, entry), append(keys, key)
			}
		}
		d.setList(list, kept)
	}
	return append(keys, d.keys...)
}

// claim assigns entries to a document, together with the new objects that they use.
func (r *rewrite) claim(d *document, keys []string) {
	for _, key := range keys {
		d.keys, r.unplaced[key] = append(d.keys, key), false
		eachText(r.want.entries[key], func(parent object, name string) {
			list := map[string]string{"id": "backends", "backend": "backends", "profile": "profiles"}[name]
			if used := r.key(list, path.Base(asText(parent[name]))); r.unplaced[used] {
				r.claim(d, []string{used})
			}
		})
	}
}

// appendEntries adds the entries of a document that are neither written nor fully generated.
func (r *rewrite) appendEntries(d *document) {
	missing := d.keySet()
	for list, entries := range d.values {
		for _, entry := range asList(entries) {
			delete(missing, r.key(list, asObject(entry)["name"]))
		}
	}
	for _, key := range r.want.keys {
		if missing[key] && !reflect.DeepEqual(r.want.entries[key], d.generated[key]) {
			list, _, _ := strings.Cut(key, "/")
			d.values[list] = append(asList(d.values[list]), d.relative(overlay(r.want.entries[key], d.generated[key], nil)))
		}
	}
}

// setList removes a list that has become empty, unless the file would then be empty too.
func (d *document) setList(list string, entries []any) {
	switch had := len(asList(d.values[list])) > 0; {
	case len(entries) > 0, had && len(d.values) == 1:
		d.values[list] = append([]any{}, entries...)
	case had:
		delete(d.values, list)
	}
}

// relative returns a copy of an entry whose paths are relative to the document.
func (d *document) relative(entry object) (out object) {
	data, _ := json.Marshal(entry) // it was decoded from JSON
	_ = json.Unmarshal(data, &out)
	eachText(out, func(parent object, key string) {
		if dir := filepath.Dir(d.file); dir != "." && (key == "file" || key == "caFile") {
			parent[key], _ = filepath.Rel(dir, asText(parent[key])) // both are relative to the same directory
		}
	})
	return out
}

// eachText visits the keys whose values are strings, at any depth.
func eachText(v any, visit func(parent object, key string)) {
	for _, entry := range asList(v) {
		eachText(entry, visit)
	}
	for key, value := range asObject(v) {
		if eachText(value, visit); asText(value) != "" {
			visit(asObject(v), key)
		}
	}
}
