package pipeline

import (
	"net/url"
	"strings"

	"meridian/gateway/policy/expr"
)

// path is a request's path as used for matching. It is kept escaped if that
// makes a difference, so that an escaped slash does not end a segment.
type path struct {
	text    string
	escaped bool
}

// pathOf returns the path of a URL. An empty one is "/".
func pathOf(u *url.URL) path {
	switch {
	case u.RawPath != "":
		return path{u.EscapedPath(), true}
	case u.Path == "":
		return path{text: "/"}
	}
	return path{text: u.Path}
}

// segment returns the unescaped segment after the slash at offset at, and where
// it ends.
func (p path) segment(at int) (part string, end int) {
	end = len(p.text)
	if n := strings.IndexByte(p.text[at+1:], '/'); n >= 0 {
		end = at + 1 + n
	}
	part = p.text[at+1 : end]
	if !p.escaped || strings.IndexByte(part, '%') < 0 {
		return part, end
	}
	if plain, err := url.PathUnescape(part); err == nil {
		part = plain
	}
	return part, end
}

// plain returns the path from offset at on, unescaped.
func (p path) plain(at int) string {
	rest := p.text[at:]
	if !p.escaped {
		return rest
	}
	if plain, err := url.PathUnescape(rest); err == nil {
		return plain
	}
	return rest
}

// begin returns where the next segment begins. Empty segments are skipped,
// because a backend may ignore them.
func (p path) begin(at int) int {
	for at+1 < len(p.text) && p.text[at+1] == '/' {
		at++
	}
	return at
}

// maxReadings limits how often a path is decoded that was percent-encoded
// several times.
const maxReadings = 4

// odd reports whether a path contains anything that two programs may interpret
// differently. Most paths do not and need no further checks.
func (p path) odd() bool {
	before := byte(0)
	for i := range len(p.text) {
		c := p.text[i]
		switch {
		case c < ' ', c == 0x7f, c == '%', c == '\\', c == ';', c == 0xc0, c == 0xc1, c == '.' && before == '/':
			return true
		}
		before = c
	}
	return false
}

// loosest returns the path as the most lenient backend may read it:
// percent-encoding is decoded repeatedly, a backslash is a slash, overlong
// UTF-8 stands for its character, and parameters after a semicolon are cut off.
// It returns "" for a path that is encoded more than maxReadings times.
func (p path) loosest() string {
	text := p.plain(0)
	for n := 0; ; n++ {
		next := expr.Unescape(text)
		if next == text {
			break
		}
		if text = next; n == maxReadings {
			return ""
		}
	}
	text = strings.NewReplacer(`\`, "/", "\xc0\xaf", "/", "\xc1\x9c", "/", "\xc0\xae", ".").Replace(text)
	if strings.IndexByte(text, ';') < 0 {
		return text
	}
	parts := strings.Split(text, "/")
	for i, part := range parts {
		parts[i], _, _ = strings.Cut(part, ";")
	}
	return strings.Join(parts, "/")
}

// dotted reports whether a segment is "." or "..", in any spelling. A backend
// would resolve it, and the request would reach a path that matches no
// operation.
func (p path) dotted() bool { return p.odd() && dots(p.loosest()) }

func dots(loosest string) bool {
	for part := range strings.SplitSeq(loosest, "/") {
		if part == "." || part == ".." {
			return true
		}
	}
	return loosest == ""
}
