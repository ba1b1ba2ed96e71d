package resource

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/internal/text/textfile"
)

// Apply returns a copy of b with an edit. The caller must still compile it.
func Apply(b *configs.Bundle, e api.ResourceEdit) (*configs.Bundle, error) {
	d, err := Open(b)
	if err != nil {
		return nil, err
	}
	if err := d.checkETags(e.Changes); err != nil {
		return nil, err
	}
	for _, f := range e.Files {
		if d.files[f.Path], err = textfile.Decode(f.Data); err != nil {
			return nil, api.Errorf(api.Invalid, "file %q: %v", f.Path, err)
		}
	}
	if err := d.changeAll(e.Changes); err != nil {
		return nil, err
	}
	if b, err = d.bundle(); err != nil {
		return nil, d.Explain(api.Errorf(api.Invalid, "%v", err))
	}
	for _, f := range e.Files {
		if !slices.ContainsFunc(b.Files, func(used configs.File) bool { return used.Name == f.Path }) {
			return nil, api.Errorf(api.Invalid, "file %q is not used by the plan; name it in a key such as policies.file", f.Path)
		}
	}
	return b, nil
}

// checkETags runs before the first change, because ETags refer to the plan that the caller has read.
func (d *Document) checkETags(changes []api.ResourceChange) error {
	for _, c := range changes {
		if c.IfMatch == "" {
			continue
		}
		switch found, err := d.Get(c.Kind, c.Name); {
		case err != nil:
			return api.Errorf(api.Precondition, "%v", err)
		case c.IfMatch != "*" && c.IfMatch != found.ETag:
			return api.Errorf(api.Precondition, "%s %q no longer has the ETag %s; read it again and repeat the change", api.ResourceKindOf(c.Kind).Noun, c.Name, c.IfMatch)
		}
	}
	return nil
}

func (d *Document) changeAll(given []api.ResourceChange) error {
	var changes []api.ResourceChange // a copy with plain JSON values, which the document may keep
	if err := convert(given, &changes); err != nil {
		return api.Errorf(api.Invalid, "%v", err)
	}
	var deleted []slot
	for _, c := range changes {
		if c.Kind == "endpoint" && c.Action != api.ActionDelete {
			d.listImplicitEndpoints(c.Name)
		}
		s, err := d.find(c.Kind, c.Name)
		if err == nil {
			err = d.change(s, c)
		}
		if err != nil {
			return err
		}
		if c.Action == api.ActionDelete && s.kind.UsedBy != nil {
			deleted = append(deleted, s)
		}
	}
	return d.checkUnused(deleted)
}

// listImplicitEndpoints writes out the endpoints that the gateway profile has while it lists
// none, so that adding the named endpoint does not remove them. It ignores other profiles.
func (d *Document) listImplicitEndpoints(endpoint string) {
	s, err := d.find("endpoint", endpoint)
	if err != nil || s.entries != nil || d.relative(text(s.owner, "name")) != d.relative(text(d.root, "name")) {
		return
	}
	locations, _ := d.root["locations"].([]any)
	s.owner[s.kind.List] = ImplicitEndpoints(locations)
}

// ImplicitEndpoints returns the endpoints of a gateway profile that lists none. Each is named after its location.
func ImplicitEndpoints(locations []any) (out []any) {
	for _, entry := range locations {
		if l := asObject(entry); text(l, "virtualNetworkType") != "Internal" {
			out = append(out, object{"name": string(LocationID(l)), "location": l["name"]})
		}
	}
	return out
}

// change leaves s as it was, so that it still describes a deleted resource.
func (d *Document) change(s slot, c api.ResourceChange) error {
	exists, whole := s.index >= 0, c.Action == api.ActionCreate || c.Action == api.ActionPut
	switch {
	case !whole && c.Value != nil:
		return api.Errorf(api.Invalid, "%s: value cannot be used with the action %s", s, c.Action)
	case !whole && !exists:
		return s.notFound()
	case c.Action == api.ActionCreate && exists:
		return api.Errorf(api.Precondition, "%s already exists", s)
	}
	entries, err := d.changedEntries(s, c)
	if err == nil {
		err = assign(s.owner, s.kind.List, entries)
	}
	if err != nil {
		return api.Errorf(api.Invalid, "%s: %v", s, err)
	}
	return nil
}

