package expr

import (
	"regexp"
	parsed "regexp/syntax"
	"strconv"
	"strings"
	"time"
)

// Regular expressions run on Go's engine, which takes time linear in the input.
// Unsupported features (lookaround and backreferences) are reported when the expression
// is compiled.

const (
	maxPattern          = 4096 // bytes
	instructionsPerStep = 512  // regexp instructions executed for the cost of one step
	stepsPerClass       = 100  // evaluation steps charged for compiling a Unicode class such as \w
	maxLiteralClasses   = 50   // patterns with more Unicode classes are not precompiled
	timePerStep         = 5 * time.Microsecond
)

// pattern is a compiled regular expression. The cost of a search is estimated as the length of the
// text times the number of instructions. Even a short pattern, such as x{1000}, can have many
// instructions.
type pattern struct {
	*regexp.Regexp
	source       string
	options      int64
	instructions int
}

// String returns the pattern as it was written.
func (p *pattern) String() string { return p.source }

// regexMatch is a .NET Match or Group.
type regexMatch struct {
	source   string
	from, to int    // byte offsets in source; from is -1 if nothing matched
	name     string // set for a named group
	groups   groups // set for a Match; group 0 is the match itself
}

// groups is a GroupCollection. As in .NET, unnamed groups come first.
type groups []*regexMatch

// String returns the matched text; "" if there is no match.
func (m *regexMatch) String() string {
	if m.from < 0 {
		return ""
	}
	return m.source[m.from:m.to]
}

// find returns a group by its name or number; nil if there is none.
func (g groups) find(name string) *regexMatch {
	for i, one := range g {
		if name == strconv.Itoa(i) || name != "" && name == one.name {
			return one
		}
	}
	return nil
}

func groupAt(_ *frame, x, i Value) Value { return groupNamed(nil, x, Text(i.String())) }

func groupNamed(_ *frame, x, i Value) Value {
	if g := x.o.(groups).find(i.s); g != nil {
		return object(kMatch, g)
	}
	return object(kMatch, &regexMatch{from: -1})
}

// goPattern converts a .NET pattern and its RegexOptions to Go's syntax.
func goPattern(source string, options int64) string {
	text := translatePattern(source)
	for i, flag := range map[int64]string{1: "(?i)", 2: "(?m)", 16: "(?s)"} { // RegexOptions that affect matching
		if options&i != 0 {
			text = flag + text
		}
	}
	return text
}

// compilePattern compiles a .NET pattern with its RegexOptions.
func compilePattern(source string, options int64) *pattern {
	text := goPattern(source, options)
	re, err := regexp.Compile(text)
	if err != nil {
		panic(fail(Argument, "parsing \""+source+"\" - "+err.Error()+"; lookaround and backreferences are not supported"))
	}
	p := &pattern{Regexp: re, source: source, options: options}
	if tree, err := parsed.Parse(text, parsed.Perl); err == nil {
		if prog, err := parsed.Compile(tree.Simplify()); err == nil {
			p.instructions = len(prog.Inst)
		}
	}
	return p
}

// translatePattern converts a .NET pattern to Go's syntax. It widens \d, \w and \s to their Unicode
// equivalents, and replaces \Z with \z.
func translatePattern(source string) string {
	var b strings.Builder
	class := false
	for i := 0; i < len(source); i++ {
		c := source[i]
		if c != '\\' || i+1 == len(source) {
			class = c == '[' || class && c != ']'
			b.WriteByte(c)
			continue
		}
		i++
		set := map[byte]string{'w': `\p{L}\p{Mn}\p{Nd}\p{Pc}`, 'd': `\p{Nd}`, 's': `\s\v\x85\p{Z}`}[source[i]|0x20]
		switch {
		case set != "" && class && source[i] >= 'a':
			b.WriteString(set)
		case set != "" && !class && source[i] >= 'a':
			b.WriteString("[" + set + "]")
		case set != "" && !class:
			b.WriteString("[^" + set + "]")
		case source[i] == 'Z':
			b.WriteString(`\z`)
		default:
			b.WriteString(source[i-1 : i+1])
		}
	}
	return b.String()
}

