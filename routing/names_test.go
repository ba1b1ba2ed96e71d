package routing

import (
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

func TestParseLocationName(t *testing.T) {
	for _, c := range []struct{ name, want string }{
		{"West US 2", "westus2"},
		{"westus2", "westus2"},
		{"us-east-1", "useast1"},
		{"São Paulo", "sopaulo"},
		{"Île-de-France (new)", "ledefrancenew"},
		{"東京 1", "1"},
		{"東京", "xn1lqs71d"}, // IDN: xn--1lqs71d
		{"東京\u00a0", "xn1lqs71d"},
		{"東京（新）", "xn1lqy47cphb"},
		{"МОСКВА", "xn80adxhks"},
		{"Москва", "xn80adxhks"},
		{"ΑΘΗΝΑΣ", "xnmxaard0a1b"},
		{"Αθηνας", "xnmxaard0a1b"},
		{"ＡＢＣ", "abc"},
		{"ｶﾞｰﾅ", string(ParseLocationName("ガーナ"))},
		{"मुंबई", "xni1bm1ig9g"},
		{"🗼", ""},
		{"❤\ufe0f", ""},
		{" - ", ""},
		{"", ""},
		{"\xff\xfe", ""},
	} {
		if got := ParseLocationName(c.name); string(got) != c.want {
			t.Errorf("%q: got id %q, want %q", c.name, got, c.want)
		}
	}
	if a, b := ParseLocationName("東京１"), ParseLocationName("大阪１"); a == b || !a.Valid() || !b.Valid() {
		t.Errorf("names that share a full-width digit: got ids %q and %q, want two", a, b)
	}
}

// TestLabels checks that Punycode IDs are decoded, and that other IDs are unchanged.
func TestLabels(t *testing.T) {
	for name, want := range map[string]string{
		"West US 2": "westus2", "São Paulo": "sopaulo", "東京": "東京", "東京 西": "東京西", "МОСКВА": "москва", "ＡＢＣ": "abc", "東京１": "東京１",
		"XN": "xn", "Xna": "xna", "xn1": "xn1", "XN Data Centre": "xndatacentre", "": "", "#\u20e3東京": "\u20e3東京",
	} {
		id := ParseLocationName(name)
		if got := id.Label(); got != want || ParseLocationName(got) != id {
			t.Errorf("%q with id %q: got %q, want %q", name, id, got, want)
		}
	}
}

// plainID is the reference implementation for names with ASCII letters or digits. These IDs must
// not change, because stored overrides, routes and metrics contain them.
func plainID(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'A' && r <= 'Z':
			return r + 'a' - 'A'
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			return r
		}
		return -1
	}, name)
}

// FuzzLocationName checks that ParseLocationName agrees with plainID and is idempotent. Names
// without ASCII letters or digits may share an ID only if they differ merely in spelling.
func FuzzLocationName(f *testing.F) {
	for _, s := range []string{"West US 2", "São Paulo", "東京", "東京１", "ＡＢＣ", "é", "e\u0301", "🗼", "ﬁ", "İ", "ß", "ΐ", "½", "\u0345", "ย", "َ"} {
		f.Add(s, "大阪")
	}
	f.Add("#\u20e3東京", "東京") // begins with a mark once the symbol is dropped
	f.Fuzz(func(t *testing.T, a, b string) {
		id, other := ParseLocationName(a), ParseLocationName(b)
		if before := plainID(a); before != "" && string(id) != before {
			t.Errorf("%q: got id %q, want %q as before", a, id, before)
		}
		if id != "" && (!id.Valid() || ParseLocationName(string(id)) != id) {
			t.Errorf("%q: got %q, want an id that is its own", a, id)
		}
		if id == "" && strings.ContainsFunc(norm.NFKC.String(a), unicode.IsLetter) {
			t.Errorf("%q: got no id, want one for a name with letters", a)
		}
		if id == other && id != "" && plainID(a) == "" && plainID(b) == "" && fold(a) != fold(b) {
			t.Errorf("%q and %q: got id %q for both", a, b, id)
		}
		for _, form := range []norm.Form{norm.NFC, norm.NFD, norm.NFKC, norm.NFKD} {
			if nameKey(form.String(a)) != nameKey(a) {
				t.Errorf("%q: got %q in form %d, want %q as in any", a, nameKey(form.String(a)), form, nameKey(a))
			}
		}
	})
}

func TestLocationNames(t *testing.T) {
	names := LocationNames{}
	names.Add("tokyo", "東京")
	names.Add("orlans", "Orl\u00e9ans")
	names.Add("1", "東京 1")
	names.Add("tower", "🗼")
	for _, c := range []struct {
		text, want string
		named      bool
	}{
		{"東京", "tokyo", true},
		{"TOKYO", "tokyo", true},
		{"Orle\u0301ans", "orlans", true},
		{"orlans", "orlans", true},
		{"Orleans", "orleans", false},
		{"東京１", "1", true},
		{"大阪 1", "1", false},
		{"🗼 ", "tower", true},
		{"🗽", "", false},
		{"", "", false},
	} {
		if got, named := names.Find(c.text); string(got) != c.want || named != c.named {
			t.Errorf("%q: got %q, named %t; want %q, %t", c.text, got, named, c.want, c.named)
		}
	}
}
