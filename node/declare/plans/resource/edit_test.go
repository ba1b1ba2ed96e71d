package resource

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/configs"
)

const plan = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}]
hostnames: [{name: example.org, dns: zone}]
profiles: [{name: www, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
records: |
  @ SOA ns1.example.net. admin 1 3600 600 1209600 30
  mail 77 A 192.0.2.2
       TXT ( "a; b" "\"c\009" )
  odd TYPE999 \# 2 abcd
  $ORIGIN example.org.
  @ MX 10 mx
  mx A 192.0.2.3
`

func load(t *testing.T) *configs.Bundle {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(plan), nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// applied returns the plan after a change, and its resources of the changed kind.
func applied(t *testing.T, b *configs.Bundle, c api.ResourceChange, files ...api.File) (*configs.Bundle, []api.Resource) {
	t.Helper()
	b, err := Apply(b, api.ResourceEdit{Changes: []api.ResourceChange{c}, Files: files})
	if err == nil {
		_, err = b.Compile(configs.Options{})
	}
	if err != nil {
		t.Fatal(err)
	}
	d, _ := Open(b)
	all, _ := d.List(c.Kind, "www")
	return b, all
}

func TestWritingBackChangesNothing(t *testing.T) {
	b := load(t)
	d, _ := Open(b)
	for _, k := range api.ResourceKinds() {
		all, _ := d.List(k.Name, "www")
		for _, r := range all {
			if got, _ := applied(t, b, api.ResourceChange{Action: api.ActionPut, Kind: k.Name, Name: r.Name, IfMatch: r.ETag, Value: r.Value}); got.Hash != b.Hash {
				t.Errorf("%s %s: got %s, want %s", k.Noun, r.Name, got.Document, b.Document)
			}
		}
	}
}

func TestDeletingARecordSetKeepsTheOthers(t *testing.T) {
	d, _ := Open(load(t))
	before, _ := d.List(recordSet, "")
	_, after := applied(t, load(t), api.ResourceChange{Action: api.ActionDelete, Kind: recordSet, Name: "Mail.gtm.test.:a"})
	if diff := cmp.Diff(append(before[:1], before[2:]...), after); diff != "" || len(after) != 5 {
		t.Errorf("got %d sets, want 5 (-want +got):\n%s", len(after), diff)
	}
}

func TestInvalidRecordValues(t *testing.T) {
	for _, value := range []any{"", "a\nwww A 192.0.2.9", `"open`, "(a", "v=spf1 -all", "a;b", 5} {
		c := api.ResourceChange{Action: api.ActionPut, Kind: recordSet, Name: "x:TXT", Value: object{"values": []any{value}}}
		if _, err := Apply(load(t), api.ResourceEdit{Changes: []api.ResourceChange{c}}); !strings.HasPrefix(fmt.Sprint(err), `record set "x:TXT": values: `) {
			t.Errorf("%q: got %v, want an error about the values", value, err)
		}
	}
}

func TestPolicyFileBelongsToItsAPI(t *testing.T) {
	c := api.ResourceChange{Action: api.ActionPut, Kind: "api", Name: "a", Value: object{"serviceUrl": "http://192.0.2.5", "policies": object{"file": "a.xml"}}}
	b, first := applied(t, load(t), c, api.File{Path: "a.xml", Data: []byte("<policies/>")})
	b, second := applied(t, b, c, api.File{Path: "a.xml", Data: []byte("<policies><inbound/></policies>")})
	if first[0].ETag == second[0].ETag {
		t.Error("got the same ETag after the policy changed")
	}
	if _, err := Apply(b, api.ResourceEdit{Files: []api.File{{Path: "b.xml"}}}); err == nil {
		t.Error("got no error for a file that nothing uses")
	}
	if b, _ = applied(t, b, api.ResourceChange{Action: api.ActionDelete, Kind: "api", Name: "a"}); b.Hash != load(t).Hash {
		t.Errorf("got %s with %d files, want the first plan", b.Document, len(b.Files))
	}
}
