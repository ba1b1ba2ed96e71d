package configs

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"meridian/gateway/policy"
)

const rulesHead = "name: www\nzone: gtm.example.com\nnameServers: [{name: ns1.example.net}]\nlocations: [{name: westus2}]\n" +
	"backends: [{name: shop, url: 'http://192.0.2.5'}]\n"

func compileRules(text string) (*Service, error) {
	b, err := NewBundle("service.yaml", []byte(rulesHead+text), nil)
	if err != nil {
		return nil, err
	}
	return b.Compile(Options{})
}

func TestInvalidAPIRules(t *testing.T) {
	for keys, want := range map[string]string{
		"allow: []":            "apis[0].allow: must list at least one",
		"allow: [10.0.0.1/8]":  "did you mean 10.0.0.0/8",
		"deny: [office]":       "apis[0].deny[0]",
		"maxBodySize: '1,5MB'": "a size such as",
		"maxBodySize: large":   "a size such as",
		"maxBodySize: 10m":     "a size such as",
		"requestHeaders: {set: {X-Real-IP: $remote_addr}}":  "$remote_addr looks like a variable",
		"redirect: {to: 'https://b.test/$1'}":               "$1 looks like a variable",
		"timeout: 2h":                                       "apis[0].timeout",
		"forwardAuth: {url: auth.internal}":                 "apis[0].forwardAuth.url",
		"requestHeaders: {set: {'a b': c}}":                 "must be a header name",
		"requestHeaders: {set: {A: b}, remove: [a]}":        "is listed twice",
		`responseHeaders: {set: {A: "b\r\nC: d"}}`:          "one line",
		"responseHeaders: {remove: [Content-Length]}":       "cannot be changed",
		"redirect: {to: /new}":                              "apis[0].redirect.to",
		"redirect: {to: 'https://b.test', status: 200}":     "must be 301",
		"redirect: {to: 'https://b.test'}, backend: shop":   "cannot be combined",
		"redirect: {to: 'https://a.test'}, hosts: [a.test]": "redirected forever",
	} {
		if _, err := compileRules("apis: [{name: a, " + keys + "}]\n"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestRedirectLoops(t *testing.T) {
	const outside = "profiles: [{name: blog, trafficRoutingMethod: Weighted, endpoints: [{name: e, target: 192.0.2.9}]}]\n"
	for _, tt := range []struct{ keys, to, otherAPI, want string }{
		{"hosts: [a.test]", "https://A.test/new", "", "error"},
		{"hosts: [a.test], path: /old", "https://a.test/OLD/new/", "", "error"},
		{"hosts: [a.test], path: /old", "https://a.test/older", "", ""},
		{"hosts: [a.test], path: /old", "https://a.test", "", ""},
		{"hosts: [a.test]", "https://a.test/new", "hosts: [a.test], path: /new, backend: shop", ""},
		{"hosts: [a.test]", "https://a.test/new", "path: /new, backend: shop", "error"}, // the host takes precedence
		{"hosts: ['*.a.test']", "https://www.a.test", "", "error"},
		{"hosts: ['*.a.test']", "https://a.test", "", ""},
		{"hosts: ['*.a.test']", "https://www.a.test", "hosts: [www.a.test], backend: shop", ""},
		{"path: /", "https://www.gtm.example.com", "", "error"},
		{"path: /", "https://a.test", "hosts: [a.test], path: /api, backend: shop", "error"},
		{"path: /", "https://elsewhere.test", "", ""},
		{"path: /", "https://blog.gtm.example.com", "", ""},
		{"hosts: [a.test]", "https://a.test:443", "", "error"},
		{"hosts: [a.test]", "http://a.test:80", "", "error"},
		{"hosts: [a.test]", "https://a.test:8443", "", "warning"},
		{"hosts: [a.test], protocols: [http]", "https://a.test", "", ""},
		{"hosts: [a.test]", "https://b.test", "hosts: [b.test], redirect: {to: 'https://a.test'}", "error"},
		{"hosts: [a.test]", "https://b.test", "hosts: [b.test], redirect: {to: 'https://c.test'}", ""},
	} {
		apis := fmt.Sprintf("apis:\n- {name: a, %s, redirect: {to: %q}}\n", tt.keys, tt.to)
		if tt.otherAPI != "" {
			apis += "- {name: b, " + tt.otherAPI + "}\n"
		}
		s, err := compileRules(outside + apis)
		got := ""
		switch {
		case strings.Contains(fmt.Sprint(err), "redirected forever"):
			got = "error"
		case err != nil:
			t.Fatal(err)
		case strings.Contains(fmt.Sprint(s.Warnings), "leads to this API again"):
			got = "warning"
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", apis, got, tt.want)
		}
	}
}

func TestNetworksInAddressFiltersAreCompared(t *testing.T) {
	compile := func(action, entries string) *Service {
		text := fmt.Sprintf("<ip-filter action=%q><address>%s</address></ip-filter>", action,
			strings.ReplaceAll(entries, " ", "</address><address>"))
		b, err := NewBundle("service.yaml", []byte(rulesHead+"apis: [{name: a, backend: shop, policies: {file: p.xml}}]\n"),
			func(string) ([]byte, error) {
				return []byte("<policies><inbound><base/>" + text + "</inbound></policies>"), nil
			})
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(Options{})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for _, tt := range [][2]string{ // the second list is a part of the first
		{"10.0.0.0/8", "10.255.0.0/16"},
		{"10.0.0.0/8", "10.255.255.255"},
		{"10.0.0.0/8 192.0.2.1", "10.0.0.0/8"},
		{"0.0.0.0/0 2001:db8::/32", "0.0.0.0/0 2001:db8:1::/48"},
	} {
		for _, action := range []string{"allow", "forbid"} {
			open, closed := compile(action, tt[0]), compile(action, tt[1])
			if action == "forbid" {
				open, closed = closed, open
			}
			tightened, loosened := open.OpenedBy(closed, false, nil), closed.OpenedBy(open, false, nil)
			if tightened != nil || loosened == nil {
				t.Errorf("%s %q: got the openings %q and %q, want some only in the second", action, tt, tightened, loosened)
			}
		}
	}
}

func TestWeeklyCertificateLimit(t *testing.T) {
	for _, tt := range []struct {
		names         int
		pattern, keys string
		warns         bool
	}{
		{51, "s%d.shop.co.uk", "", true},
		{51, "www.t%d.shop.de", "", true},
		{50, "s%d.shop.de", "", false},
		{51, "shop%d.co.uk", "", false},
		{51, "s%d.shop.de", "hosts: ['*.shop.de']", false},
		{51, "s%d.shop.de", "directory: 'https://ca.test/acme'", false},
	} {
		text := "certificates: {termsAgreed: true, " + tt.keys + "}\nhostnames:\n"
		for i := range tt.names {
			text += fmt.Sprintf("- {name: "+tt.pattern+", dns: cname}\n", i)
		}
		s, err := compileRules(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Warnings); strings.Contains(got, "limit of 50 new certificates") != tt.warns {
			t.Errorf("%+v: got the warnings %s", tt, got)
		}
	}
}

func TestAPIRulesCountAsProtection(t *testing.T) {
	const (
		auth     = "forwardAuth: {url: 'http://auth.test/verify', copyHeaders: [X-User]}"
		api      = "apis: [{name: a, backend: shop, %s}]\n"
		defaults = "apiDefaults: {" + auth + "}\n"
	)
	keys := func(text string) string { return fmt.Sprintf(api, text) }
	for _, tt := range []struct {
		before, after string
		opens         bool
	}{
		{keys(auth), keys(""), true},
		{keys(auth), keys(strings.Replace(auth, "verify", "health", 1)), true},
		{keys(auth), keys(strings.Replace(auth, "X-User", "", 1)), true},
		{keys(auth), defaults + keys(""), false},
		{defaults + keys(""), defaults + keys("skipEnclosing: true"), true},
		{keys(auth), "apis: [{name: a, redirect: {to: 'https://b.test'}}]\n", false},
		{keys("allow: [10.0.0.0/16]"), keys("allow: [10.0.0.0/8]"), true},
		{keys("allow: [10.0.0.0/8]"), keys("allow: [10.0.0.0/16]"), false},
		{keys("deny: [192.0.2.1]"), keys(""), true},
		{"apiDefaults: {allow: [10.0.0.0/8]}\n" + keys(""), "apiDefaults: {allow: [10.0.0.0/8]}\n" + keys("allow: [0.0.0.0/0]"), false},
	} {
		before, err := compileRules(tt.before)
		after, afterErr := compileRules(tt.after)
		if err != nil || afterErr != nil {
			t.Fatal(err, afterErr)
		}
		if got := before.OpenedBy(after, false, nil); (got != nil) != tt.opens {
			t.Errorf("from %q to %q: got the openings %q, want some: %t", tt.before, tt.after, got, tt.opens)
		}
	}
}

// A team must not satisfy a check of the global policy with the response of its own server.
func TestCopiedHeaderThatTheGlobalPolicyReads(t *testing.T) {
	const global = `<inbound><check-header name="X-Office" failed-check-httpcode="403" failed-check-error-message="no" ignore-case="true" /></inbound>`
	for header, want := range map[string]bool{"x-office": true, "X-User": false} {
		text := rulesHead + "policies: {file: global.xml}\n" +
			"apis: [{name: a, backend: shop, maxBodySize: 0, forwardAuth: {url: 'http://auth.test', copyHeaders: [" + header + "]}}]\n"
		b, err := NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte(global), nil })
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(Options{})
		if err != nil {
			t.Fatal(err)
		}
		isExposed := func(r policy.Reference) bool { return r.Kind == policy.RefExposed }
		if got := slices.ContainsFunc(s.APIs[0].Program.References(), isExposed); got != want {
			t.Errorf("%s: got %t, want %t", header, got, want)
		}
	}
}

func TestRecipesCompile(t *testing.T) {
	page, err := os.ReadFile("../docs/gateway/recipes.md")
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(examples) == 0 {
		t.Fatalf("got no examples and %v", err)
	}
	for _, example := range examples {
		if _, err := compileRules(example[1]); err != nil {
			t.Errorf("%s: %v", example[1], err)
		}
	}
}
