package configs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/yamldoc"
)

// Releases up to 0.6.0 had other defaults for a document without "edition": 2. Every canonical document therefore
// has that key as a marker of its format, and a stored document without it is migrated when it is read.

const (
	markerKey = "edition"
	markedAs  = `{"edition":2,` // the start of a canonical document
)

// CheckEdition reports an unsupported value of the key of that name in a service document or a node file.
func CheckEdition(r *yamldoc.Report, edition int) {
	if at := yamldoc.Top(markerKey); r.Has(at) && edition != 2 && !r.HasError(at) {
		r.Fail(at, "%d is not supported: remove this key; see CHANGELOG.md for the defaults that change", edition)
	}
}

// addMarker adds the marker to a parsed document that lacks it.
func (b *Bundle) addMarker() {
	if root := b.r.Root; root.Lookup(markerKey) == nil {
		root.Set(markerKey, &yamldoc.Value{Pos: root.Pos, Tag: "!!int", Text: "2"})
		b.unmarked = true
	}
}

// AsSubmitted returns Document with the marker only if the author has written it. See DroppedKeys.
func (b *Bundle) AsSubmitted() []byte { return b.withoutAddedMarker(b.Document) }

func (b *Bundle) withoutAddedMarker(document []byte) []byte {
	if rest, marked := bytes.CutPrefix(document, []byte(markedAs)); marked && b.unmarked {
		return append([]byte("{"), rest...)
	}
	return document
}

// HadHash reports whether this release or an earlier one computes a hash from the text of b.
func (b *Bundle) HadHash(hash string) bool {
	return b.Hash == hash || slices.ContainsFunc([][]byte{b.Document, b.formerDocument}, func(document []byte) bool {
		document = b.withoutAddedMarker(document)
		if b.unmarked && b.doc.ProfileDefaults == (ProfileDefaultsDocument{}) {
			document = bytes.ReplaceAll(document, []byte(`,"singleActive":false`), nil)
		}
		return document != nil && hashOf(document, b.Files) == hash
	})
}

type object = map[string]any

// migrate converts a stored document that an earlier release has written, and returns any other unchanged.
// addedKeys is set if it was written for the former defaults.
func migrate(name string, stored []byte, read func(string) ([]byte, error)) (_ []byte, addedKeys bool, err error) {
	sections, _ := yamldoc.SplitSections(string(stored))
	addedKeys = yamldoc.FindSection(sections, markerKey).JSON != "2"
	if !addedKeys && !strings.Contains(yamldoc.FindSection(sections, "notifications").JSON, `"groupBy"`) {
		return stored, false, nil
	}
	root, err := decodeObject(stored)
	if err != nil {
		return nil, false, err
	}
	root[markerKey] = 2
	for _, n := range entriesOf(root, "notifications") {
		delete(n, "groupBy")
	}
	data, err := encodeJSON(root)
	if err != nil || !addedKeys {
		return data, false, err
	}
	old, err := (*Bundle)(nil).successor(name, data, read)
	if err != nil || old.Document == nil {
		return data, true, err // loading it again reports its problems
	}
	owners := indexOwners(root)
	for _, k := range old.formerDefaults() {
		if owners[k.owner] == nil { // the gateway profile was generated
			profiles, _ := root["profiles"].([]any)
			owners[k.owner] = object{"name": old.doc.Name}
			root["profiles"] = append(profiles, owners[k.owner])
		}
		k.setIn(owners[k.owner])
	}
	data, err = encodeJSON(root)
	return data, true, err
}

// Succeed prepares b to replace the plan active, so that the keys of a migration stay protected.
func (b *Bundle) Succeed(active *Bundle) {
	if active.migrated.Load() {
		b.migrated.Store(true)
	}
}

// DroppedKeys lists the keys that the migration has written into the plan active, and that b would silently
// reset. An author who writes "edition": 2 has chosen today's defaults, and a stored plan is complete.
func (b *Bundle) DroppedKeys(active *Bundle) (out []string) {
	if !active.migrated.Load() || !b.unmarked && !b.edited {
		return nil
	}
	root, _ := decodeObject(active.Document) // an active plan is valid
	owners := indexOwners(root)
	for _, k := range b.formerDefaults() {
		want, _ := encodeJSON(k.value) // both are plain values
		if got, _ := encodeJSON(k.valueIn(owners[k.owner])); bytes.Equal(got, want) {
			out = append(out, fmt.Sprintf("%s: %v", strings.TrimPrefix(k.owner+"."+k.key, "."), k.value))
		}
	}
	return out
}

// formerDefault is a key that states a default of the releases up to 0.6.0.
type formerDefault struct {
	owner string // see indexOwners
	key   string // within the owner, such as monitorConfig.path
	value any
}

func (k formerDefault) setIn(o object) {
	names := strings.Split(k.key, ".")
	for _, section := range names[:len(names)-1] {
		if o[section] == nil {
			o[section] = object{}
		}
		o, _ = o[section].(object)
	}
	o[names[len(names)-1]] = k.value
}

func (k formerDefault) valueIn(value any) any {
	for name := range strings.SplitSeq(k.key, ".") {
		o, _ := value.(object)
		value = o[name]
	}
	return value
}

// indexOwners returns a document under "", and its list entries under paths such as profiles[shop].endpoints[us].
// An entry without a name has its index instead.
func indexOwners(root object) map[string]object {
	owners := map[string]object{"": root}
	var visit func(path string, o object)
	visit = func(path string, o object) {
		for key, value := range o {
			if section, ok := value.(object); ok {
				visit(path+key+".", section)
			}
			for i, entry := range entriesOf(o, key) {
				name, named := entry["name"].(string)
				if !named {
					name = strconv.Itoa(i)
				}
				at := entryPath(path+key, name)
				owners[at] = entry
				visit(at+".", entry)
			}
		}
	}
	visit("", root)
	return owners
}

func entryPath(list, name string) string { return list + "[" + lower(name) + "]" }

func entriesOf(o object, key string) (out []object) {
	list, _ := o[key].([]any)
	for _, value := range list {
		if entry, ok := value.(object); ok {
			out = append(out, entry)
		}
	}
	return out
}

func decodeObject(data []byte) (root object, err error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err = decoder.Decode(&root); err == nil && root == nil {
		err = errInvalidDocument
	}
	return root, err
}
