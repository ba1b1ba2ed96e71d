package configs

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Included files are merged into the YAML tree before it is decoded, so the canonical
// document is the same as if their entries had been written in the service document.

// includableLists returns the keys that an included file may have.
func includableLists() []string {
	return []string{"profiles", "hostnames", "backends", "apis", "namedValues", "fragments", "products", "listeners", "clientCertificates", "drills", "notifications"}
}

// mergeIncludes appends the lists of the included files to those of the document.
func (b *Bundle) mergeIncludes(read func(string) ([]byte, error)) {
	size, values, names := len(b.r.src.data), 0, map[*source]string{}
	for _, f := range b.includedFiles() {
		data, err := read(f.name)
		if err != nil {
			b.r.fail(f.at, "cannot read %s: %v", quote(f.name), err)
			continue
		}
		if size += len(data); size > MaxDocument || len(names) == maxFiles {
			b.r.fail(f.at, "with %s, the document exceeds the limit of %d bytes or %d included files", quote(f.name), MaxDocument, maxFiles)
			return
		}
		src := &source{name: filepath.Join(b.dir, f.name), data: data}
		names[src] = f.name
		if values += b.mergeFile(src); values > maxTokens { // aliases make a file larger than its text
			b.r.fail(f.at, "with %s, the included files have more than %d values", quote(f.name), maxTokens)
			return
		}
	}
	// The paths in a file are relative to that file. Only the decoder knows which values are paths.
	merged := &Bundle{}
	decode(b.r.root, &merged.doc, newReport(b.r.src), nil)
	for _, f := range merged.fileRefs() {
		if v, _ := b.r.root.find(f.at); v.pos.file != nil && !filepath.IsAbs(v.text) {
			v.text = filepath.ToSlash(filepath.Join(filepath.Dir(names[v.pos.file]), v.text))
		}
	}
}

// includedFiles returns each file that the patterns under include match, once.
func (b *Bundle) includedFiles() (out []fileRef) {
	seen := map[string]bool{filepath.Base(b.r.src.name): true}
	for i, v := range b.r.root.lookup("include").items {
		p := top("include").item(i)
		switch {
		case v.tag != "!!str" || i >= maxFiles: // the decoder reports it
			continue
		case b.dir == "":
			b.r.fail(p, "works only in a document that is read from a file; meridian plan apply sends the merged document")
			continue
		case !filepath.IsLocal(v.text):
			b.r.fail(p, "%s must be a relative path inside the document's directory", quote(v.text))
			continue
		}
		b.patterns = append(b.patterns, v.text)
		names, err := matchFiles(b.dir, v.text)
		if err != nil {
			b.r.fail(p, "%s: %v", quote(v.text), err)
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

// mergeFile merges one included file, and returns its number of values.
func (b *Bundle) mergeFile(src *source) (values int) {
	r := newReport(src)
	if empty, commented := hasNoValues(src.data); empty && commented {
		return 0
	} else if empty {
		// The safety checks would not keep a truncated file from removing idle services, drills or notifications.
		r.add(pos{line: 1, column: 1}, "", false,
			"the document is empty, as it would be after a failed save; if that is intended, add a comment to it")
	} else if r.root = parse(src, r); r.root != nil {
		values = r.root.setFile(src)
		for i, k := range r.root.keys {
			switch v, own := r.root.items[i], b.r.root.lookup(k.name); {
			case !slices.Contains(includableLists(), k.name):
				r.failAt(k.pos, top(k.name), "an included file can have only the keys %s", strings.Join(includableLists(), ", "))
			case v.shape != list:
				r.fail(top(k.name), "is %s, but must be a list", v.shape)
			case own == nil:
				b.r.root.keys, b.r.root.items = append(b.r.root.keys, k), append(b.r.root.items, v)
			case own.shape == list:
				own.items = append(own.items, v.items...)
			}
		}
	}
	for _, p := range r.problems {
		b.r.addProblem(p)
	}
	return values
}

// hasNoValues reports whether a YAML text has only blank lines, comments and document markers.
func hasNoValues(data []byte) (empty, commented bool) {
	isLineBreak := func(r rune) bool { return strings.ContainsRune("\r\n\u0085\u2028\u2029", r) }
	for line := range strings.FieldsFuncSeq(strings.TrimPrefix(string(data), "\ufeff"), isLineBreak) {
		text, _, hasComment := strings.Cut(line, "#")
		if text = strings.TrimSpace(text); text != "" && text != "---" {
			return false, false
		}
		commented = commented || hasComment
	}
	return true, commented
}

// setFile marks a tree as coming from an included file, and returns its number of values.
func (v *value) setFile(src *source) int {
	count := 1
	v.pos.file = src
	for i := range v.keys {
		v.keys[i].pos.file = src
	}
	for _, item := range v.items {
		count += item.setFile(src)
	}
	return count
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

// problemAt returns a problem in the file that a position belongs to.
func (r *report) problemAt(at pos, name, message string) Problem {
	src := r.sourceOf(at)
	if r.root != nil && r.root.lookup("include") != nil {
		name, message = r.unmerged(name, false), r.unmerged(message, true)
	}
	return Problem{File: src.name, Line: at.line, Column: at.column, Path: name, Message: message, Source: src.line(at.line)}
}

func (r *report) sourceOf(at pos) *source { return cmp.Or(at.file, r.src) }

// unmerged rewrites the positions in merged lists, such as profiles[7], to those in the entry's own file.
func (r *report) unmerged(text string, withFile bool) string {
	return regexp.MustCompile(`[\w.]+\[\d+\]`).ReplaceAllStringFunc(text, func(entry string) string {
		p := parsePath(entry)
		v, exact := r.root.find(p)
		if !exact || entry[0] == '.' || p.up == nil || !slices.Contains(includableLists(), p.up.String()) {
			return entry
		}
		p.index -= slices.IndexFunc(r.root.lookup(p.up.name).items, func(item *value) bool { return item.pos.file == v.pos.file })
		if withFile {
			return fmt.Sprintf("%s (%s:%d)", p, r.sourceOf(v.pos).name, v.pos.line)
		}
		return p.String()
	})
}

// Locate returns a problem that a node found in the canonical document, at its place in the original files.
func (b *Bundle) Locate(keyPath, message string) Problem {
	return b.r.problemAt(b.r.place(parsePath(keyPath)), keyPath, message)
}
