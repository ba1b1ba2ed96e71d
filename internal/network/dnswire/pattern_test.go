package dnswire

import "testing"

func TestPatterns(t *testing.T) {
	for _, c := range []struct {
		pattern string
		yes, no []Name
	}{
		{"www.Example.com", []Name{"www.example.com.", "_acme-challenge.www.example.com."}, []Name{"example.com.", "xwww.example.com.", "www.example.org."}},
		{"_acme-challenge.*", []Name{"_acme-challenge.example.com.", "_acme-challenge.a.b.", "_acme-challenge."}, []Name{"a._acme-challenge.b.", "x_acme-challenge.b.", "."}},
		{"_acme-challenge.*.example.com.", []Name{"_acme-challenge.example.com.", "_acme-challenge.www.example.com."}, []Name{"www.example.com.", "_acme-challenge.example.org."}},
		{"a.b.*.b.c", []Name{"a.b.b.c.", "a.b.x.b.c."}, []Name{"a.b.c."}},
		{"*.example.com", []Name{"example.com.", "a.example.com."}, []Name{"example.org."}},
		{"*", []Name{"example.com.", "."}, nil},
	} {
		p, err := ParsePattern(c.pattern)
		if err != nil {
			t.Errorf("%s: %v", c.pattern, err)
			continue
		}
		for _, n := range c.yes {
			if !p.Matches(n) {
				t.Errorf("%s does not match %s", c.pattern, n)
			}
		}
		for _, n := range c.no {
			if p.Matches(n) {
				t.Errorf("%s matches %s", c.pattern, n)
			}
		}
	}
	for _, bad := range []string{"", "a..b", "*.*", "a.*.b.*", "x*", "a b", "-a.com"} {
		if p, err := ParsePattern(bad); err == nil {
			t.Errorf("%q: got %+v, want an error", bad, p)
		}
	}
}
