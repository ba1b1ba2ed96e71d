package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"meridian/cmd/meridian/importmerge"
	"meridian/configs"
	"meridian/configs/importing"
)

// importTarget is the existing document to which an import is added.
type importTarget struct {
	*localPlan
	importmerge.Document
}

func openImportTarget(file string) (t *importTarget, err error) {
	t = &importTarget{}
	if t.localPlan, err = openLocalPlan(file); err != nil {
		return nil, err
	}
	if t.Document, err = importmerge.Open(t.bundle); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *importTarget) close() { _ = t.lock.Close() } // read only

// merge adds an import to the document, and records the conflicts in the result. If there are any that cannot
// be skipped, it writes nothing, and removes the document from the result.
func (t *importTarget) merge(r *importing.Result, o mergeOptions) error {
	if err := configs.StateSourceDefaults(r, t.bundle); err != nil {
		return err
	}
	from, err := openImported(r)
	if err != nil {
		return err
	}
	merged, err := importmerge.Merge(t.Document, from)
	if err != nil {
		return err
	}
	r.Changed = slices.DeleteFunc(r.Changed, func(n importing.Note) bool {
		return n.File == "service.yaml" && strings.Contains(n.Message, "placeholder")
	})
	filesFit := t.addFiles(r)
	if accepted := t.report(r, merged.Conflicts, o); !accepted || !filesFit {
		r.Document = nil
		return nil
	}
	refuseSkipped(r, merged.Conflicts)
	for _, text := range merged.Notes {
		r.Changed = append(r.Changed, importing.Note{File: t.name, Message: text})
	}
	if err := t.edit(merged.Edits); err != nil || len(t.changed) == 0 {
		return err
	}
	if _, err := t.load(); err != nil {
		return err
	}
	return t.save()
}

// mergeOptions selects the conflicts that do not stop a merge.
type mergeOptions struct{ skipConflicts, allowOverlap bool }

// report adds conflicts to the result, and reports whether the options accept them all.
func (t *importTarget) report(r *importing.Result, conflicts []importmerge.Conflict, o mergeOptions) bool {
	accepted := true
	for _, c := range conflicts {
		at := t.bundle.Locate(c.Path, "")
		note := importing.Note{File: at.File, Path: at.Path, Message: c.Message}
		switch {
		case c.Overlap && o.allowOverlap:
			r.Warnings = append(r.Warnings, note)
			continue
		case c.Overlap:
			note.Message += "; if that is intended, add --allow-overlap"
		case c.Name != "" && !o.skipConflicts:
			note.Message += "; to keep the document's, add --skip-conflicts"
		}
		r.Conflicts, accepted = append(r.Conflicts, note), accepted && o.skipConflicts && c.Name != ""
	}
	return accepted
}

func openImported(r *importing.Result) (importmerge.Document, error) {
	b, err := configs.ImportedBundle(r.Document, r.Files)
	if err != nil {
		return importmerge.Document{}, err
	}
	return importmerge.Open(b)
}

// addFiles adds the files of an import in memory, and reports whether that replaces no other file.
func (t *importTarget) addFiles(r *importing.Result) bool {
	for _, f := range importedFiles(r) {
		path := filepath.Join(t.dir, f.Name)
		if old, err := os.ReadFile(path); errors.Is(err, fs.ErrNotExist) {
			t.put(f.Name, f.Data)
		} else if t.texts[f.Name] = old; !bytes.Equal(old, f.Data) {
			r.Conflicts = append(r.Conflicts, importing.Note{File: path, Message: "the import has a different file of this name"})
		}
	}
	return len(r.Conflicts) == 0
}

// refuseSkipped marks the record groups that conflicts have kept out of the document.
func refuseSkipped(r *importing.Result, conflicts []importmerge.Conflict) {
	skipped := map[string][]string{}
	for _, c := range conflicts {
		skipped[string(c.Name)] = append(skipped[string(c.Name)], c.Types...)
	}
	for i := range r.Groups {
		if g := &r.Groups[i]; slices.Contains(skipped[g.Name], g.Type) {
			g.Refuse("it conflicts with the document")
		}
	}
}
