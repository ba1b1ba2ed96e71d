package printable

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

// unicodeVersion is part of the cluster's protocol. Go's tables grow with its releases, and a node
// ignores a record with a character that it does not accept.
const unicodeVersion = "15.0.0"

// Rune reports whether r is a visible character or the ASCII space.
func Rune(r rune) bool {
	return unicode.IsPrint(r) && (r < utf8.RuneSelf || unicode.Is(rangetable.Assigned(unicodeVersion), r))
}

// Text reports whether s is valid UTF-8 that has only printable characters.
func Text(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !Rune(r) })
}
