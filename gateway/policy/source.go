package policy

import (
	"bytes"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"meridian/internal/text/escape"
)

// source is a document with its named values filled in. Each offset of text can
// be mapped back to the position in the file.
type source struct {
	name    string
	written []byte
	text    string
	cuts    []cut     // ascending; text before the first one is unchanged
	lines   []int     // offsets in written at which a line starts
	unknown []mention // names in {{ }} that no named value has
	missing []mention // named values that are not set yet
	secrets []string  // values that must not appear in a trace
	xml     bool      // everything is valid XML
	last    place     // the last position returned: most calls are for a later one

	secretNames []mention // secret named values, whether or not they are set
	comments    [][2]int  // start and end offsets in text
}

// place is a line and column of written, both counted from 0.
type place struct{ from, line, column int }

// cut maps a piece of text to its origin: text[at:] is written[from:]. If
// the piece is a named value, all of it maps to from.
type cut struct {
	at, from   int
	namedValue string // its name, or empty
}

// mention is a name between {{ and }}.
type mention struct {
	at   int // offset in text
	name string
}

// newSource fills in the named values. It returns false if the result is longer
// than MaxText.
func newSource(d Document, o *Options) (*source, bool) {
	written := bytes.TrimPrefix(d.Text, []byte("\ufeff")) // XML allows the mark, also in a policy that is not a file
	s := &source{name: d.Name, written: written, lines: []int{0}}
	if len(d.Text) > MaxText {
		return s, false
	}
	for i, c := range written {
		if c == '\n' {
			s.lines = append(s.lines, i+1)
		}
	}
	return s, s.fill(o)
}

// fill builds text from written.
func (s *source) fill(o *Options) bool {
	var out strings.Builder
	rest := 0
	for {
		start, end, name := nextNamed(s.written, rest)
		if start < 0 {
			out.Write(s.written[rest:])
			s.text = out.String()
			return out.Len() <= MaxText
		}
		out.Write(s.written[rest:start])
		if v := o.namedValue(strings.TrimSpace(name)); v.known {
			if v.missing {
				s.missing = append(s.missing, mention{at: out.Len(), name: strings.TrimSpace(name)})
			}
			value, isSecret := v.text, v.secret
			if isSecret {
				s.secretNames = append(s.secretNames, mention{at: out.Len(), name: strings.TrimSpace(name)})
			}
			s.cuts = append(s.cuts, cut{at: out.Len(), from: start, namedValue: strings.TrimSpace(name)})
			out.WriteString(value)
			s.cuts = append(s.cuts, cut{at: out.Len(), from: end})
			if isSecret && value != "" && !slices.Contains(s.secrets, value) {
				s.secrets = append(s.secrets, value)
			}
		} else {
			s.unknown = append(s.unknown, mention{at: out.Len(), name: name})
			out.Write(s.written[start:end])
		}
		rest = end
		if out.Len() > MaxText {
			return false
		}
	}
}

// mentioned returns the first name of an ascending list that is inside a part;
// "" if there is none.
func mentioned(list []mention, p part) string {
	i := sort.Search(len(list), func(i int) bool { return list[i].at >= p.at })
	if i < len(list) && list[i].at < p.end() {
		return list[i].name
	}
	return ""
}

// nextNamed finds the next {{name}} at or after from. With a third brace on
// either side it is part of an interpolated string instead.
func nextNamed(text []byte, from int) (start, end int, name string) {
	for {
		i := bytes.Index(text[from:], []byte("{{"))
		if i < 0 {
			return -1, -1, ""
		}
		start = from + i
		j := start + 2
		for j < len(text) && (namedByte(text[j]) || text[j] == ' ') {
			j++
		}
		name = string(text[start+2 : j])
		closes := bytes.HasPrefix(text[j:], []byte("}}")) && !bytes.HasPrefix(text[j:], []byte("}}}"))
		if closes && strings.TrimSpace(name) != "" && (start == 0 || text[start-1] != '{') {
			return start, j + 2, name
		}
		from = start + 1
	}
}

// namedByte reports whether a named value's name may contain c.
func namedByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.'
}

// position is a line and a column, in characters, both counted from 1.
type position struct{ Line, Column int }

// position returns the position in the file of text[offset:].
func (s *source) position(offset int) position {
	from := offset
	if i := sort.Search(len(s.cuts), func(i int) bool { return s.cuts[i].at > offset }); i > 0 {
		c := s.cuts[i-1]
		from = c.from
		if c.namedValue == "" {
			from += offset - c.at
		}
	}
	from = max(0, min(from, len(s.written)))
	p := s.place(from)
	return position{Line: 1 + p.line, Column: 1 + p.column}
}

// excerpt quotes the line at a position for an error message. Named values, which may be secret,
// are not filled in.
func (s *source) excerpt(at position) string {
	line, _, _ := strings.Cut(string(s.written[s.lines[at.Line-1]:]), "\n")
	line = strings.TrimSuffix(line, "\r")
	return escape.Excerpt(strings.ReplaceAll(line, "\t", " "), at.Line, at.Column) // a tab is white space in XML
}

// contributorAt returns the file or the named value that text[offset] comes from.
func (s *source) contributorAt(offset int) contributor {
	i := sort.Search(len(s.cuts), func(i int) bool { return s.cuts[i].at > offset })
	if i > 0 && s.cuts[i-1].namedValue != "" {
		return contributor{namedValue: s.cuts[i-1].namedValue}
	}
	return contributor{file: s.name}
}

// place returns the position of an offset in written.
func (s *source) place(from int) place {
	for from > 0 && from < len(s.written) && !utf8.RuneStart(s.written[from]) {
		from--
	}
	line, found := slices.BinarySearch(s.lines, from)
	if !found {
		line--
	}
	start, column := s.lines[line], 0
	if line == s.last.line && s.last.from <= from {
		start, column = s.last.from, s.last.column
	}
	s.last = place{from: from, line: line, column: column + utf8.RuneCount(s.written[start:from])}
	return s.last
}
