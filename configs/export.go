package configs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// WriteTo writes the document as service.json, together with its files, into dir, which
// it creates if necessary. Loading that service.json yields the same Document and Files.
func (b *Bundle) WriteTo(dir string) error {
	if err := b.writeTo(dir); err != nil {
		return fmt.Errorf("writing bundle: %w", err)
	}
	return nil
}

func (b *Bundle) writeTo(dir string) error {
	if b.Document == nil {
		return errInvalidDocument
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := b.checkDestination(dir); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	errs := []error{root.WriteFile(bundleName, b.Indented(), 0o644)}
	for _, f := range b.Files {
		name := filepath.FromSlash(f.Name)
		errs = append(errs, root.MkdirAll(filepath.Dir(name), 0o755), root.WriteFile(name, f.Data, 0o644))
	}
	return errors.Join(append(errs, root.Close())...)
}

// checkDestination lets a plan replace only the files of an earlier export, and add none that the user's own
// document includes. That document may have unapplied edits, and any team can choose the names of a plan's files.
func (b *Bundle) checkDestination(dir string) error {
	earlier, _ := LoadBundle(filepath.Join(dir, bundleName)) // nil if there is none
	own, _ := LoadBundle(filepath.Join(dir, "service.yaml"))
	for _, f := range b.Files {
		data, err := os.ReadFile(filepath.Join(dir, f.Name))
		unchanged := err == nil && bytes.Equal(data, f.Data)
		if !unchanged && (own.reads(f.Name) || err == nil && !earlier.reads(f.Name)) {
			return fmt.Errorf("the plan's file %q would change your own files in %s; choose an empty directory", f.Name, dir)
		}
	}
	return nil
}

// reads reports whether b, which may be nil, refers to a file or would include it.
func (b *Bundle) reads(name string) bool {
	if b == nil {
		return false
	}
	name = filepath.Clean(name)
	includes := func(pattern string) bool {
		matches, _ := filepath.Match(filepath.Clean(pattern), name) // an invalid pattern includes nothing
		return matches
	}
	refersTo := func(f fileRef) bool { return filepath.Clean(f.name) == name }
	return slices.ContainsFunc(b.patterns, includes) || slices.ContainsFunc(b.refs, refersTo)
}
