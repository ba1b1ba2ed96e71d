package escape

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		`plain "text" \d`:       `plain "text" \d`,
		"Ställe 東京":             "Ställe 東京",
		"a\u00a0b\u200b\t":      `a\u00a0b\u200b\t`,
		"“a\u2011b”\uff1a":      `\u201ca\u2011b\u201d\uff1a`,
		"St\xe4lle\x00\x1b[31m": `St\xe4lle\x00\x1b[31m`,
	} {
		if got := Text(text); got != want || Needed(text) != (text != want) {
			t.Errorf("%q: got %s and Needed = %v, want %s", text, got, Needed(text), want)
		}
	}
}

func TestExcerpt(t *testing.T) {
	line := strings.Repeat("a", 500) + "\"\u2013" + strings.Repeat("b", 500)
	want := `; line 7 has "` + strings.Repeat("a", 59) + `\"\u2013` + strings.Repeat("b", 39) + `"`
	if got := Excerpt(line, 7, 502); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := Excerpt(line, 7, 1); got != "" {
		t.Errorf("plain text: got %s, want nothing", got)
	}
}
