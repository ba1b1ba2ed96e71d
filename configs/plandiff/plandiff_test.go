package plandiff_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/configs/plandiff"
)

const wholeDocument = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
backends: [{name: a, url: "http://192.0.2.1"}, {name: b, url: "tcp://192.0.2.1:9000"}]
apis:
  - name: orders
    path: /orders
    backend: a
    policies: {file: p.xml}
    operations:
      - {name: list, method: GET, urlTemplate: /}
      - {name: one, method: GET, urlTemplate: "/{id}"}
listeners: [{name: echo, port: 7000, backend: b}]
profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]
records: |
  mail AAAA 2001:db8::1
  mail A 192.0.2.2
`

func compiled(t *testing.T, text, policy string) plandiff.Compiled {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte(policy), nil })
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plandiff.Compiled{Service: s, Bundle: b}
}

// TestRemovals: each way of cutting a document short shows up as a removal, and
// edits that clients do not notice are none.
func TestRemovals(t *testing.T) {
	cut := func(before string) string { return wholeDocument[:strings.Index(wholeDocument, before)] }
	edit := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(wholeDocument) }
	const names = "name/shop.gtm.test name/mail.gtm.test name/mail.gtm.test"
	const operations = "operation/orders/list operation/orders/one"
	before := compiled(t, wholeDocument, "<policies/>")
	for _, tt := range []struct{ name, next, want string }{
		{"cut in the records", cut("  mail A 192"), "name/mail.gtm.test"},
		{"cut before the profiles", cut("profiles:"), names},
		{"cut in the operations", cut("      - {name: one"), "operation/orders/one listener/echo " + names},
		{"cut before the policies", cut("    policies:"), "policies/orders " + operations + " listener/echo " + names},
		{"cut before the backend", cut("    backend: a"), "api/orders policies/orders " + operations + " listener/echo " + names},
		{"cut in the path", cut("ers\n    backend"), "api/orders listener/echo " + names},
		{"cut before the APIs", cut("apis:"), "api/orders listener/echo " + names},
		{"allowed", cut("profiles:") + "safety: {allowRemoval: [name/Mail.gtm.test.]}", "name/shop.gtm.test"},
		{"renamed", edit("name: orders", "name: purchases", "name: list", "name: all", "name: echo", "name: ping"), ""},
		{"other addresses", edit("192.0.2.", "198.51.100."), ""},
		{"addresses become an alias", cut("  mail AAAA") + "  mail CNAME mail.example.net.\n", ""},
	} {
		var got []string
		for _, r := range before.RemovedBy(compiled(t, tt.next, "<policies/>")) {
			got = append(got, r.Entry)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
		}
	}
	b, err := configs.NewBundle("service.yaml", []byte(cut("backends:")+"safety: {allowRemoval: [orders]}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Compile(configs.Options{}); err == nil || !strings.Contains(err.Error(), "must be api/NAME") {
		t.Errorf("an entry without a kind: got %v, want the allowed forms", err)
	}
}

func TestRemovalOfTokenCheck(t *testing.T) {
	before := compiled(t, strings.Replace(wholeDocument, "    backend: a\n", "    backend: a\n    jwt: {issuer: 'https://a.test', audience: a}\n", 1), "<policies/>")
	for more, want := range map[string]int{"": 1, "safety: {allowRemoval: [jwt/orders]}": 0} {
		if got := before.RemovedBy(compiled(t, wholeDocument+more, "<policies/>")); len(got) != want {
			t.Errorf("with %q: got %v, want %d removals", more, got, want)
		}
	}
}

func TestRemovalOfAPIBesideCatchAll(t *testing.T) {
	head, _, _ := strings.Cut(wholeDocument, "apis:")
	const all, own = "{name: default, path: /, backend: a}, ", "serviceUrl: 'http://192.0.2.7'}"
	before := compiled(t, head+"apis: ["+all+"{name: pay, path: /, hosts: [a.test, b.test], "+own+"]", "")
	for apis, want := range map[string]int{
		all: 1,
		all + "{name: pay, path: /, hosts: [a.test], " + own:             1,
		all + "{name: pay, path: /v2, hosts: [a.test, b.test], " + own:   1,
		all + "{name: renamed, path: /, hosts: [a.test, b.test], " + own: 0,
		"{name: default, path: /, " + own:                                0,
	} {
		if got := before.RemovedBy(compiled(t, head+"apis: ["+apis+"]", "")); len(got) != want {
			t.Errorf("%s: got %v, want %d removals", apis, got, want)
		}
	}
}

func TestSectionChanges(t *testing.T) {
	next := strings.NewReplacer("path: /orders", "path: /v2", "name: one", "name: get", "name: echo", "name: ping", "http://192.0.2.1", "http://192.0.2.7").Replace(wholeDocument)
	a, b := compiled(t, wholeDocument, "<policies/>").Bundle, compiled(t, next+"primaryNode: n1\n", "<policies></policies>").Bundle
	want := []string{
		"~ API orders: + operation get, - operation one, path", "- listener echo", "+ listener ping", "~ backend a: url", "~ policy file p.xml", "+ primaryNode",
	}
	if diff := cmp.Diff(want, append(plandiff.GatewayChanges(a, b), plandiff.OtherChanges(a, b)...)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestRemovedCertificates checks that a document that ends in the middle of a list of
// hosts counts as removing their certificates.
func TestRemovedCertificates(t *testing.T) {
	const whole = `name: www
zone: gtm.example.com
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
locations: [{name: westus2}]
certificates:
  termsAgreed: true
  hosts:
    - a.example.org
    - B.example.org
hostnames:
  - {name: shop.example.net, dns: cname}
`
	cut := func(before string) string { return whole[:strings.Index(whole, before)] }
	before := compiled(t, whole, "")
	for next, want := range map[string]string{
		whole:                                    "",
		cut("hostnames:"):                        "name/shop.example.net",
		cut("    - B"):                           "name/b.example.org name/shop.example.net",
		cut("    - a") + `    - "*.example.org"`: "name/shop.example.net",
		cut("hostnames:") + "safety: {allowRemoval: [name/shop.example.net]}": "",
	} {
		var got []string
		for _, r := range before.RemovedBy(compiled(t, next, "")) {
			got = append(got, r.Entry)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s\ngot %v, want %q", next, got, want)
		}
	}
}

func TestChangesMentionLearningKeys(t *testing.T) {
	bundle := func(text string) *configs.Bundle {
		b, err := configs.NewBundle("service.yaml", []byte(head+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, tt := range []struct{ before, after, want string }{
		{"geo: {learn: observe}", "geo: {learn: apply, explorationPercent: 1}", "~ geo: explorationPercent, learn"},
		{"", "geo: {learn: apply}", "~ geo: learn"},
		{"geo: {beacon: true, learnInterval: 1m}", "", "~ geo: beacon, learnInterval"},
		{"geo: {learn: apply}", "geo: {learn: apply} # a comment", ""},
	} {
		if got := strings.Join(plandiff.OtherChanges(bundle(tt.before), bundle(tt.after)), "\n"); got != tt.want {
			t.Errorf("from %q to %q: got %q, want %q", tt.before, tt.after, got, tt.want)
		}
	}
}

const head = "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}, {name: ns2.example.net}]\n"
