package configs

import (
	"bytes"
	"encoding/json"
	"testing"
)

// FuzzSuccessor checks that reading JSON in parts gives the same result as reading it whole.
func FuzzSuccessor(f *testing.F) {
	const head = `{"name":"a","zone":"a.test","nameServers":[{"name":"ns.b.test"}]`
	for _, rest := range []string{
		`}`, `,}`, `}x`, `,"name":"b"}`, `,"apis":[]}`, `,"apis":[,]}`, `,"apis":[{"name":"a"]}}`, `,"apis":[{"name":"a\`,
		`,"records":"a TXT \"]\\\\\"\n\u003c"}`, ` , "geo" : { "overrides" : [ ] } , "ap\u0069s" : [ {"name":"a"} , {"name":"a"} ] }`,
		`,"backends":[{"name":"a","region":"x"},{"name":"p","pool":{"services":[],"latencySensitivity":"0s"}}]}`, `,"include":["a"]}`,
		`,"records":"\x"}`, `,"records":"a""b"}`, ",\"records\":\"\n\"}",
	} {
		f.Add([]byte(head + rest))
	}
	read := func(string) ([]byte, error) { return nil, nil }
	f.Fuzz(func(t *testing.T, data []byte) {
		want, err := NewBundle("plan", data, read)
		valid := json.Valid(data) && err == nil && want.Err() == nil
		var got *Bundle
		for range 2 { // the second time, parts are reused
			if got, err = got.Successor("plan", data, read); valid != (err == nil && got.Err() == nil) {
				t.Fatalf("got valid %t, want %t (%v)", !valid, valid, err)
			}
			if !valid {
				continue
			}
			if !bytes.Equal(got.Document, want.Document) {
				t.Fatalf("got %s, want %s", got.Document, want.Document)
			}
			encoded, _ := encodeJSON(&got.doc)
			if whole, _ := withoutEmptySections(encoded); !bytes.Equal(got.Document, whole) {
				t.Fatalf("got %s, but the whole document is encoded as %s", got.Document, whole)
			}
		}
	})
}
