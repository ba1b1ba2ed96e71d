package catalogue

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// constants returns the values of the first group of constants in a file.
func constants(t *testing.T, file string) (values []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range f.Decls {
		if group, ok := d.(*ast.GenDecl); ok && group.Tok == token.CONST && values == nil {
			ast.Inspect(group, func(n ast.Node) bool {
				if literal, ok := n.(*ast.BasicLit); ok {
					value, _ := strconv.Unquote(literal.Value)
					values = append(values, value)
				}
				return true
			})
		}
	}
	return values
}

func TestEachNameIsDeclaredOnce(t *testing.T) {
	declared := map[string][]string{}
	for _, p := range Problems() {
		declared["codes.go"] = append(declared["codes.go"], p.Code)
	}
	for _, e := range Events() {
		if !slices.Contains(declared["codes.go"], e.Kind) {
			declared["events.go"] = append(declared["events.go"], e.Kind)
		}
	}
	for _, c := range Checks() {
		declared["checks.go"] = append(declared["checks.go"], c.Name)
	}
	for file, names := range declared {
		want := constants(t, file)
		slices.Sort(want)
		if slices.Sort(names); !slices.Equal(names, want) {
			t.Errorf("%s: got declarations of %v, want %v", file, names, want)
		}
	}
}

func TestProblemsAreComplete(t *testing.T) {
	for _, p := range Problems() {
		advice := p.PlainAdvice()
		if Rank(p.Severity) < 0 || p.Kind == "" || !strings.HasSuffix(advice, ".") {
			t.Errorf("got %+v, want a severity, a kind and advice", p)
		}
		if strings.Contains(advice, ".md") || strings.Count(advice, "[") != strings.Count(advice, "]") {
			t.Errorf("%s: got the plain advice %q, want no links", p.Code, advice)
		}
	}
}

func TestFaultsAreFailuresThatARecoveryEnds(t *testing.T) {
	for _, e := range Events() {
		for _, end := range Events() {
			ends := slices.Contains(e.EndedBy[:], end.Kind)
			if ends && (e.Type != Failure || end.Type != Recovery || e.Series != end.Series) {
				t.Errorf("%+v ends %+v, want a recovery to end a failure of the same series", end, e)
			}
		}
	}
}

func TestUnknownNames(t *testing.T) {
	if p := ProblemOf("from_a_newer_node"); p.Scope != AnyNode || p.PlainAdvice() != "" {
		t.Errorf("got %+v, want neutral properties", p)
	}
	if e := EventOf("from_a_newer_node"); e.Type != Other || e.IsFault() || e.EndedBy != [2]string{} {
		t.Errorf("got %+v, want neutral properties", e)
	}
}

func TestLookupsDoNotAllocate(t *testing.T) {
	if n := testing.AllocsPerRun(10, func() { _, _ = ProblemOf(Frozen), EventOf(Switched) }); n > 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}
