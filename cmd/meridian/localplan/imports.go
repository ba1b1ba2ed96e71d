package localplan

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/importcheck"
	"meridian/configs/importing/importmerge"
	"meridian/configs/yamldoc"
	"meridian/node"
)

// ImportTarget is the existing document to which an import is added.
type ImportTarget struct {
	*Files
	importmerge.Document
}

// OpenImportTarget is like Open, and also compiles the document.
func OpenImportTarget(file string) (t *ImportTarget, err error) {
	t = &ImportTarget{}
	if t.Files, err = Open(file); err != nil {
		return nil, err
	}
	if t.Document, err = importmerge.Open(t.Bundle); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Merge adds an import to the document, and records the conflicts in the result. If there are any that cannot
// be skipped, it writes nothing, and removes the document from the result.
func (t *ImportTarget) Merge(r *importing.Result, o MergeOptions) error {
	if err := configs.StateSourceDefaults(r, t.Bundle); err != nil {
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
		r.Changed = append(r.Changed, importing.Note{File: t.Main, Message: text})
	}
	if err := t.Edit(merged.Edits); err != nil || len(t.changed) == 0 {
		return err
	}
	if _, err := t.load(true); err != nil {
		return err
	}
	return t.Save()
}

// MergeOptions selects the conflicts that do not stop a merge.
type MergeOptions struct{ SkipConflicts, AllowOverlap bool }

// report adds conflicts to the result, and reports whether the options accept them all.
// Only conflicts in DNS data can be skipped, because otherwise an API would end up with the wrong backend or
// without its policies.
func (t *ImportTarget) report(r *importing.Result, conflicts []importmerge.Conflict, o MergeOptions) bool {
	accepted := true
	for _, c := range conflicts {
		at := t.Bundle.Locate(c.Path, "")
		note := importing.Note{File: at.File, Path: at.Path, Message: c.Message}
		switch {
		case c.Overlap && o.AllowOverlap:
			r.Warnings = append(r.Warnings, note)
			continue
		case c.Overlap:
			note.Message += "; if that is intended, add --allow-overlap"
		case c.Name != "" && !o.SkipConflicts:
			note.Message += "; to keep the document's, add --skip-conflicts"
		}
		r.Conflicts, accepted = append(r.Conflicts, note), accepted && o.SkipConflicts && c.Name != ""
	}
	return accepted
}

func openImported(r *importing.Result) (importmerge.Document, error) {
	b, err := configs.ImportedBundle(r.Document, r.Files)
	if err != nil {
		return importmerge.Document{}, fmt.Errorf("reading the import: %w", err)
	}
	return importmerge.Open(b)
}

// addFiles adds the files of an import in memory, and reports whether that replaces no other file.
func (t *ImportTarget) addFiles(r *importing.Result) bool {
	for _, f := range importedFiles(r) {
		path := filepath.Join(t.Dir, f.Name)
		if old, err := os.ReadFile(path); errors.Is(err, fs.ErrNotExist) {
			t.put(f.Name, f.Data)
		} else if t.Texts[f.Name] = old; !bytes.Equal(old, f.Data) {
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

// WriteImport writes the service document and its files to dir.
func WriteImport(dir string, r *importing.Result, comment string) error {
	text, err := yamldoc.FormatYAML(r.Document, comment)
	if err != nil {
		return err
	}
	if problem := yamldoc.Oversize(text); problem != "" {
		return fmt.Errorf("the import is too large: %s", problem)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	errs := []error{}
	write := func(name string, data []byte) {
		errs = append(errs, root.MkdirAll(filepath.Dir(name), 0o755), root.WriteFile(name, data, 0o644))
	}
	for _, f := range importedFiles(r) {
		write(f.Name, f.Data)
	}
	write("service.yaml", text)
	return errors.Join(append(errs, root.Close())...)
}

// importedFiles lists the files beside the document. Policies that were refused go to the subdirectory "refused".
func importedFiles(r *importing.Result) []importing.File {
	all := slices.Clone(r.Files)
	for _, f := range r.Unused {
		all = append(all, importing.File{Name: filepath.Join("refused", f.Name), Data: f.Data})
	}
	return all
}

// CheckImport compares the written document with the input, and adds the warnings of meridian check.
func CheckImport(document string, r *importing.Result) error {
	report, err := node.Check(document)
	if err == nil {
		err = importcheck.Verify(report.Service, r)
	}
	if err != nil {
		return fmt.Errorf("the document was written, but could not be verified: %w", err)
	}
	for _, p := range report.Warnings {
		if p.Line > 0 {
			p.File += fmt.Sprint(":", p.Line)
		}
		r.Warnings = append(r.Warnings, importing.Note{File: p.File, Path: p.Path, Message: p.Message})
	}
	return nil
}