// wideClasses returns the number of Unicode character classes in a pattern.
func wideClasses(text string) int {
	n := 0
	for _, c := range "wWdDsSpP" {
		n += strings.Count(text, `\`+string(c))
	}
	return n
}

// literalPattern precompiles a pattern given as a string literal. patternOf recompiles it if the
// options differ at run time.
func (c *compiler) literalPattern(x typed, ch overload) typed {
	if wideClasses(x.v.s) > maxLiteralClasses {
		return x
	}
	options := int64(0)
	for i, p := range ch.params {
		if p.names[0] == "options" {
			options = ch.args[i].v.n
		}
	}
	v := x.v
	if p := c.shared.pattern(v.s, options); p != nil {
		v.o = p
	}
	return constant(x.t, v)
}

// patternOf returns the pattern of a call, and compiles it unless
// literalPattern has done so.
func patternOf(f *frame, v Value, options int64) *pattern {
	if p, ok := v.o.(*pattern); ok && p.options == options {
		return p
	}
	if len(v.s) > maxPattern {
		panic(fail(Limit, "A pattern must not exceed 4096 bytes."))
	}
	f.step(len(v.s) + stepsPerClass*wideClasses(v.s))
	p := compilePattern(v.s, options)
	f.step(p.instructions / 8)
	return p
}

// chargeSearch counts the cost of searching s toward the evaluation's step limit. times is the
// number of passes over s.
func (p *pattern) chargeSearch(f *frame, s string, times int) {
	f.step(1 + times*searchSteps(s, p.instructions))
}

func searchSteps(s string, instructions int) int {
	return len(s) * (instructions + 8) / instructionsPerStep
}

// newMatch converts submatch indexes from package regexp. A nil slice gives a failed match.
func (p *pattern) newMatch(s string, places []int) *regexMatch {
	m := &regexMatch{source: s, from: -1}
	if places == nil {
		return m
	}
	m.from, m.to = places[0], places[1]
	m.groups = groups{m}
	for _, named := range []bool{false, true} {
		for i, name := range p.SubexpNames() {
			if i > 0 && (name != "") == named {
				m.groups = append(m.groups, &regexMatch{source: s, from: places[2*i], to: places[2*i+1], name: name})
			}
		}
	}
	return m
}

// all returns all matches in s. Patterns such as a(.*b)? can make this take quadratic time. To stop
// such searches, it requests the matches in growing batches and checks the elapsed time after each.
func (p *pattern) all(f *frame, s string) []*regexMatch {
	p.chargeSearch(f, s, 2)
	began, waited := time.Now(), f.x.waitedForCPU()
	most := min(16, f.steps+1)
	found := p.FindAllStringSubmatchIndex(s, most)
	for len(found) == most {
		took := time.Since(began) - (f.x.waitedForCPU() - waited)
		f.step(max(int(took/timePerStep), most-f.steps))
		most = min(4*most, f.steps+1)
		found = p.FindAllStringSubmatchIndex(s, most)
	}
	f.step(len(found))
	out := make([]*regexMatch, len(found))
	for i, places := range found {
		out[i] = p.newMatch(s, places)
	}
	return out
}

func allMatches(f *frame, p *pattern, s string) Value {
	found := p.all(f, s)
	out := make([]Value, len(found))
	for i, m := range found {
		out[i] = object(kMatch, m)
	}
	return object(kMatches, &list{out})
}

// splitMatches implements Regex.Split, which includes captured groups in the result.
func splitMatches(f *frame, p *pattern, s string) Value {
	f.chargeBytes(len(s))
	var parts []string
	from := 0
	for _, m := range p.all(f, s) {
		parts = append(parts, s[from:m.from])
		for _, g := range m.groups[1:] {
			if g.from >= 0 {
				parts = append(parts, g.String())
			}
		}
		from = m.to
	}
	return stringsOf(append(parts, s[from:]))
}

// replaceMatches implements Regex.Replace. The replacement is either a lambda or a string that may
// refer to groups.
func replaceMatches(f *frame, p *pattern, s string, with Value) Value {
	var b strings.Builder
	from := 0
	for _, m := range p.all(f, s) {
		b.WriteString(s[from:m.from])
		if with.k == kLambda {
			b.WriteString(f.apply(with, object(kMatch, m), 0).s)
		} else {
			f.step(1 + len(with.s)/scanBytesPerStep)
			m.expand(&b, with.s)
		}
		if b.Len() > f.bytesLeft {
			f.chargeBytes(b.Len())
		}
		from = m.to
	}
	b.WriteString(s[from:])
	return f.newString(b.String())
}

// expand writes a replacement string to b. It substitutes $1, ${1}, ${name}, $&, $$, $` and $' as
// .NET does. Any other $ is literal.
func (m *regexMatch) expand(b *strings.Builder, with string) {
	pieces := strings.Split(with, "$")
	b.WriteString(pieces[0])
	for i := 1; i < len(pieces); i++ {
		piece := pieces[i]
		name := piece[:len(piece)-len(strings.TrimLeft(piece, "0123456789"))]
		size := len(name)
		if inner, _, closed := strings.Cut(strings.TrimPrefix(piece, "{"), "}"); closed && piece[0] == '{' {
			name, size = inner, len(inner)+2
		}
		g := m.groups.find(name)
		switch {
		case piece == "" && i+1 < len(pieces): // $$
			i++
			b.WriteString("$" + pieces[i])
			continue
		case strings.HasPrefix(piece, "&"):
			g, size = m, 1
		case strings.HasPrefix(piece, "`"):
			g, size = &regexMatch{source: m.source, to: m.from}, 1
		case strings.HasPrefix(piece, "'"):
			g, size = &regexMatch{source: m.source, from: m.to, to: len(m.source)}, 1
		case g == nil:
			b.WriteByte('$')
			size = 0
		}
		if g != nil {
			b.WriteString(g.String())
		}
		b.WriteString(piece[size:])
	}
}

func regexMembers() []member {
	const options = "RegexOptions options = 0, TimeSpan matchTimeout = 0" // matchTimeout is accepted but ignored
	rows := []member{
		{"new(string! pattern, " + options + ")", func(f *frame, a []Value) Value { return object(kRegex, patternOf(f, a[0], a[1].n)) }},
		{"static Escape(string str) string", bind(regexp.QuoteMeta)},
	}
	for _, row := range []struct {
		name, result string
		run          func(f *frame, p *pattern, s string) Value
	}{
		{"IsMatch", "bool", func(f *frame, p *pattern, s string) Value {
			p.chargeSearch(f, s, 1)
			return boolean(p.MatchString(s))
		}},
		{"Match", "Match", func(f *frame, p *pattern, s string) Value {
			p.chargeSearch(f, s, 1)
			return object(kMatch, p.newMatch(s, p.FindStringSubmatchIndex(s)))
		}},
		{"Matches", "MatchCollection", allMatches},
		{"Split", "string[]", splitMatches},
	} {
		rows = append(rows, []member{
			{row.name + "(string input) " + row.result, func(f *frame, a []Value) Value { return row.run(f, a[0].o.(*pattern), a[1].s) }},
			{"static " + row.name + "(string input, string! pattern, " + options + ") " + row.result, func(f *frame, a []Value) Value {
				return row.run(f, patternOf(f, a[1], a[2].n), a[0].s)
			}},
		}...)
	}
	for _, with := range []string{"string replacement", "Func<E,string> evaluator"} {
		rows = append(rows, []member{
			{"Replace(string input, " + with + ") string", func(f *frame, a []Value) Value { return replaceMatches(f, a[0].o.(*pattern), a[1].s, a[2]) }},
			{"static Replace(string input, string! pattern, " + with + ", " + options + ") string", func(f *frame, a []Value) Value {
				return replaceMatches(f, patternOf(f, a[1], a[3].n), a[0].s, a[2])
			}},
		}...)
	}
	return rows
}

func matchMembers() []member {
	return []member{
		{"Success bool", func(_ *frame, a []Value) Value { return boolean(a[0].o.(*regexMatch).from >= 0) }},
		{"Value string", stringGetter((*regexMatch).String)},
		{"Groups GroupCollection", func(_ *frame, a []Value) Value { return object(kGroupCollection, a[0].o.(*regexMatch).groups) }},
		{"Index int", func(f *frame, a []Value) Value {
			m := a[0].o.(*regexMatch)
			f.step(max(m.from, 0) / scanBytesPerStep)
			return integer(utf16Len(m.source[:max(m.from, 0)]))
		}},
		{"Length int", func(f *frame, a []Value) Value {
			s := a[0].String()
			f.step(len(s) / scanBytesPerStep)
			return integer(utf16Len(s))
		}},
		{"Result(string replacement) string", func(f *frame, a []Value) Value {
			m := a[0].o.(*regexMatch)
			if m.from < 0 {
				panic(fail(Invalid, "Result cannot be called on a failed Match."))
			}
			var b strings.Builder
			m.expand(&b, a[1].s)
			return f.newString(b.String())
		}},
	}
}
