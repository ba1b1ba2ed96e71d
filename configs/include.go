package configs

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
)

// Included files are merged into the YAML tree before it is decoded, so the canonical
// document is the same as if their entries had been written in the service document.
// Nodes receive only that merged document, so `meridian plan show --out` does not restore the separate
// files.

// mergeIncludes appends the lists of the included files to those of the document.
func (b *Bundle) mergeIncludes(read func(string) ([]byte, error)) {
	size, values, names := len(b.r.Src.Data), 0, map[*yamldoc.Source]string{}
	for _, f := range b.includedFiles() {
		data, err := read(f.name)
		if err != nil {
			b.r.Fail(f.at, "cannot read %s: %v", yamldoc.Quote(f.name), err)
			continue
		}
		if size += len(data); size > yamldoc.MaxSize || len(names) == maxFiles {
			b.r.Fail(f.at, "with %s, the document exceeds the limit of %d bytes or %d included files", yamldoc.Quote(f.name), yamldoc.MaxSize, maxFiles)
			return
		}
		src := &yamldoc.Source{Name: filepath.Join(b.dir, f.name), Data: data}
		names[src] = f.name
		if values += b.r.MergeFile(src); values > yamldoc.MaxTokens { // aliases make a file larger than its text
			b.r.Fail(f.at, "with %s, the included files have more than %d values", yamldoc.Quote(f.name), yamldoc.MaxTokens)
			return
		}
	}
	// The paths in a file are relative to that file. Only the decoder knows which values are paths.
	merged := &Bundle{}
	yamldoc.Decode(b.r.Root, &merged.doc, yamldoc.NewReport(b.r.Src), nil)
	for _, f := range merged.fileRefs() {
		if v, _ := b.r.Root.Find(f.at); v.Pos.File != nil && !filepath.IsAbs(v.Text) {
			v.Text = filepath.ToSlash(filepath.Join(filepath.Dir(names[v.Pos.File]), v.Text))
		}
	}
}

// includedFiles returns each file that the patterns under include match, once.
func (b *Bundle) includedFiles() (out []fileRef) {
	seen := map[string]bool{filepath.Base(b.r.Src.Name): true}
	for i, v := range b.r.Root.Lookup("include").Items {
		p := yamldoc.Top("include").Item(i)
		switch {
		case v.Tag != "!!str" || i >= maxFiles: // the decoder reports it
			continue
		case b.dir == "":
			b.r.Fail(p, "works only in a document that is read from a file; meridian plan apply sends the merged document")
			continue
		case !filepath.IsLocal(v.Text):
			b.r.Fail(p, "%s must be a relative path inside the document's directory", yamldoc.Quote(v.Text))
			continue
		}
		b.patterns = append(b.patterns, v.Text)
		names, err := matchFiles(b.dir, v.Text)
		if err != nil {
			b.r.Fail(p, "%s: %v", yamldoc.Quote(v.Text), err)
		}
		for _, name := range names {
			if !seen[name] {
				seen[name], out = true, append(out, fileRef{name, p})
			}
		}
	}
	return out
}

func hasWildcard(pattern string) bool { return strings.ContainsAny(pattern, "*?[") }

// matchFiles returns the sorted names in dir that match a pattern. Unlike filepath.Glob, it
// fails if a directory cannot be read, which would otherwise remove services from the plan.
// It also skips hidden names, such as the lock files of editors and ..data in a ConfigMap.
func matchFiles(dir, pattern string) (out []string, err error) {
	if pattern = filepath.Clean(pattern); !hasWildcard(pattern) {
		return []string{pattern}, nil
	}
	above, last := filepath.Dir(pattern), filepath.Base(pattern)
	if _, err := filepath.Match(last, ""); err != nil || strings.Contains(last, "**") {
		return nil, errors.New("invalid pattern; use *, ? and [a-z], each within one directory")
	}
	parents, err := matchFiles(dir, above)
	for _, parent := range parents {
		if info, err := os.Stat(filepath.Join(dir, parent)); err == nil && !info.IsDir() && hasWildcard(above) {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(dir, parent))
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if matches, _ := filepath.Match(last, e.Name()); matches && !strings.HasPrefix(e.Name(), ".") {
				out = append(out, filepath.Join(parent, e.Name()))
			}
		}
	}
	return out, err
}

// HasIncludes reports whether the document was merged from several files.
func (b *Bundle) HasIncludes() bool { return len(b.patterns) > 0 }

// Included lists the files that the document's patterns match now, relative to its directory.
func (b *Bundle) Included() (names []string) {
	for _, pattern := range b.patterns {
		found, _ := matchFiles(b.dir, pattern) // loading reports the error
		names = append(names, found...)
	}
	return names
}

// Sources lists the other files that loading the document again would read, including
// missing ones, relative to its directory.
func (b *Bundle) Sources() []string {
	names := b.Included()
	for _, f := range b.refs {
		if filepath.IsLocal(f.name) {
			names = append(names, f.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Locate returns a problem that a node found in the canonical document, at its place in the original files.
func (b *Bundle) Locate(keyPath, message string) yamldoc.Problem {
	return b.r.ProblemAt(b.r.Place(yamldoc.ParsePath(keyPath)), keyPath, message)
}
