package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Problem is an error or a warning about a document.
type Problem struct {
	File    string
	Line    int    // from 1
	Column  int    // from 1, in characters
	Path    string // inbound/choose[1]/when[2]; empty for the whole document
	Message string // what is wrong, and what is allowed
	Warning bool   // the document can be used anyway
	Unsafe  bool   `json:"-"` // a warning about letting clients in, which a new plan must not have
	Source  string // the source line, if configs shows it; Read leaves it empty
}

// String formats the problem as one line, file:line:column: path: message.
func (p Problem) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:%d:%d: ", p.File, p.Line, p.Column)
	if p.Warning {
		b.WriteString("warning: ")
	}
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Message)
	return b.String()
}

// Problems are all problems of a document, in the order of the text.
type Problems []Problem

// masked returns the options with each secret replaced by a mask.
func (o Options) masked() Options {
	o.NamedValues = maps.Clone(o.NamedValues)
	for name := range o.NamedValues {
		if o.Secret(name) {
			o.NamedValues[name] = mask
		}
	}
	o.Secret = nil
	if l := o.Library; l != nil {
		l.masked = cmp.Or(l.masked, NewLibrary(l.limit))
		o.Library = l.masked
	}
	return o
}

// without returns the problems without any part of a secret: a message could
// quote a whole value or a piece of it, such as a name in an expression.
// Messages are taken from masked, the problems of the same document with masked
// secrets.
func (list Problems) without(masked Problems) Problems {
	for i, p := range list {
		if slices.Contains(masked, p) {
			continue
		}
		at := slices.IndexFunc(masked, func(m Problem) bool {
			return m.File == p.File && m.Line == p.Line && m.Column == p.Column && m.Warning == p.Warning
		})
		if at >= 0 {
			list[i] = masked[at]
			continue
		}
		list[i].Path, list[i].Message = "", "a secret named value makes this document invalid, and the details are hidden because they would reveal it; to see them, substitute a value that is not secret"
	}
	return slices.Compact(list)
}

// report collects the problems of one document.
type report struct {
	file     string // name of the document itself; fragments are sorted after it
	problems Problems
	fatal    bool
	left     int // problems beyond MaxProblems
}

// refuse adds an error at an offset of src.
func (r *report) refuse(src *source, at int, path, format string, args ...any) {
	r.fatal = true
	r.add(src, at, Problem{Path: path, Message: fmt.Sprintf(format, args...)})
}

// warn adds a problem that does not prevent the use of the document.
func (r *report) warn(src *source, at int, path, format string, args ...any) {
	r.add(src, at, Problem{Path: path, Message: fmt.Sprintf(format, args...), Warning: true})
}

func (r *report) add(src *source, at int, p Problem) {
	if len(r.problems) >= MaxProblems {
		r.left++
		return
	}
	where := src.position(at)
	if !p.Warning {
		p.Message += src.excerpt(where)
	}
	p.File, p.Line, p.Column = src.name, where.Line, where.Column
	r.problems = append(r.problems, p)
}

// merge adds the problems of another report.
func (r *report) merge(other *report) {
	n := min(len(other.problems), MaxProblems-len(r.problems))
	r.problems = append(r.problems, other.problems[:n]...)
	r.left += other.left + len(other.problems) - n
	r.fatal = r.fatal || other.fatal
}

// sorted returns the problems in the order of the text, without duplicates,
// those of the document itself first.
func (r *report) sorted() Problems {
	slices.SortStableFunc(r.problems, func(a, b Problem) int {
		if (a.File == r.file) != (b.File == r.file) {
			if a.File == r.file {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	r.problems = slices.Compact(r.problems)
	if r.left > 0 {
		r.problems = append(r.problems, Problem{
			File: r.file, Line: 1, Column: 1, Message: fmt.Sprintf("%d more problems are not shown", r.left), Warning: !r.fatal,
		})
	}
	return r.problems
}
