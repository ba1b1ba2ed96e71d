package yamledit

import (
	"regexp"
	"strings"
	"testing"
)

func TestUpdate(t *testing.T) {
	for _, text := range []string{ // «old¦new»
		"a:\n- b: 1«\n- c:\n  - d\n  e: 1¦»\n# next\n- f: 1\n",
		"a:\r\n  - b: 1«\r\n  - {c: 1} # c¦»\r\ne: 1\r\n",
		"a: [{b: 1}«, {c: 1}¦»] # a\n",
		"a: [«x, ¦»it's, z]\n",
		"a: [x, # x\n  «v, # v\n  ¦»z]\n",
		"«¦a:\n  - {id: x}\n»",
		"# only a comment\n«¦a: 1\n»",
		"b: 1«¦\na:\n  - {id: x}\n»",
		"a:\n- b: |\n    - c\n\n    # d«¦\n- {id: x}»\n\n# next\ne: 1\n",
		"\ufeffa: &l\r\n    - b # c«¦\r\n    - {id: x}»\r\n",
		"a:« []¦\n  - {id: x}»\n",
		"a: [it's, \"]\"«¦, {id: x}», # ]\n ]\n",
		`{"é":1,"a":[{"b":"]"}«¦, {"id":"x"}»]}` + "\n",
		"{\n\t\"b\": «1¦2»«¦,\n\t\"a\": [\"x\"]»\n}\n",
		"{«¦\"a\": 1»}\n",
		"a:«\n- 1\n- 2¦ x»\n\n# b\nb: 1\n",
		"a:«\n  - 1¦ []»\nb: 1\n",
		"a: «|\n  1\n\n  2¦x»\nb: 1\n",
		"a: | # zone\n    1\n\n    «2¦3»\nb: 1\n",
		"a:\n  - name: m«¦\n    c: x»\n    # c: 1\n  - b: 2\n",
		"a:\n- name: m\n  b:   «1¦x» # b\n  c: 2\n",
		"a:\n- «b: 1\n  ¦»name: m\n",
		"a:\n  «- name: m\n  ¦»# about k\n  - name: k\n",
		"a:\n  - i\n  # section«\n  - j¦»\n  - k\n",
		"a: {b: «[1, {c: 2}]¦x», d: 3}\n",
		"a: {b: «Japan East¦x», d: 'it''s'}\n",
		"a: [«id: v¦{id: x}», id: z]\nb:\nc: «1¦2»\n",
		"a: «one\n  two¦x» # c\n",
		"a: &x {b: 1}\nc: «*x¦{b: 2}»\n",
		"a:\n«  - i # i\n  - j # j¦  - j # j\n  - i # i»\n",
	} {
		edit := regexp.MustCompile(`(?s)«(.*?)¦(.*?)»`)
		old, want := edit.ReplaceAllString(text, "$1"), edit.ReplaceAllString(text, "$2")
		if got, _, err := Update([]byte(old), Decode([]byte(want)).(object)); err != nil || string(got) != want {
			t.Errorf("%q: got %q and error %v, want %q", old, got, err, want)
		}
	}
}

func TestUpdateListsChanges(t *testing.T) {
	const old, next = "a: [{name: x, b: 1, c: 1}, {name: z}]\nr: |\n  1\n  2\n", "a: [{name: x, b: 2}]\nr: |\n  1\n  3\nd: [{e: 1}]"
	const want = "a[x].b: 1 -> 2\na[x].c: - 1\na: - z\nr: - 2\nr: + 3\nd: + {e: 1}"
	if _, changes, err := Update([]byte(old), Decode([]byte(next)).(object)); err != nil || strings.Join(changes, "\n") != want {
		t.Errorf("got %q and error %v, want %q", changes, err, want)
	}
}

func TestUpdateRefusesToChangeAnAnchor(t *testing.T) {
	want := object{"a": object{"b": 2.0}, "c": object{"b": 1.0}}
	if got, _, err := Update([]byte("a: &x {b: 1}\nc: *x\n"), want); err == nil {
		t.Errorf("got %q, want an error", got)
	}
}

// FuzzUpdate looks for panics. Update checks its own result.
func FuzzUpdate(f *testing.F) {
	f.Add("a: &x\n- {name: b, c: 'd'} # e\n- f: |\n    g\nh: *x\n", "a: [{name: b, c: 1}]")
	f.Add("a: [b: 1]\n? c\n: d\ne:\n", "a: [{b: 2}]\nc: 1\ne: 2")
	f.Add("a: 1\rb: [1,\u2028 2]\u0085c: {}", "b: [2]\nc: {a: 1}")
	f.Fuzz(func(_ *testing.T, old, next string) {
		if want, ok := Decode([]byte(next)).(object); ok {
			Update([]byte(old), want)
		}
	})
}
