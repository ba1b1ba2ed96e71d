package policy

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOutline(t *testing.T) {
	options := Options{Fragments: map[string]Document{
		"tag": {Name: "tag.xml", Text: []byte(`<fragment><set-header name="A"><value>1</value></set-header></fragment>`)},
	}}
	read := func(name string, scope Scope, text string) *Tree {
		tree, problems := Read(Document{Name: name, Text: []byte(text)}, scope, options)
		if tree == nil {
			t.Fatal(problems)
		}
		return tree
	}
	global := read("global.xml", ScopeGlobal, `<policies><inbound><set-method>GET</set-method></inbound></policies>`)
	orders := read("orders.xml", ScopeAPI, `<policies><inbound>
		<choose>
			<when condition="@(context.Request.Method == "PUT")"><include-fragment fragment-id="tag" /></when>
			<otherwise><set-method>POST</set-method></otherwise>
		</choose>
		<base />
	</inbound><outbound><set-status code="200" reason="OK" /></outbound></policies>`)
	want := []OutlineEntry{
		{"inbound", "choose", "", ScopeAPI, 0, "orders.xml", 2},
		{"inbound", "include-fragment", "", ScopeAPI, 1, "orders.xml", 3},
		{"inbound", "set-header", "", ScopeAPI, 2, "tag.xml", 1},
		{"inbound", "set-method", "", ScopeAPI, 1, "orders.xml", 4},
		{"inbound", "set-method", "", ScopeGlobal, 0, "global.xml", 1},
		{"outbound", "set-status", "", ScopeAPI, 0, "orders.xml", 7},
	}
	if diff := cmp.Diff(want, Link(global, orders).Outline()); diff != "" {
		t.Errorf("outline (-want +got):\n%s", diff)
	}
	if got := Link().Outline(); got != nil {
		t.Errorf("outline without documents: got %v, want none", got)
	}
}
