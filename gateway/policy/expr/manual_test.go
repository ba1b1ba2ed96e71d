package expr

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write what docs/policies/expressions.md says of the types")

// TestManualIsCurrent checks that the list of types in docs/policies/expressions.md matches the member
// tables.
func TestManualIsCurrent(t *testing.T) {
	const name = "../../../docs/policies/expressions.md"
	const begin, end = "<!-- types, made by go generate ./gateway/policy/expr -->\n", "<!-- end of types -->\n"
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(data), begin)
	_, after, closed := strings.Cut(rest, end)
	if !ok || !closed {
		t.Fatalf("got no marks %q and %q", begin, end)
	}
	text := before + begin + manual() + end + after
	if *update {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(text, string(data)); diff != "" {
		t.Errorf("%s is out of date; run go generate ./gateway/policy/expr (-want +got):\n%s", name, diff)
	}
}

// manual returns a Markdown table of the types that have members.
func manual() string {
	var b strings.Builder
	b.WriteString("\n| type | static members | instance members |\n|---|---|---|\n")
	for k, one := range classes() {
		t := Type(k)
		if one.names == "" {
			continue
		}
		own, values := memberNames(t, true), memberNames(t, false)
		if len(membersNamed(membersOf(t, true), "new", true)) > 0 {
			own = append([]string{"new"}, own...)
		}
		if t != Any { // omit inherited members
			up := memberNames(t.parent(), false)
			values = slices.DeleteFunc(values, func(name string) bool { return slices.Contains(up, name) })
		}
		if t != Any && t.parent() == Any && len(own)+len(values) == 0 {
			continue
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", strings.Join(strings.Fields(one.names), "`, `"), strings.Join(own, ", "), strings.Join(values, ", "))
	}
	var every []string
	for _, m := range sequenceMembers() {
		every = append(every, m.name())
	}
	slices.Sort(every)
	fmt.Fprintf(&b, "| any sequence | | %s |\n\n", strings.Join(slices.Compact(every), ", "))
	return b.String()
}
