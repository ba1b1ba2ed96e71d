package configs_test

import (
	"errors"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/yamldoc"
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

// TestOddSpaces checks that a syntax error shows tabs and special spaces as escapes.
func TestOddSpaces(t *testing.T) {
	for text, want := range map[string]string{
		"name: contoso\nnameServers:\n\t- {name: ns1.example.com}\n": `line 3 has "\t- {name`,
		"name: contoso\n\u00a0zone: gtm.example.com\n":               `unknown key "\u00a0zone"`,
		"name:\u00a0contoso\nzone: gtm.example.com\n":                `line 1 has "name:\u00a0contoso"`,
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

// TestProblemsShowEscapes checks that a printed problem shows the character that caused it.
func TestProblemsShowEscapes(t *testing.T) {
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
		{"name: contoso", "name: “contoso”", `name: \u201ccontoso\u201d`},
		{"zone: ", "zone：", `line 2 has "zone\uff1agtm`},
		{"  - name: ns1", "  \u2013 name: ns1", `\u2013 name`},
		{"  - name: shop", "  • name: shop", `\u2022 name`},
		{"ttl: 30\n", "ttl: 30\v", `line 7 has "    ttl: 30\v`},
		{"ttl: 30", "ttl: ３０", `ttl: \uff13\uff10`},
		{"ttl: 30", "ttl\u200b: 30", `unknown key "ttl\u200b"`},
		{"HTTP, port", "HTTP，port", `HTTP\uff0cport`},
		{"192.0.2.1", "web\u20111.example.net", `web\u20111`},
		{"192.0.2.1", "192.0.2.1\u00a0", `"192.0.2.1\u00a0"`},
		{`"v=spf1 -all"`, "“v=spf1 -all”", `f:11:3: warning: records: "\u201cv=spf1" has a special character`},
		{"mail TXT", "mail\u00a0 TXT", `warning: records: "mail\u00a0" has a special character`},
		{"ttl: 30", "ttl:", "or remove the key"},
		{"name: shop", "name:", "has no value; set it to a string\n"},
	} {
		b, err := configs.NewBundle("f", []byte(strings.Replace(clean, c[0], c[1], 1)), nil)
		var s *configs.Service
		if err == nil {
			s, err = b.Compile(configs.Options{})
		}
		if err == nil {
			err = s.Warnings
		}
		problems, _ := errors.AsType[yamldoc.Problems](err)
		var got strings.Builder
		if err := problems.Print(&got); err != nil || !strings.Contains(got.String(), c[2]) {
			t.Errorf("%q: got %s, %v; want %s in it", c[1], &got, err, c[2])
		}
	}
}
