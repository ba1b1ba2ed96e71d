package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"meridian/cmd/meridian/importmerge"
	"meridian/configs"
)

// edit changes the texts in memory. It fails if a text would then differ in more than the edit.
func (p *localPlan) edit(edits []importmerge.Edit) error {
	expected := map[string]any{}
	for _, e := range edits {
		file := p.name
		if strings.Contains(e.Path, "[") { // the entry may be in an included file
			at := p.bundle.Locate(e.Path, "")
			file, _ = filepath.Rel(p.dir, at.File) // all files are inside dir
			e.Path = at.Path
		}
		text := p.texts[file]
		if expected[file] == nil {
			expected[file] = decodeYAML(text)
		}
		var err error
		if entries, _ := e.Value.([]any); e.Append {
			text, err = appendYAML(text, e.Path, entries...)
		} else {
			text, err = setYAML(text, e.Path, e.Value)
		}
		if err != nil {
			return fmt.Errorf("changing %s in %s: %w", e.Path, filepath.Join(p.dir, file), err)
		}
		applyEdit(expected[file], e)
		p.put(file, text)
	}
	for file, want := range expected {
		if !reflect.DeepEqual(decodeYAML(p.texts[file]), want) {
			return fmt.Errorf("nothing was changed, because the edit would also affect other entries of %s, "+
				"for example through a YAML alias", filepath.Join(p.dir, file))
		}
	}
	return nil
}

// put sets the text of a file in memory.
func (p *localPlan) put(file string, text []byte) {
	if p.texts[file] = text; !slices.Contains(p.changed, file) {
		p.changed = append(p.changed, file)
	}
}

// decodeYAML returns the plain JSON values of a text, or nil if it is invalid.
func decodeYAML(text []byte) (value any) {
	if data, err := configs.FormatJSON(text); err != nil || json.Unmarshal(data, &value) != nil {
		return nil
	}
	return value
}

// applyEdit changes plain JSON values. It does nothing if the path does not exist.
func applyEdit(value any, e importmerge.Edit) {
	steps := pathSteps(e.Path)
	for _, step := range steps[:len(steps)-1] {
		list, _ := value.([]any)
		mapping, _ := value.(object)
		value = mapping[step]
		if i, err := strconv.Atoi(step); err == nil && i < len(list) {
			value = list[i]
		}
	}
	parent, ok := value.(object)
	if !ok {
		return
	}
	key := steps[len(steps)-1]
	before, _ := parent[key].([]any)
	if added, _ := e.Value.([]any); e.Append {
		e.Value = slices.Concat(before, added)
	}
	parent[key] = e.Value
}
