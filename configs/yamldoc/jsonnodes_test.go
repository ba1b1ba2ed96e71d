package yamldoc

import (
	"encoding/json"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

// JSON gives the same values and positions as the YAML parser, which a final comment selects.
func TestJSONAgreesWithYAML(t *testing.T) {
	for _, text := range []string{
		`{}`,
		`{"a":[1,-2.5,1e3,true,false,null,[],{}],"é":"東京","c":"\"\\\n\u00e9","d":"","e":"1"}`,
		"\r\n {\r\n  \"a\" : [\r 0 ,\n{\"b\": \"]},\"}\n]\r\n}\r",
	} {
		tree := func(text string) *Value {
			return Parse("", []byte(text)).Root
		}
		if got, want := tree(text), tree(text+"\n# YAML"); got == nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

// TestJSONIsRead: any JSON string, laid out with tabs, is read unchanged.
func TestJSONIsRead(t *testing.T) {
	read := func(text string) (string, error) {
		var out []string
		err := composeJSON([]byte(text)).Decode(&out)
		if err != nil || len(out) != 1 {
			return "", err
		}
		return out[0], nil
	}
	for text, want := range map[string]string{
		"[\t\"a\"\t]":                       "a",
		`["\ud83d\ude00"]`:                  "😀",
		`["x\uD83D\uDE00\ud83d\ude01y"]`:    "x😀😁y",
		`["\\ud83d\\ude00"]`:                `\ud83d\ude00`,
		`["\u00e4\/\"\\"]`:                  `ä/"\`,
		"[\"a\u0085b\u2028c\u2029d\"]":      "a\u0085b\u2028c\u2029d",
		"[\n\t\"\\ud83d\\ude00\\t\\\\\"\n]": "😀\t\\",
	} {
		if got, err := read(text); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.String().Draw(t, "text")
		data, err := json.Marshal([]string{want})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := read("\t" + string(data)); err != nil || got != want {
			t.Fatalf("%s: got %q, %v; want %q", data, got, err, want)
		}
	})
}
