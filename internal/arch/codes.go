package arch

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// catalogueDir is the package that declares the codes of problems and the kinds of event.
const catalogueDir = "internal/catalogue"

// checkCodes checks that no function that creates a problem or an event is given a string literal
// as its code.
func checkCodes(t *Tree) (out []Finding) {
	exempt := func(f *File) bool { return !strings.HasPrefix(f.Dir, "node") && !strings.HasPrefix(f.Dir, "admin") }
	for f, n := range nodes(slices.DeleteFunc(t.Product(), exempt)) {
		if code, ok := codeOf(n).(*ast.BasicLit); ok && code.Kind == token.STRING && isCode(code.Value) {
			out = append(out, t.at(f, code.Pos(), "the code %s must be a constant from %s", code.Value, catalogueDir))
		}
	}
	return out
}

// codeOf returns the expression that may be the code of a problem or the kind of an event, or nil.
func codeOf(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		if key, ok := n.Key.(*ast.Ident); ok && (key.Name == "Code" || key.Name == "Kind") {
			return n.Value
		}
	case *ast.CallExpr:
		name, _ := n.Fun.(*ast.Ident)
		if selector, ok := n.Fun.(*ast.SelectorExpr); ok {
			name = selector.Sel
		}
		creators := []string{"add", "NewProblem", "event", "Event", "StateEvent"}
		if name != nil && len(n.Args) > 1 && slices.Contains(creators, name.Name) {
			return n.Args[0]
		}
	}
	return nil
}

// isCode reports whether a quoted string consists of lower-case words with underscores between them.
func isCode(quoted string) bool {
	return strings.Contains(quoted, "_") && strings.Trim(quoted, `"_abcdefghijklmnopqrstuvwxyz`) == ""
}
