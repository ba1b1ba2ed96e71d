package arch

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

func checkVars(t *Tree) (out []Finding) {
	for _, f := range t.Product() {
		for _, decl := range f.AST.Decls {
			if gen, ok := decl.(*ast.GenDecl); ok && gen.Tok == token.VAR {
				out = append(out, t.vars(f, gen)...)
			}
		}
	}
	return out
}

// vars returns the names in a declaration that may not be package variables.
func (t *Tree) vars(f *File, gen *ast.GenDecl) (out []Finding) {
	for _, s := range gen.Specs {
		spec := s.(*ast.ValueSpec)
		for i, name := range spec.Names {
			if !embedded(gen.Doc) && !embedded(spec.Doc) && !sentinel(name.Name, spec, i) && !stamped(f, name.Name) {
				out = append(out, t.at(f, name.Pos(), "package variable %s", name.Name))
			}
		}
	}
	return out
}

func embedded(doc *ast.CommentGroup) bool {
	return doc != nil && slices.ContainsFunc(doc.List, func(c *ast.Comment) bool {
		return strings.HasPrefix(c.Text, "//go:embed ")
	})
}

// stamped reports whether the linker sets the variable: version in the command.
func stamped(f *File, name string) bool { return f.Dir == "cmd/meridian" && name == "version" }

// sentinel reports whether the i-th name of spec is _, or an error made by
// errors.New or fmt.Errorf.
func sentinel(name string, spec *ast.ValueSpec, i int) bool {
	if name == "_" {
		return true
	}
	if !strings.HasPrefix(name, "err") && !strings.HasPrefix(name, "Err") || i >= len(spec.Values) {
		return false
	}
	call, ok := spec.Values[i].(*ast.CallExpr)
	return ok && (selector(call.Fun) == "errors.New" || selector(call.Fun) == "fmt.Errorf")
}
