package policy

import (
	"slices"
	"sort"
	"strings"

	"meridian/internal/text/textfile/pasted"
)

// pastedHint returns an addition to an error message if the line of the error has a
// character from a word processor, such as a curly quote.
func (s *source) pastedHint(at int) string {
	const near = 200 // bytes; a document may be a single line
	at = min(max(at, 0), len(s.text))
	from, to := max(at-near, 0), min(at+near, len(s.text))
	from += strings.LastIndexByte(s.text[from:at], '\n') + 1
	line, _, _ := strings.Cut(s.text[from:to], "\n")
	line, _, _ = strings.Cut(line, "<!--")
	if c, found := pasted.Nearest(line, at-from); found && !s.inNamedValue(from+c.Offset) {
		return "; the line contains " + c.String()
	}
	return ""
}

// inNamedValue reports whether an offset of text is part of a named value, which may
// be a secret.
func (s *source) inNamedValue(offset int) bool {
	i := sort.Search(len(s.cuts), func(i int) bool { return s.cuts[i].at > offset })
	return i > 0 && s.cuts[i-1].namedValue != ""
}

// warnPasted warns about word processor characters in values and expressions, where
// they are valid but prevent names and comparisons from matching. Bodies and messages
// are exempt because they contain prose.
func (m *markup) warnPasted(e *element) {
	if slices.Contains([]string{"set-body", "message"}, e.name) {
		return
	}
	for _, a := range e.attributes {
		if a.name != "reason" && !strings.HasSuffix(a.name, "message") {
			m.warnPastedParts(a.parts)
		}
	}
	m.warnPastedParts(e.parts)
	for _, child := range e.children {
		m.warnPasted(child)
	}
}

func (m *markup) warnPastedParts(parts []part) {
	for _, p := range parts {
		if p.open || p.blank() {
			continue
		}
		text := m.src.text[p.at:min(p.end(), len(m.src.text))]
		if c, found := pasted.Suspect(text); found && !m.src.inNamedValue(p.at+c.Offset) {
			m.report.warn(m.src, p.at+c.Offset, "", "contains %v", c)
		}
	}
}
