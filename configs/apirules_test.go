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
