package policy

import (
	"fmt"
	"strings"
	"testing"
)

// TestErrorsShowEscapes checks that an error shows the special characters of its line, but not
// those of a named value.
func TestErrorsShowEscapes(t *testing.T) {
	for text, want := range map[string]string{
		`<set-variable name=“a” value="b" />`:                  `name=\u201ca\u201d`,
		"<set-variable\u00a0name=\"a\" value=\"b\" />":         `<set-variable\u00a0name`,
		`<set-variable name="a" value="@(“b”)" />`:             `@(\u201cb\u201d)`,
		"<rate\u2011limit calls=\"1\" renewal-period=\"1\" />": `<rate\u2011limit`,
		"＜base /＞": `\uff1cbase`,
		"<set-variable nam=\"{{key}}\" value=\"\u00a0\" />": `{{key}}`,
	} {
		o := Options{NamedValues: map[string]string{"key": "hid\u2013den"}}
		_, problems := Read(Document{Name: "p.xml", Text: []byte(text)}, ScopeAPI, o)
		if got := fmt.Sprint(problems); !strings.Contains(got, want) || strings.Contains(got, "hid") {
			t.Errorf("%s: got %s; want %s", text, got, want)
		}
	}
}
