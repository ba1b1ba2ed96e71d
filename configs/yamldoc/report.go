package yamldoc

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"

	"meridian/gateway/policy"
	"meridian/internal/text/duration"
	"meridian/internal/text/escape"
)

// MaxProblems and MaxWarnings limit the errors and warnings reported for one document.
// A final problem says how many were omitted.
const (
	MaxProblems = 200
	MaxWarnings = 50
)

// Problem is an error or warning in a document or in one of its policy files. Its Path
// has the form profiles[1].endpoints[0].weight.
type Problem = policy.Problem

// Problems lists the errors and warnings of a document. When it is returned as an
// error, it contains at least one problem that is not a warning.
type Problems []Problem

// Error returns all problems, one per line.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// Fatal reports whether any problem is not a warning.
func (ps Problems) Fatal() bool {
	return slices.ContainsFunc(ps, func(p Problem) bool { return !p.Warning })
}

// Print writes all problems, each followed by its line of the document and a
// caret below the place.
func (ps Problems) Print(w io.Writer) error {
	var b strings.Builder
	for _, p := range ps {
		b.WriteString(p.String() + "\n")
		b.WriteString(caret(p.Source, p.Column))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// caret returns two lines: an excerpt of line around column, with escapes, and the caret.
func caret(line string, column int) string {
	if line == "" {
		return ""
	}
	before, after := escape.Around(line, column)
	return fmt.Sprintf("    %s\n    %s^\n", escape.Text(before+after), strings.Repeat(" ", Columns(escape.Text(before))))
}

// Report collects the problems of one document.
type Report struct {
	Src      *Source
	Root     *Value // nil until the document is parsed
	Problems Problems
	seen     map[string]bool  // paths that have an error
	origins  map[*Value]*Path // see Derive
	errors   tally
	warnings tally
}

// tally counts the errors or the warnings of a report.
type tally struct{ shown, dropped int }

// room reports whether another problem fits within limit. If not, it counts the problem
// as dropped.
func (t *tally) room(limit int) bool {
	if t.shown < limit {
		return true
	}
	t.dropped++
	return false
}

// NewReport returns an empty report for a document that has not been parsed yet.
func NewReport(src *Source) *Report { return &Report{Src: src, seen: map[string]bool{}} }

// Clone returns a copy to which problems can be added separately.
func (r *Report) Clone() *Report {
	out := *r
	out.Problems, out.seen = slices.Clone(r.Problems), maps.Clone(r.seen)
	return &out
}

// Fail reports an error at p. Only the first error at a path is kept, because later
// ones are usually caused by it.
func (r *Report) Fail(p *Path, format string, args ...any) {
	r.failAt(r.Place(p), p, format, args...)
}

// failAt is like Fail but takes an explicit position, such as that of a key.
func (r *Report) failAt(at Pos, p *Path, format string, args ...any) {
	name := p.String()
	if r.full() || r.seen[name] {
		return
	}
	r.seen[name] = true
	r.Add(at, name, false, fmt.Sprintf(format, args...))
}

// full reports whether the error limit has been reached, and if so counts one dropped
// error.
func (r *Report) full() bool { return !r.errors.room(MaxProblems) }

// Warn reports a warning at p, unless p already has an error.
func (r *Report) Warn(p *Path, format string, args ...any) {
	if name := p.String(); !r.seen[name] {
		r.Add(r.Place(p), name, true, fmt.Sprintf(format, args...))
	}
}

// Check reports err at p if it is not nil, and returns whether it is nil.
func (r *Report) Check(p *Path, err error) bool {
	if err != nil {
		r.Fail(p, "%v", err)
	}
	return err == nil
}

// Parsed returns the result of parse(text), and reports any error at p.
func Parsed[T any](r *Report, text string, p *Path, parse func(string) (T, error)) T {
	v, err := parse(text)
	r.Check(p, err)
	return v
}

// ParseEach parses a list of values with parse. Invalid ones are reported and
// left out.
func ParseEach[T any](r *Report, texts []string, p *Path, parse func(string) (T, error)) []T {
	var out []T
	for i, text := range texts {
		if v, err := parse(text); r.Check(p.Item(i), err) {
			out = append(out, v)
		}
	}
	return out
}

// Unique records that list entry i has the given key, and returns true. If an earlier
// entry has the same key, it reports an error and returns false. The index of that
// entry is appended to args. Empty keys are ignored, because they are reported
// elsewhere.
func (r *Report) Unique(taken map[string]int, key string, i int, p *Path, format string, args ...any) bool {
	if first, twice := taken[key]; twice {
		r.Fail(p, format, append(args, first)...)
		return false
	}
	if key != "" {
		taken[key] = i
	}
	return true
}

// Distinct reports duplicate entries of a list.
func (r *Report) Distinct(texts []string, p *Path) {
	for i, text := range texts {
		if text != "" && slices.Contains(texts[:i], text) {
			r.Fail(p.Item(i), "%s is listed twice", Quote(text))
		}
	}
}

// CheckDuration reports an error unless d is between least and most. It does nothing if
// most is less than least, which means that a limit is itself invalid.
func (r *Report) CheckDuration(d, least, most time.Duration, p *Path) {
	if most >= least && (d < least || d > most) {
		r.Fail(p, "%s is out of range; must be between %s and %s", duration.Short(d), duration.Short(least), duration.Short(most))
	}
}

// Duration returns d. If the document sets it, it must be between 1ms and most.
func (r *Report) Duration(d Duration, most time.Duration, p *Path) time.Duration {
	if r.Has(p) {
		r.CheckDuration(time.Duration(d), time.Millisecond, most, p)
	}
	return time.Duration(d)
}

// DurationOr returns d if the document sets it, and the default usual otherwise. It
// reports an error if d is not between least and most.
func (r *Report) DurationOr(d Duration, usual, least, most time.Duration, p *Path) time.Duration {
	if !r.Has(p) || r.HasError(p) {
		return usual
	}
	r.CheckDuration(time.Duration(d), least, most, p)
	return time.Duration(d)
}

// Add reports a problem without looking for others at the same path.
func (r *Report) Add(at Pos, name string, warning bool, message string) {
	p := r.ProblemAt(at, name, message)
	p.Warning = warning
	r.AddProblem(p)
}

// AddProblem adds a problem, of this document or of a file that it names.
func (r *Report) AddProblem(p Problem) {
	count, limit := &r.errors, MaxProblems
	if p.Warning {
		count, limit = &r.warnings, MaxWarnings
	}
	if !count.room(limit) {
		return
	}
	count.shown++
	r.Problems = append(r.Problems, p)
}

// CleanSince reports whether all checks have passed since Count returned n. An earlier error can hide a problem.
func (r *Report) CleanSince(n int) bool { return r.Count() == n && len(r.seen) == 0 }

// Count returns the number of errors and warnings so far, including those that are not shown.
func (r *Report) Count() int {
	return r.errors.shown + r.errors.dropped + r.warnings.shown + r.warnings.dropped
}

// Failed reports whether there is any error.
func (r *Report) Failed() bool { return r.errors.shown > 0 }

// Has reports whether the document has a value at p.
func (r *Report) Has(p *Path) bool {
	_, exact := r.Root.Find(p)
	return exact
}

// HasError reports whether an error was reported at p.
func (r *Report) HasError(p *Path) bool { return len(r.seen) > 0 && r.seen[p.String()] }

// HasErrorWithin reports whether an error was reported at p or inside it.
func (r *Report) HasErrorWithin(p *Path) bool {
	name := p.String()
	for broken := range r.seen {
		rest, below := strings.CutPrefix(broken, name)
		if below && (rest == "" || rest[0] == '.' || rest[0] == '[' || name == "") {
			return true
		}
	}
	return false
}

// Place returns the position of the value at p, or of its nearest existing parent.
func (r *Report) Place(p *Path) Pos {
	if r.Root == nil {
		return Pos{Line: 1, Column: 1}
	}
	return r.Root.position(p)
}

// Problem returns a problem at p without reporting it.
func (r *Report) Problem(p *Path, message string) Problem {
	return r.ProblemAt(r.Place(p), p.String(), message)
}

// Sorted returns the problems in the order of the document, then those of its
// files, followed by the number of those left out.
func (r *Report) Sorted() Problems {
	file := func(p Problem) string {
		if p.File == r.Src.Name {
			return "" // the document comes first
		}
		return p.File
	}
	out := slices.Clone(r.Problems)
	slices.SortStableFunc(out, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(file(a), file(b)), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	if r.origins != nil { // one mistake can affect several derived values
		seen := map[Problem]bool{}
		out = slices.DeleteFunc(out, func(p Problem) (repeated bool) {
			p.Message = ""
			repeated, seen[p] = seen[p], strings.HasPrefix(p.Path, "services[")
			return repeated
		})
	}
	if r.errors.dropped+r.warnings.dropped > 0 {
		last := out[len(out)-1]
		last.Path, last.Warning = "", r.errors.dropped == 0
		last.Message = fmt.Sprintf("%d more errors and %d more warnings are not shown; at most %d errors and %d warnings are listed at a time",
			r.errors.dropped, r.warnings.dropped, MaxProblems, MaxWarnings)
		out = append(out, last)
	}
	return out
}

// Columns returns how many columns text takes on a terminal: two for wide
// characters of East Asian scripts and for emoji, none for marks that combine.
func Columns(text string) (columns int) {
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf), r >= '\u1160' && r <= '\u11ff': // Hangul vowels and finals combine with the character before
		case kind == width.EastAsianWide, kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}
