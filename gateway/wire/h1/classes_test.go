package h1

import (
	"net/textproto"
	"net/url"
	"testing"
	"unicode"

	"golang.org/x/net/http/httpguts"
)

func TestClasses(t *testing.T) {
	for c := range 256 {
		s := string([]byte{byte(c)})
		for class, want := range map[byte]bool{
			classToken:     httpguts.ValidHeaderFieldName(s),
			classHost:      httpguts.ValidHostHeader(s),
			classTarget:    c > ' ' && c != 0x7f && c != '#',
			classPlainPath: (&url.URL{Path: "/" + s}).EscapedPath() == "/"+s,
			classUpper:     c < 128 && unicode.IsUpper(rune(c)),
			classLower:     c < 128 && unicode.IsLower(rune(c)),
		} {
			if got := all(s, class); got != want {
				t.Errorf("%q in class %d: got %v, want %v", s, class, got, want)
			}
		}
	}
}

func TestScanName(t *testing.T) {
	for _, name := range []string{"A", "a", "Ab-Cd", "Ab-cd", "AB", "-A", "-a", "A_b", "A_B", "1a", "A--B"} {
		n, canonical := scanName(name + ": value")
		if want := textproto.CanonicalMIMEHeaderKey(name) == name; n != len(name) || canonical != want {
			t.Errorf("%q: got %d, %v, want %d, %v", name, n, canonical, len(name), want)
		}
	}
}
