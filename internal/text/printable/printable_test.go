package printable

import (
	"testing"
	"unicode"
)

// TestCharactersAreFixed fails if a new Go or x/text release changes what nodes accept from each other.
func TestCharactersAreFixed(t *testing.T) {
	count := 0
	for r := range rune(unicode.MaxRune + 1) {
		if Rune(r) {
			count++
		}
	}
	if want := 148998; count != want {
		t.Errorf("got %d printable characters, want %d", count, want)
	}
}

func TestText(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "Störung 障害 🔥": true, "a\nb": false, "a\u00a0b": false, "a\u202eb": false, "a\xffb": false, "\U0001FAE9": false,
	} {
		if got := Text(text); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
