package pasted

import (
	"fmt"
	"strings"
	"unicode"
)

// Char is a non-ASCII character that is invisible or looks like an ASCII character.
type Char struct {
	Rune   rune
	Offset int // in bytes, in the text that was searched

	name  string
	plain string // the ASCII replacement
	wide  bool   // true if the character is normal in Chinese, Japanese and Korean text
}

// String names the character and says how to correct it.
func (c Char) String() string {
	fix := "replace it with " + c.plain
	switch c.plain {
	case "":
		fix = "delete it"
	case " ":
		fix = "replace it with a plain space"
	}
	return fmt.Sprintf("%s (%U), perhaps from pasted text; %s", c.name, c.Rune, fix)
}

func classify(r rune) (Char, bool) {
	c := Char{Rune: r}
	in := func(set string) bool { return strings.ContainsRune(set, r) }
	switch {
	case r <= unicode.MaxASCII:
	case in("“”„‟″«»"):
		c.name, c.plain = "a curly quote", `"`
	case in("‘’‚‛′"):
		c.name, c.plain = "a curly quote", "'"
	case in("\u2010\u2011\u2012\u2013\u2014\u2015\u2212"):
		c.name, c.plain = "a typographic dash", "-"
	case in("•◦▪\uf0b7"): // the last is the bullet of Word's Symbol font
		c.name, c.plain = "a bullet", "-"
	case r == '…':
		c.name, c.plain = "an ellipsis", "..."
	case in("\u00a0\u2007\u202f"):
		c.name, c.plain = "a no-break space", " "
	case unicode.Is(unicode.Zs, r):
		c.name, c.plain, c.wide = "a wide space", " ", r == '\u3000'
	case unicode.Is(unicode.Cf, r):
		c.name = "an invisible character"
	case r >= '！' && r <= '～':
		c.name, c.plain, c.wide = "a full-width character", string(r-'！'+'!'), true
	}
	return c, c.name != ""
}

// Plain returns text with all such characters replaced by their ASCII forms.
func Plain(text string) string {
	var b strings.Builder
	done := 0
	for i, r := range text {
		if c, is := classify(r); is {
			b.WriteString(text[done:i] + c.plain)
			done = i + len(string(r))
		}
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// Nearest returns the character that is closest to a byte offset of text. Use it to
// explain an error at that offset.
func Nearest(text string, offset int) (found Char, ok bool) {
	for i, r := range text {
		if ok && i-offset >= offset-found.Offset {
			break
		}
		if c, is := classify(r); is {
			c.Offset = i
			found, ok = c, true
		}
	}
	return found, ok
}

// Suspect returns the first character in text that was probably pasted by mistake. It
// ignores full-width forms in Chinese, Japanese or Korean text, and the joiners that
// emoji and some scripts need.
func Suspect(text string) (Char, bool) {
	if IsASCII(text) {
		return Char{}, false
	}
	eastAsian := strings.ContainsFunc(text, func(r rune) bool {
		return r > unicode.MaxLatin1 && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul)
	})
	var previous rune
	for i, r := range text {
		joiner := (r == '\u200c' || r == '\u200d') && previous > unicode.MaxLatin1
		if c, is := classify(r); is && !joiner && !(c.wide && eastAsian) {
			c.Offset = i
			return c, true
		}
		previous = r
	}
	return Char{}, false
}

// IsASCII reports whether text has only ASCII characters, none of which counts as pasted.
func IsASCII(text string) bool {
	for i := range len(text) {
		if text[i] > unicode.MaxASCII {
			return false
		}
	}
	return true
}
