package merge

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
)

const first = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
records: |
  a 60 TXT one ; a comment
  b 60 TXT two
locations: [{name: westus2}, {name: westeurope}]
profiles:
  - {name: www, ttl: 9}
  - {name: shop, ttl: 5, endpoints: [{name: us, target: 192.0.2.1}, {name: eu, target: 192.0.2.2}]}
backends:
  - {name: app, url: "http://192.0.2.5", region: westus2}
  - {name: pool, type: Pool, pool: {services: [{id: app}]}}
apis:
  - {name: orders, path: /, backend: pool, policies: {file: one.xml}}
# <policies />
`

// edited returns the first document after replacements of the form old>>new|old>>new. Its last line is the policy file.
func edited(t *testing.T, edits string) *configs.Bundle {
	t.Helper()
	text := first
	for edit := range strings.SplitSeq(edits, "|") {
		old, next, _ := strings.Cut(edit, ">>")
		if !strings.Contains(text, old) {
			t.Fatalf("the document has no %q", old)
		}
		text = strings.Replace(text, old, next, 1)
	}
	b, err := configs.NewBundle("git.yaml", []byte(text), func(string) ([]byte, error) {
		return []byte(text[strings.LastIndex(text, "#")+1:]), nil
	})
	if err = cmp.Or(err, b.Err()); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestMerge(t *testing.T) {
	const (
		us, eu    = "{name: us, target: 192.0.2.1}", "{name: eu, target: 192.0.2.2}"
		canary    = eu + ">>" + eu + ", {name: canary, target: 192.0.2.3}"
		swap      = us + ", " + eu + ">>" + eu + ", " + us
		japan     = "{name: westeurope}]>>{name: westeurope}, {name: japaneast}]"
		implicit  = "ttl: 9}>>ttl: 9, endpoints: [{name: westus2, location: westus2}, {name: westeurope, location: westeurope}"
		extra     = ", {name: extra, target: 192.0.2.9}"
		noShop    = "  - {name: shop, ttl: 5, endpoints: [" + us + ", " + eu + "]}\n>>"
		secondApp = "backends:\n>>backends:\n  - {name: app2, url: \"http://192.0.2.6\"}\n|{id: app}>>{id: app}, {id: app2}"
	)
	for _, tt := range []struct {
		name, document, others, overwrite string
		undone                            bool
		want, conflict                    string // want defaults to both edits
	}{
		{name: "other objects", document: "ttl: 5>>ttl: 6", others: "192.0.2.5>>192.0.2.6"},
		{name: "a canary", document: "ttl: 5>>ttl: 6", others: canary},
		{name: "a pool member", document: "{services:>>{prefer: region, services:", others: secondApp},
		{name: "a retired region", document: "ttl: 5>>ttl: 6", others: ", {name: westeurope}>>|, {name: ns2.example.net}>>"},
		{name: "record sets", document: "TXT one>>TXT three", others: "b 60>>b 70"},
		{name: "a policy file", document: "path: />>path: /v2", others: "policies />>policies><inbound /></policies"},
		{name: "the same change", document: "ttl: 5>>ttl: 6", others: "ttl: 5>>ttl: 6", want: "ttl: 5>>ttl: 6"},
		{name: "their order", document: "ttl: 5>>ttl: 6", others: swap},
		{name: "our order", document: swap, others: "ttl: 5>>ttl: 6"},
		{name: "our order and their canary", document: swap, others: canary, want: swap + "|192.0.2.1}>>192.0.2.1}, {name: canary, target: 192.0.2.3}"},
		{
			name: "a new location and implicit endpoints", document: japan, others: implicit + extra + "]}",
			want: japan + "|" + implicit + extra + ", {name: japaneast, location: japaneast}]}",
		},
		{name: "other keys of one object", document: "region: westus2>>region: westeurope", others: "192.0.2.5>>192.0.2.6", conflict: "backend/app"},
		{name: "a removed object", document: "192.0.2.2>>192.0.2.4", others: ", " + eu + ">>", conflict: "endpoint/shop/eu"},
		{name: "a changed object", document: noShop, others: canary, conflict: "profile/shop"},
		{name: "one record set", document: "TXT one>>TXT three", others: "a 60>>a 70", conflict: "recordSet/a:TXT"},
		{name: "one file", document: "policies />>a /", others: "policies />>b /", conflict: "file/one.xml"},
		{
			name: "overwriting one", document: "ttl: 5>>ttl: 6", others: "ttl: 5>>ttl: 7|ttl: 9>>ttl: 8", overwrite: "profile/shop",
			want: "ttl: 5>>ttl: 6|ttl: 9>>ttl: 8",
		},
		{name: "overwriting all", others: "ttl: 5>>ttl: 7|" + canary, overwrite: api.OverwriteAll, want: canary},
		{name: "another key after an undo", document: "region: westus2>>region: westeurope", others: "192.0.2.5>>192.0.2.6", undone: true, conflict: "backend/app"},
		{name: "a record set after an undo", document: "TXT two>>TXT two\n  b 60 TXT more", others: "two>>old", undone: true, conflict: "recordSet/b:TXT"},
		{name: "a comment after an undo", document: "<policies>><!-- a --><policies", others: "policies />>b /", undone: true, conflict: "file/one.xml"},
		{name: "a corrected file", document: "policies />>a /", others: "policies />>b /", undone: true, want: "policies />>a /"},
		{name: "a corrected record", document: "TXT two>>TXT new", others: "two>>old", undone: true, want: "TXT two>>TXT new"},
		{name: "an added object after an undo", document: "ttl: 5>>ttl: 6", others: noShop, undone: true, conflict: "profile/shop"},
		{name: "a correction after an undo", document: "ttl: 5>>ttl: 6", others: "ttl: 5>>ttl: 7", undone: true, want: "ttl: 5>>ttl: 6"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in := Input{
				Bases: []*Document{DocumentOf(edited(t, ""))}, Document: edited(t, tt.document), Active: edited(t, tt.others),
				Overwrite: []string{tt.overwrite},
			}
			if tt.undone {
				reverted := Merge(Input{Document: edited(t, ""), Active: in.Active}).Changes[0]
				in.Undone = func(string) *Mistake { return &Mistake{Text: reverted.Document, Plan: edited(t, "")} }
			}
			r := Merge(in)
			if got := strings.Join(names(r.Conflicts()), " "); got != tt.conflict {
				t.Fatalf("got the conflicts %q, want %q", got, tt.conflict)
			} else if got != "" {
				return
			}
			got, err := r.Bundle()
			if err != nil {
				t.Fatal(err)
			}
			want := edited(t, cmp.Or(tt.want, tt.document+"|"+tt.others))
			if Changed(got, want) != nil {
				t.Errorf("got %s, which differs in %v", got.Document, Changed(got, want))
			}
			in.Bases, in.Active, in.Overwrite = []*Document{DocumentOf(in.Document)}, got, nil
			if again, _ := Merge(in).Bundle(); again.Hash != got.Hash {
				t.Errorf("applying it again gives %s, want no change", again.Document)
			}
		})
	}
}

func TestProblemsPointAtTheDocument(t *testing.T) {
	r := Merge(Input{
		Bases: []*Document{DocumentOf(edited(t, ""))}, Document: edited(t, "backend: pool>>backend: missing"),
		Active: edited(t, "apis:\n>>apis:\n  - {name: other, path: /other, backend: app}\n"),
	})
	merged, _ := r.Bundle()
	_, err := merged.Compile(configs.Options{})
	if got := fmt.Sprint(r.Locate(merged, err)); !strings.Contains(got, "git.yaml:15:38: apis[0].backend") {
		t.Errorf("got %s, want the position in git.yaml", got)
	}
}
