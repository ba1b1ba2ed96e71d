package configs

import "testing"

func TestMeant(t *testing.T) {
	words := []string{"weight", "priority", "ttl"}
	for word, want := range map[string]string{
		"wieght": ` (did you mean "weight"?)`, "TTL": ` (did you mean "ttl"?)`, "weigh": ` (did you mean "weight"?)`, "colour": "", "tt": ` (did you mean "ttl"?)`, "x": "",
	} {
		if got := Meant(word, words); got != want {
			t.Errorf("%s: got %q; want %q", word, got, want)
		}
	}
}

func TestSuggest(t *testing.T) {
	for _, c := range []struct {
		name  string
		known []string
		want  string
	}{
		{"ordres", []string{"orders", "search"}, `did you mean "orders"?`},
		{"billing", []string{"orders", "search"}, "known backends are orders, search"},
		{"billing", nil, "the document defines no backends"},
	} {
		if got := suggest(c.name, c.known, "backends"); got != c.want {
			t.Errorf("%s among %q: got %q; want %q", c.name, c.known, got, c.want)
		}
	}
}
