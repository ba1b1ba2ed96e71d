package pasted

import (
	"strings"
	"testing"
)

func TestPlain(t *testing.T) {
	for text, want := range map[string]string{
		"“a” ‘b’": `"a" 'b'`, "us\u2011east\u20131": "us-east-1", "a\u00a0b\u3000c": "a b c", "\u200ea\u200b\u00adb": "ab",
		"１２．５％": "12.5%", "München 東京": "München 東京", "\xfc\u00a0": "\xfc ",
	} {
		if got := Plain(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestSuspect(t *testing.T) {
	for text, want := range map[string]string{
		"/health\u200b": "an invisible character (U+200B)", "“a”": "a curly quote (U+201C)", "／ping": "replace it with /",
		"東京（本番）": "", "👩\u200d💻": "", "plain": "", "東京\u200b": "U+200B",
	} {
		if got, ok := Suspect(text); ok != (want != "") || ok && !strings.Contains(got.String(), want) {
			t.Errorf("%q: got %v, %v; want %q", text, got, ok, want)
		}
	}
}

func TestNearest(t *testing.T) {
	const text = "“ some text \u2013 more text ”"
	for offset, want := range map[int]rune{0: '“', 12: '\u2013', 18: '\u2013', 100: '”'} {
		if got, _ := Nearest(text, offset); got.Rune != want {
			t.Errorf("offset %d: got %q, want %q", offset, got.Rune, want)
		}
	}
}