func (d *Document) changedEntries(s slot, c api.ResourceChange) ([]any, error) {
	entries := slices.Clone(s.entries)
	var entry object
	switch c.Action {
	case api.ActionDelete:
		return slices.Delete(entries, s.index, s.index+1), nil
	case api.ActionUpdate:
		entry = s.value()
	case api.ActionCreate, api.ActionPut:
		entry = s.identity()
		if maps.Copy(entry, c.Value); !d.isNamed(s.kind, entry, s.name) {
			return nil, fmt.Errorf("%s: %q does not match the name of the resource", s.kind.Key, nameOf(s.kind, entry))
		}
	default:
		return nil, fmt.Errorf("unknown action %q", c.Action)
	}
	for _, a := range c.Set {
		if a.Key == "region" || a.Key == "azureRegion" { // synonyms, whose values must not conflict
			delete(entry, "region")
			delete(entry, "azureRegion")
		}
		if err := assign(entry, a.Key, a.Value); err != nil {
			return nil, err
		}
	}
	if s.index < 0 {
		return append(entries, entry), nil
	}
	entries[s.index] = entry
	return entries, nil
}

// identity returns the keys that name the resource, which a request may omit.
func (s slot) identity() object {
	out := object{s.kind.Key: s.name}
	if s.kind.Name == recordSet {
		out["name"], out["type"], _ = strings.Cut(s.name, ":")
	}
	for _, key := range []string{"name", "id"} {
		if s.index >= 0 && s.value()[key] != nil {
			out[key] = s.value()[key]
		}
	}
	return out
}

// assign sets a key with dots, or removes it if value is nil.
func assign(into object, key string, value any) error {
	steps := strings.Split(key, ".")
	for _, step := range steps[:len(steps)-1] {
		if into[step] == nil {
			if value == nil {
				return nil
			}
			into[step] = object{}
		}
		if into = asObject(into[step]); into == nil {
			return fmt.Errorf("%s: %s has no nested keys; set %[2]s itself", key, step)
		}
	}
	if last := steps[len(steps)-1]; value == nil {
		delete(into, last)
	} else {
		into[last] = value
	}
	return nil
}

// checkUnused rejects the deletion of resources that the rest of the document refers to.
func (d *Document) checkUnused(deleted []slot) error {
	if len(deleted) == 0 {
		return nil
	}
	type reference struct{ name, owner string }
	references := map[string][]reference{}
	walk(d.root, "", "", func(key, value, owner string) { references[key] = append(references[key], reference{value, owner}) })
	for _, s := range deleted {
		var users []string
		for _, key := range s.kind.UsedBy {
			for _, r := range references[key] {
				if d.isNamed(s.kind, s.value(), r.name) {
					users = append(users, r.owner)
				}
			}
		}
		if _, err := d.existing(s.kind.Name, s.name); err != nil && len(users) > 0 { // unless it was created again
			return api.Errorf(api.Conflict, "%s is still used by %s; remove those references first", s, configs.Listed(users))
		}
	}
	return nil
}

func (d *Document) bundle() (*configs.Bundle, error) {
	if err := d.storeRecordSets(); err != nil {
		return nil, err
	}
	b, err := d.source.Successor(DocumentName, yamldoc.JoinSections(d.sections()), func(name string) ([]byte, error) {
		if content, found := d.files[name]; found {
			return content, nil
		}
		return nil, errors.New("it is not in the plan, and was not uploaded with the change")
	})
	if err != nil {
		return nil, err
	}
	return b, b.Err()
}

func (d *Document) sections() (out []yamldoc.Section) {
	for _, key := range slices.Sorted(maps.Keys(d.root)) {
		s := yamldoc.Section{Key: key}
		if entries, isList := d.root[key].([]any); isList {
			s.Entries = make([]string, len(entries))
			for i, entry := range entries {
				s.Entries[i] = encode(entry)
			}
		} else {
			s.JSON = encode(d.root[key])
		}
		out = append(out, s)
	}
	return out
}

func encode(value any) string {
	if text, ok := value.(undecoded); ok {
		return string(text)
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was decoded from JSON
	return strings.TrimSuffix(out.String(), "\n")
}

// convert copies a value through JSON.
func convert(from, into any) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}
