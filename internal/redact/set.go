package redact

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"html"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Mask replaces a secret.
const Mask = "***"

const (
	// ShortestMatch is the length of the shortest string that a Set can hold.
	ShortestMatch = 3
	// minBase64 is the number of base64 digits that must depend only on the secret.
	minBase64 = 4
	// keyStart is the length of the beginning of a key that is enough to mask a word.
	keyStart = 12
)

// Set is a set of strings to mask. The zero value is empty. It is not safe to call Add concurrently
// with other methods.
type Set struct {
	patterns map[prefix][]pattern
	starts   [256]bool // the first bytes of the prefixes
}

// prefix is the beginning of a pattern, in lower case.
type prefix [ShortestMatch]byte

func prefixOf(s string) prefix { return prefix{lower(s[0]), lower(s[1]), lower(s[2])} }

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// pattern is one encoding of a secret. Only base64 is case-sensitive.
type pattern struct {
	text   string
	base64 bool
	// word masks to the end of the word. The rest of the word is not compared, so a key that was cut
	// off is masked too, and nobody can guess it byte by byte from what is masked.
	word bool
}

// Add adds a secret, also as it is encoded in URLs, JSON, XML, Go strings, hexadecimal and base64.
func (s *Set) Add(secret string) {
	if len(secret) < ShortestMatch {
		return
	}
	inJSON, _ := json.Marshal(secret) // a string always marshals
	quoted := strconv.Quote(secret)
	for _, text := range []string{
		secret, strings.ToLower(secret), strings.ToUpper(secret), url.QueryEscape(secret), url.PathEscape(secret),
		html.EscapeString(secret), string(inJSON[1 : len(inJSON)-1]), quoted[1 : len(quoted)-1],
		hex.EncodeToString([]byte(secret)),
	} {
		s.add(pattern{text: text})
	}
	for offset := range 3 { // the secret can begin anywhere in a group of three bytes
		all := base64.StdEncoding.EncodeToString(append(make([]byte, offset), secret...))
		if digits := all[(8*offset+5)/6 : 8*(offset+len(secret))/6]; len(digits) >= minBase64 {
			s.add(pattern{text: digits, base64: true})
			s.add(pattern{text: strings.NewReplacer("+", "-", "/", "_").Replace(digits), base64: true})
		}
	}
}

func (s *Set) add(p pattern) {
	if len(p.text) < ShortestMatch {
		return
	}
	if s.patterns == nil {
		s.patterns = map[prefix][]pattern{}
	}
	key := prefixOf(p.text)
	if !slices.ContainsFunc(s.patterns[key], func(o pattern) bool { return o.covers(p) }) {
		s.patterns[key], s.starts[key[0]] = append(s.patterns[key], p), true
	}
}

// covers reports whether p matches wherever o does.
func (p pattern) covers(o pattern) bool {
	return p.base64 == o.base64 && p.word == o.word && len(p.text) == len(o.text) && p.match(o.text) == len(o.text)
}

// match returns the length of the occurrence of p at the beginning of text, or 0 if there is none.
func (p pattern) match(text string) int {
	n := 0
	for n < len(p.text) && n < len(text) && (p.text[n] == text[n] || !p.base64 && lower(p.text[n]) == lower(text[n])) {
		n++
	}
	switch {
	case n < len(p.text):
		return 0
	case !p.word:
		return n
	}
	if rest := strings.IndexFunc(text[n:], isSeparator); rest >= 0 {
		return n + rest
	}
	return len(text)
}

// Replace returns text with every occurrence of a secret masked.
func (s *Set) Replace(text string) string { return s.replace(text, func(string) bool { return false }) }

// replace masks the occurrences for which keep returns false. Those that overlap get one mask.
func (s *Set) replace(text string, keep func(found string) bool) string {
	var out strings.Builder
	done := 0 // the text before it is in out
	for at := 0; at+ShortestMatch <= len(text); at++ {
		if !s.starts[lower(text[at])] {
			continue
		}
		for _, p := range s.patterns[prefixOf(text[at:])] {
			start, end := at, at+p.match(text[at:])
			if end == start || end <= done || keep(text[start:end]) {
				continue
			}
			if p.base64 {
				start, end = withAdjacentDigits(text, start, end)
			}
			if start >= done {
				out.WriteString(text[done:start] + Mask)
			}
			done = end
		}
	}
	if done == 0 {
		return text
	}
	return out.String() + text[done:]
}

// withAdjacentDigits adds the base64 digit on each side of a range, because those hold the remaining
// bits of the secret's first and last byte.
func withAdjacentDigits(text string, start, end int) (int, int) {
	if start > 0 && isBase64(text[start-1]) {
		start--
	}
	if end < len(text) && isBase64(text[end]) {
		end++
	}
	return start, end
}

func isBase64(c byte) bool {
	return 'a' <= lower(c) && lower(c) <= 'z' || '0' <= c && c <= '9' || strings.IndexByte("+/-_", c) >= 0
}
