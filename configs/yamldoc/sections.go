package yamldoc

import (
	"encoding/json"
	"strings"
)

// Section is a top-level key of a JSON document.
type Section struct {
	Key     string
	JSON    string
	Entries []string // the elements of JSON if it is a list, and otherwise nil
}

// FindSection returns the section with a key, or the zero value.
func FindSection(all []Section, key string) Section {
	for _, s := range all {
		if s.Key == key {
			return s
		}
	}
	return Section{}
}

// EntryName returns the value of the key "name" in a JSON object, or "".
func EntryName(entry string) (name string) {
	s := jsonSplitter{entry}
	s.each('{', '}', func() bool {
		if key, value := s.key(), s.value(); key == "name" {
			name = unquote(value)
			return false
		}
		return true
	})
	return name
}

// SplitSections splits a JSON object. It does not validate the values or their elements.
func SplitSections(text string) (out []Section, ok bool) {
	s := jsonSplitter{text}
	ok = s.each('{', '}', func() bool {
		var valid bool
		next := Section{Key: s.key()}
		s.skipSpace()
		start := s.rest
		if strings.HasPrefix(start, "[") {
			next.Entries = []string{}
			valid = s.each('[', ']', func() bool {
				entry := s.value()
				next.Entries = append(next.Entries, entry)
				return entry != ""
			})
		} else {
			valid = s.value() != ""
		}
		next.JSON = start[:len(start)-len(s.rest)]
		out = append(out, next)
		return valid && next.Key != ""
	})
	s.skipSpace()
	return out, ok && s.rest == ""
}

// JoinSections returns the JSON object with the given sections, whose keys must need no escapes. It
// ignores the JSON of a section that has Entries.
func JoinSections(all []Section) []byte {
	size := 2
	for _, s := range all {
		size += len(s.Key) + len(`"":[],`)
		if s.Entries == nil {
			size += len(s.JSON)
		}
		for _, entry := range s.Entries {
			size += len(entry) + 1
		}
	}
	out := append(make([]byte, 0, size), '{')
	for i, s := range all {
		if i > 0 {
			out = append(out, ',')
		}
		out = s.appendValue(append(out, `"`+s.Key+`":`...))
	}
	return append(out, '}')
}

func (s Section) appendValue(out []byte) []byte {
	if s.Entries == nil {
		return append(out, s.JSON...)
	}
	out = append(out, '[')
	for i, entry := range s.Entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, entry...)
	}
	return append(out, ']')
}

// jsonSplitter finds where JSON values end, which is many times faster than parsing them. It accepts any text.
type jsonSplitter struct{ rest string }

func (s *jsonSplitter) skipSpace() {
	for s.rest != "" && strings.IndexByte(" \t\r\n", s.rest[0]) >= 0 {
		s.rest = s.rest[1:]
	}
}

// accept skips c, and reports whether it came next.
func (s *jsonSplitter) accept(c byte) bool {
	if s.skipSpace(); s.rest == "" || s.rest[0] != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// each calls read for each member of an object or element of a list, and reports whether it reached the end.
func (s *jsonSplitter) each(opening, closing byte, read func() bool) bool {
	if !s.accept(opening) {
		return false
	}
	for first := true; !s.accept(closing); first = false {
		if !first && !s.accept(',') || !read() {
			return false
		}
	}
	return true
}

// key returns the next key, or "" if there is none.
func (s *jsonSplitter) key() string {
	if key := unquote(s.value()); s.accept(':') {
		return key
	}
	return ""
}

// value returns the next value, or "" if there is none.
func (s *jsonSplitter) value() (text string) {
	s.skipSpace()
	end, _ := measureValue(s.rest)
	text, s.rest = s.rest[:end], s.rest[end:]
	return text
}

// measureValue returns the length of the JSON value that text begins with, and its levels of nesting.
func measureValue(text string) (end, deepest int) {
	for depth := 0; end < len(text); end++ {
		switch text[end] {
		case '"':
			end = closingQuote(text, end)
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			if depth--; depth < 0 {
				return end, deepest
			}
		case ',', ':', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return end, deepest
			}
		}
	}
	return len(text), deepest
}

// closingQuote returns the end of the string that begins at start. That is beyond text if it is not closed.
func closingQuote(text string, start int) int {
	end := start + 1
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return end
}

// unquote returns the text of a JSON string, or "" for any other value.
func unquote(value string) (text string) {
	if len(value) < 2 || value[0] != '"' || closingQuote(value, 0) != len(value)-1 {
		return ""
	}
	if !strings.Contains(value, `\`) {
		return value[1 : len(value)-1]
	}
	var unescaped string
	_ = json.Unmarshal([]byte(value), &unescaped) // it stays empty
	return unescaped
}
