package configs

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"

	"meridian/gateway/policy"
	"meridian/internal/text/duration"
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

// Widths of the excerpt above a caret, in characters.
const (
	caretBefore = 60
	caretAfter  = 40
)

// caret returns two lines: an excerpt of line around column, and the caret.
func caret(line string, column int) string {
	runes := []rune(line)
	at := min(max(column-1, 0), len(runes))
	if len(runes) == 0 {
		return ""
	}
	from, to := max(at-caretBefore, 0), min(at+caretAfter, len(runes))
	for i, r := range runes {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			runes[i] = ' '
		}
	}
	return fmt.Sprintf("    %s\n    %s^\n", string(runes[from:to]), strings.Repeat(" ", Columns(string(runes[from:at]))))
}

// report collects the problems of one document.
type report struct {
	src      *source
	root     *value // nil until the document is parsed
	problems Problems
	seen     map[string]bool // paths that have an error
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

func newReport(src *source) *report { return &report{src: src, seen: map[string]bool{}} }

// fail reports an error at p. Only the first error at a path is kept, because later
// ones are usually caused by it.
func (r *report) fail(p *path, format string, args ...any) {
	r.failAt(r.place(p), p, format, args...)
}

// failAt is like fail but takes an explicit position, such as that of a key.
func (r *report) failAt(at pos, p *path, format string, args ...any) {
	name := p.String()
	if r.full() || r.seen[name] {
		return
	}
	r.seen[name] = true
	r.add(at, name, false, fmt.Sprintf(format, args...))
}

// full reports whether the error limit has been reached, and if so counts one dropped
// error.
func (r *report) full() bool { return !r.errors.room(MaxProblems) }

// warn reports a warning at p, unless p already has an error.
func (r *report) warn(p *path, format string, args ...any) {
	if name := p.String(); !r.seen[name] {
		r.add(r.place(p), name, true, fmt.Sprintf(format, args...))
	}
}

// check reports err at p if it is not nil, and returns whether it is nil.
func (r *report) check(p *path, err error) bool {
	if err != nil {
		r.fail(p, "%v", err)
	}
	return err == nil
}

// parsed returns the result of parse(text), and reports any error at p.
func parsed[T any](r *report, text string, p *path, parse func(string) (T, error)) T {
	v, err := parse(text)
	r.check(p, err)
	return v
}

// parseEach parses a list of values with parse. Invalid ones are reported and
// left out.
func parseEach[T any](r *report, texts []string, p *path, parse func(string) (T, error)) []T {
	var out []T
	for i, text := range texts {
		if v, err := parse(text); r.check(p.item(i), err) {
			out = append(out, v)
		}
	}
	return out
}

// unique records that list entry i has the given key, and returns true. If an earlier
// entry has the same key, it reports an error and returns false. The index of that
// entry is appended to args. Empty keys are ignored, because they are reported
// elsewhere.
func (r *report) unique(taken map[string]int, key string, i int, p *path, format string, args ...any) bool {
	if first, twice := taken[key]; twice {
		r.fail(p, format, append(args, first)...)
		return false
	}
	if key != "" {
		taken[key] = i
	}
	return true
}

// distinct reports duplicate entries of a list.
func (r *report) distinct(texts []string, p *path) {
	for i, text := range texts {
		if text != "" && slices.Contains(texts[:i], text) {
			r.fail(p.item(i), "%s is listed twice", quote(text))
		}
	}
}

// checkDuration reports an error unless d is between least and most. It does nothing if
// most is less than least, which means that a limit is itself invalid.
func (r *report) checkDuration(d, least, most time.Duration, p *path) {
	if most >= least && (d < least || d > most) {
		r.fail(p, "%s is out of range; must be between %s and %s", duration.Short(d), duration.Short(least), duration.Short(most))
	}
}

// add reports a problem without looking for others at the same path.
func (r *report) add(at pos, name string, warning bool, message string) {
	p := r.problemAt(at, name, message)
	if p.Warning = warning; !warning {
		p.Message += pastedHint(message, p.Source, at.column)
	}
	r.addProblem(p)
}

// addProblem adds a problem, of this document or of a file that it names.
func (r *report) addProblem(p Problem) {
	count, limit := &r.errors, MaxProblems
	if p.Warning {
		count, limit = &r.warnings, MaxWarnings
	}
	if !count.room(limit) {
		return
	}
	count.shown++
	r.problems = append(r.problems, p)
}

// count returns the number of errors and warnings so far, including those that are not shown.
func (r *report) count() int {
	return r.errors.shown + r.errors.dropped + r.warnings.shown + r.warnings.dropped
}

// hasError reports whether an error was reported at p.
func (r *report) hasError(p *path) bool { return len(r.seen) > 0 && r.seen[p.String()] }

// hasErrorWithin reports whether an error was reported at p or inside it.
func (r *report) hasErrorWithin(p *path) bool {
	name := p.String()
	for broken := range r.seen {
		rest, below := strings.CutPrefix(broken, name)
		if below && (rest == "" || rest[0] == '.' || rest[0] == '[' || name == "") {
			return true
		}
	}
	return false
}

// place returns the position of the value at p, or of its nearest existing parent.
func (r *report) place(p *path) pos {
	if r.root == nil {
		return pos{line: 1, column: 1}
	}
	return r.root.position(p)
}

// sorted returns the problems in the order of the document, then those of its
// files, followed by the number of those left out.
func (r *report) sorted() Problems {
	file := func(p Problem) string {
		if p.File == r.src.name {
			return "" // the document comes first
		}
		return p.File
	}
	out := slices.Clone(r.problems)
	slices.SortStableFunc(out, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(file(a), file(b)), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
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
