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
	errs := []error{root.WriteFile(bundleName, indented(b.Document), 0o644)}
	for _, f := range b.Files {
		name := filepath.FromSlash(f.Name)
		errs = append(errs, root.MkdirAll(filepath.Dir(name), 0o755), root.WriteFile(name, f.Data, 0o644))
	}
	return errors.Join(append(errs, root.Close())...)
}

// checkDestination keeps a plan from replacing an unrelated file in dir, or from adding one that a document there
// would include. Any team can choose the names of a plan's files.
func (b *Bundle) checkDestination(dir string) error {
	var used, patterns []string
	for _, name := range []string{bundleName, "service.yaml"} {
		if existing, err := LoadBundle(filepath.Join(dir, name)); err == nil {
			patterns = append(patterns, existing.patterns...)
			for _, f := range existing.refs {
				used = append(used, filepath.Clean(f.name))
			}
		}
	}
	for _, f := range b.Files {
		name := filepath.Clean(f.Name)
		data, err := os.ReadFile(filepath.Join(dir, name))
		replaces := err == nil && !bytes.Equal(data, f.Data) && !slices.Contains(used, name)
		isIncluded := slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := filepath.Match(filepath.Clean(pattern), name) // an invalid pattern includes nothing
			return matches
		})
		if replaces || isIncluded {
			return fmt.Errorf("the plan's file %q has another purpose in %s; choose an empty directory", f.Name, dir)
		}
	}
	return nil
}
