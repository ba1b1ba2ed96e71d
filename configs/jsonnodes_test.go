package configs

import (
	"reflect"
	"testing"
)

// JSON gives the same values and positions as the YAML parser, which a final comment selects.
func TestJSONAgreesWithYAML(t *testing.T) {
	for _, text := range []string{
		`{}`,
		`{"a":[1,-2.5,1e3,true,false,null,[],{}],"é":"東京","c":"\"\\\n\u00e9","d":"","e":"1"}`,
		"\r\n {\r\n  \"a\" : [\r 0 ,\n{\"b\": \"]},\"}\n]\r\n}\r",
	} {
		tree := func(text string) *value {
			r := newReport(&source{data: []byte(text)})
			return parse(r.src, r)
		}
		if got, want := tree(text), tree(text+"\n# YAML"); got == nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}
