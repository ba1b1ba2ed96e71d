package configs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/plandiff"
)

// withPrimaryChecks returns the keys of a DNS-only profile, for compileShop.
func withPrimaryChecks(us, eu string) string {
	return strings.NewReplacer(" us,", " us, primaryCheck: "+us+",", " eu,", " eu, primaryCheck: "+eu+",").
		Replace(activePassive + ", singleActive: true")
}

func TestPrimaryCheckErrors(t *testing.T) {
	with := func(check string) string { return withPrimaryChecks(check, "http://b") }
	for _, tt := range [][2]string{
		{strings.Replace(with("http://a"), "true", "false", 1), "requires a Priority profile with singleActive"},
		{strings.Replace(with("x"), "primaryCheck: x,", "", 1), `location "westus2" has no primaryCheck`},
		{with("{}"), "urls"},
		{with(`""`), "primaryCheck"},
		{with("{urls: []}"), "at least one"},
		{with("{urls: [a, a, a, a, a, a, a, a, a]}"), "the limit is 8"},
		{with("tcp://a:1"), "must be an http or https URL"},
		{with("http://a:65536"), "must be an http or https URL"},
		{with("http://user:password@a"), "hidden"},
		{with("{urls: [http://a], tls: {serverName: a}}"), "cannot be used with protocol HTTP"},
		{with(`{urls: [http://a], expectedBody: {regex: "("}}`), "expectedBody.regex"},
	} {
		if _, err := compileShop(tt[0]); err == nil || !strings.Contains(err.Error(), tt[1]) {
			t.Errorf("%s: got %v, want %s", tt[0], err, tt[1])
		}
	}
}

func TestPrimaryCheckBundlesItsCAFile(t *testing.T) {
	text := singleActiveDocument + withPrimaryChecks("{urls: [https://a], tls: {caFile: ca.pem}}", "http://b") + "}"
	b, err := configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte("x"), nil })
	if err != nil || b.File("ca.pem") == nil {
		t.Errorf("got error %v, want a bundle with ca.pem", err)
	}
}

func TestPrimaryChecks(t *testing.T) {
	distinct := withPrimaryChecks(`"http://a:8008/p?q"`, "https://b")
	before, _ := compileShop(activePassive + ", singleActive: true")
	for _, tt := range [][2]string{
		{distinct, "a:8008/p?q false, b:443/ false"},
		{strings.Replace(distinct, "target: 192.0.2.7,", "", 1), "a:8008/p?q true, b:443/ false"},
		{withPrimaryChecks(`"http://[::1]"`, "http://localhost"), "::1:80/ true, localhost:80/ true"},
		{withPrimaryChecks("{urls: [http://a, http://b]}", "http://B:80/"), "a:80/ false, b:80/ true, b:80/ true"},
	} {
		s, err := compileShop(tt[0])
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range s.PrimaryChecks["shop"] {
			got = append(got, fmt.Sprintf("%s:%d%s %t", c.Host, c.Check.Port, c.Check.Path, c.LocalOnly))
		}
		if strings.Join(got, ", ") != tt[1] || strings.Contains(s.Warnings.Error(), "failback") {
			t.Errorf("%s: got %q, %v, want %s and no warning about failback", tt[0], got, s.Warnings, tt[1])
		}
		if got := plandiff.ImpliedChanges(before, s); !slices.Equal(got, []string{"~ profile shop: primaryCheck"}) {
			t.Errorf("%s: got the changes %q, want primaryCheck", tt[0], got)
		}
		before = s
	}
}

func TestPrimaryCheckRejectsAnUnfinishedPromotion(t *testing.T) {
	s, err := compileShop(withPrimaryChecks("http://a", "{urls: [http://b], expectedBody: {contains: x}}"))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{`"role": "replica"`, ""} {
		if got := s.PrimaryChecks["shop"][i].Check.Body.Excludes; got != want {
			t.Errorf("check %d excludes %q, want %q", i, got, want)
		}
	}
}
