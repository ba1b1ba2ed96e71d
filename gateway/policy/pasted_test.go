package policy

import (
	"fmt"
	"strings"
	"testing"
)

// TestPastedText checks that a character from a word processor is named, unless it is
// in prose or in a named value.
func TestPastedText(t *testing.T) {
	for text, want := range map[string]string{
		`<set-variable name=“a” value="b" />`:                  "a curly quote (U+201C)",
		"<set-variable\u00a0name=\"a\" value=\"b\" />":         "a no-break space",
		`<set-variable name="a" value="@(“b”)" />`:             "a curly quote",
		"<rate\u2011limit calls=\"1\" renewal-period=\"1\" />": "a typographic dash",
		`＜base /＞`: "a full-width character",
		"<set-variable name=\"a\u200b\" value=\"b\" />":                             "1:22: warning: contains an invisible character",
		"<set-variable name=\"a\" value=\"@(context.Api.Name == \"a\u2013b\")\" />": "warning: contains a typographic dash",
		"<!-- “note” -->\n\u00a0<set-body>It’s down…</set-body>":                    "",
		`<set-variable name="a" value="{{key}}" />`:                                 "",
	} {
		_, problems := Read(Document{Name: "p.xml", Text: []byte(text)}, ScopeAPI, Options{NamedValues: map[string]string{"key": "a\u2013b"}})
		if got := fmt.Sprint(problems); !strings.Contains(got, want) || want == "" && len(problems) > 0 {
			t.Errorf("%s: got %s; want %q", text, got, want)
		}
	}
}
