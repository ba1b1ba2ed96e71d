package yamldoc

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// IncludableLists returns the keys that an included file may have.
func IncludableLists() []string {
	return []string{
		"services", "profiles", "hostnames", "backends", "apis", "namedValues", "fragments", "products",
		"listeners", "clientCertificates", "drills", "playbooks", "notifications",
	}
}

// HasOnlyLists reports whether a document has keys, and only those that an included file may have.
func (v *Value) HasOnlyLists() bool {
	isOther := func(k key) bool { return !slices.Contains(IncludableLists(), k.name) }
	return len(v.keys) > 0 && !slices.ContainsFunc(v.keys, isOther)
}

// MergeFile merges one included file, and returns its number of values.
func (r *Report) MergeFile(src *Source) (values int) {
	file := NewReport(src)
	if empty, commented := hasNoValues(src.Data); empty && commented {
		return 0
	} else if empty {
		// The safety checks would not keep a truncated file from removing idle services, drills or notifications.
		file.Add(Pos{Line: 1, Column: 1}, "", false,
			"the document is empty, as it would be after a failed save; if that is intended, add a comment to it")
	} else if file = Parse(src.Name, src.Data); file.Root != nil {
		values = file.Root.SetFile(src)
		for i, k := range file.Root.keys {
			switch v, own := file.Root.Items[i], r.Root.Lookup(k.name); {
			case !slices.Contains(IncludableLists(), k.name):
				file.failAt(k.pos, Top(k.name), "an included file can have only the keys %s", strings.Join(IncludableLists(), ", "))
			case v.Shape != List:
				file.Fail(Top(k.name), "is %s, but must be a list", v.Shape)
			case own == nil:
				r.Root.keys, r.Root.Items = append(r.Root.keys, k), append(r.Root.Items, v)
			case own.Shape == List:
				own.Items = append(own.Items, v.Items...)
			}
		}
	}
	for _, p := range file.Problems {
		r.AddProblem(p)
	}
	return values
}

// hasNoValues reports whether a YAML text has only blank lines, comments and document markers.
func hasNoValues(data []byte) (empty, commented bool) {
	isLineBreak := func(r rune) bool { return strings.ContainsRune("\r\n\u0085\u2028\u2029", r) }
	for line := range strings.FieldsFuncSeq(string(data), isLineBreak) {
		text, _, hasComment := strings.Cut(line, "#")
		if text = strings.TrimSpace(text); text != "" && text != "---" {
			return false, false
		}
		commented = commented || hasComment
	}
	return true, commented
}

// SetFile marks a tree as coming from an included file, and returns its number of values.
func (v *Value) SetFile(src *Source) int {
	count := 1
	v.Pos.File = src
	for i := range v.keys {
		v.keys[i].pos.File = src
	}
	for _, item := range v.Items {
		count += item.SetFile(src)
	}
	return count
}

// ProblemAt returns a problem in the file that a position belongs to.
func (r *Report) ProblemAt(at Pos, name, message string) Problem {
	src := r.SourceOf(at)
	if r.origins != nil {
		name, message = r.underived(name), r.underived(message)
	}
	if r.Root != nil && r.Root.Lookup("include") != nil {
		name, message = r.unmerged(name, false), r.unmerged(message, true)
	}
	return Problem{File: src.Name, Line: at.Line, Column: at.Column, Path: name, Message: message, Source: src.Line(at.Line)}
}

func (r *Report) SourceOf(at Pos) *Source { return cmp.Or(at.File, r.Src) }

// unmerged rewrites the positions in merged lists, such as profiles[7], to those in the entry's own file.
func (r *Report) unmerged(text string, withFile bool) string {
	return regexp.MustCompile(`[\w.]+\[\d+\]`).ReplaceAllStringFunc(text, func(entry string) string {
		p := ParsePath(entry)
		v, exact := r.Root.Find(p)
		if !exact || entry[0] == '.' || p.Up == nil || !slices.Contains(IncludableLists(), p.Up.String()) {
			return entry
		}
		p.Index -= slices.IndexFunc(r.Root.Lookup(p.Up.Name).Items, func(item *Value) bool { return item.Pos.File == v.Pos.File })
		if withFile {
			return fmt.Sprintf("%s (%s:%d)", p, r.SourceOf(v.Pos).Name, v.Pos.Line)
		}
		return p.String()
	})
}
