package catalogue

//go:generate env UPDATE_GOLDEN=1 go test -run TestManual .

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestManual compares the tables in the manual with the declarations.
func TestManual(t *testing.T) {
	tables := map[Kind]string{}
	for _, p := range Problems() {
		tables[p.Kind] += fmt.Sprintf("| `%s` | %s | %s |\n", p.Code, p.Severity, p.Advice)
	}
	for kind, rows := range tables {
		wantTable(t, "reference/status-codes.md", "## "+string(kind),
			"| code | severity | meaning and action |\n|---|---|---|\n", rows)
	}
	checks := map[CheckScope]string{}
	for _, c := range Checks() {
		checks[c.Scope] += fmt.Sprintf("| `%s` | %s |\n", c.Name, c.Finds)
	}
	wantTable(t, "operate/plan.md", "## Safety checks", "| check | holds a plan that |\n|---|---|\n", checks[OfPlan])
	wantTable(t, "operate/plan.md", "## Safety checks", "| check | refuses a command that |\n|---|---|\n", checks[OfCommand])
	wantTable(t, "operate/drills.md", "## Checks before a drill", "| check | finds that |\n|---|---|\n", checks[OfDrill])
}

// wantTable checks the rows of the first table with some header below a heading.
func wantTable(t *testing.T, page, heading, header, want string) {
	t.Helper()
	path := "../../docs/" + page
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(data), heading+"\n")
	_, rest, found := strings.Cut(section, header)
	if !found {
		t.Fatalf("%s has no table %q below %q", page, header, heading)
	}
	before := string(data[:len(data)-len(rest)])
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	switch updated := before + want + rest; {
	case updated == string(data):
	case os.Getenv("UPDATE_GOLDEN") == "":
		t.Errorf("a table below %q in %s is outdated; run go generate ./internal/catalogue", heading, page)
	default:
		if err := os.WriteFile(path, []byte(updated), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
