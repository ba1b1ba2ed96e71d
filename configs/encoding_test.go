package configs_test

import (
	"regexp"
	"strings"
	"testing"

	"meridian/configs"
)

// TestSpellings: values that Azure takes in any case, and whole numbers with a
// point, are read as what they mean.
func TestSpellings(t *testing.T) {
	document := func(method, status, protocol, ttl string) string {
		return "name: contoso\nzone: gtm.example.com\nnameServers: [{name: ns1.example.com}]\nprofiles:\n- name: shop\n  trafficRoutingMethod: " + method +
			"\n  ttl: " + ttl + "\n  monitorConfig: {protocol: " + protocol + ", port: 80, path: /}\n  endpoints: [{name: a, target: 192.0.2.1, endpointStatus: " + status + "}]\n"
	}
	hash := func(text string) string {
		t.Helper()
		b, err := configs.NewBundle("service.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Compile(configs.Options{}); err != nil {
			t.Fatal(err)
		}
		return b.Hash
	}
	if got, want := hash(document("PRIORITY", "ENABLED", "http", "30.0")), hash(document("Priority", "Enabled", "HTTP", "30")); got != want {
		t.Errorf("got hash %s; want %s", got, want)
	}
}

// TestOddSpaces: what looks like a space and is none is named.
func TestOddSpaces(t *testing.T) {
	for text, want := range map[string]string{
		"name: contoso\nnameServers:\n\t- {name: ns1.example.com}\n": "f:3:1: a tab precedes a key or value; use plain spaces",
		"name: contoso\n\u00a0zone: gtm.example.com\n":               "no-break space (U+00A0)",
		"name:\u00a0contoso\nzone: gtm.example.com\n":                "f:1:6: a no-break space (U+00A0) precedes a key or value",
		"name: contoso\nzone: @home\n":                               `f:2:7: a YAML value cannot start with "@"; put the value in quotes`,
	} {
		b, err := configs.NewBundle("f", []byte(text), nil)
		if err == nil {
			_, err = b.Compile(configs.Options{})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v; want %q in it", text, err, want)
		}
	}
}

// TestPastedText checks that a character from a word processor is named, whether it
// causes an error or leaves a valid document with another meaning.
func TestPastedText(t *testing.T) {
	const clean = `name: contoso
zone: gtm.example.com # the “test” zone
nameServers:
  - name: ns1.example.com
profiles:
  - name: shop
    ttl: 30
    monitorConfig: {protocol: HTTP, port: 80, path: /health-check}
    endpoints: [{name: a, target: 192.0.2.1}]
records: |
  mail TXT "v=spf1 -all" ; the “strict” policy
`
	for _, c := range [][3]string{
		{"name: contoso", "name: “contoso”", "f:1:7: .*a curly quote"},
		{"zone: ", "zone：", "f:2:5: .*a full-width character"},
		{"  - name: ns1", "  \u2013 name: ns1", "f:4:.*a typographic dash"},
		{"  - name: shop", "  • name: shop", "f:6:3: .*a bullet"},
		{"ttl: 30\n", "ttl: 30\v", "f:7:12: .*control characters"},
		{"ttl: 30", "ttl: ３０", "f:7:.*a full-width character"},
		{"ttl: 30", "ttl\u200b: 30", "f:7:.*an invisible character"},
		{"HTTP, port", "HTTP，port", "f:8:.*a full-width character"},
		{"health-check", "health\u2011check", "f:8:.*a typographic dash"},
		{"192.0.2.1", "192.0.2.1\u00a0", "f:9:.*a no-break space"},
		{`"v=spf1 -all"`, "“v=spf1 -all”", "f:11:12: warning: .*a curly quote"},
		{"ttl: 30", "ttl:", "f:7:.*or remove the key"},
		{"name: shop", "name:", "(?m)f:6:.*has no value; set it to a string$"},
		{"", "", ""},
	} {
		b, err := configs.NewBundle("f", []byte(strings.Replace(clean, c[0], c[1], 1)), nil)
		var s *configs.Service
		if err == nil {
			s, err = b.Compile(configs.Options{})
		}
		if err == nil {
			err = s.Warnings
		}
		if got := err.Error(); !regexp.MustCompile(c[2]).MatchString(got) || c[2] == "" && strings.Contains(got, "pasted") {
			t.Errorf("%q: got %v; want %q in it", c[1], got, c[2])
		}
	}
}
