package arch

import (
	"go/ast"
	"go/token"
	"maps"
	"slices"
	"strings"
)

// decidesUse reports whether a package may decide how far a location can be used. The assessment is
// made by node/state/snapshot with its pure core routing, and gateway/disposition turns it into the action
// for a request.
func decidesUse(dir string) bool {
	return slices.Contains([]string{"routing", "node/state/snapshot", "gateway/disposition"}, dir)
}

// inputsOfAssessment maps constants, fields and methods to the kind of input that they stand for.
func inputsOfAssessment() map[string]string {
	kinds := map[string]string{}
	for kind, names := range map[string]string{
		"health":    "routing.Up routing.Down routing.Failing routing.Online routing.Degraded LocationStatus StatusWith",
		"overrides": "routing.On routing.Off OutOfService Withheld EndpointSwitch ProfileSwitch",
		"drills":    "routing.Drill drill.Loss drill.Outage InDrill Lost() OutageOf",
	} {
		for name := range strings.FieldsSeq(names) {
			kinds[name] = kind
		}
	}
	return kinds
}

// checkAssessment finds the conditions that combine health, overrides and drills.
func checkAssessment(t *Tree) (out []Finding) {
	inputs := inputsOfAssessment()
	for _, f := range t.Product() {
		if decidesUse(f.Dir) {
			continue
		}
		ast.Inspect(f.AST, func(n ast.Node) bool {
			kinds := map[string]bool{}
			for _, condition := range conditionsOf(n) {
				addKinds(kinds, inputs, condition)
			}
			if len(kinds) > 1 {
				combined := strings.Join(slices.Sorted(maps.Keys(kinds)), " and ")
				out = append(out, t.at(f, n.Pos(), "the condition combines %s", combined))
			}
			return len(kinds) < 2
		})
	}
	return out
}

// conditionsOf returns the operands of && and ||, or the cases of a switch without a tag.
func conditionsOf(n ast.Node) (out []ast.Expr) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.LAND || n.Op == token.LOR {
			return []ast.Expr{n}
		}
	case *ast.SwitchStmt:
		for _, statement := range n.Body.List {
			if clause, ok := statement.(*ast.CaseClause); ok && n.Tag == nil {
				out = append(out, clause.List...)
			}
		}
	}
	return out
}

func addKinds(kinds map[string]bool, inputs map[string]string, condition ast.Expr) {
	for n := range ast.Preorder(condition) {
		for _, name := range namesOf(n) {
			if kind := inputs[name]; kind != "" {
				kinds[kind] = true
			}
		}
	}
}

// namesOf returns the keys of inputsOfAssessment that an expression may have.
func namesOf(n ast.Node) []string {
	switch n := n.(type) {
	case *ast.CallExpr:
		if s, ok := n.Fun.(*ast.SelectorExpr); ok {
			return []string{s.Sel.Name + "()"}
		}
	case *ast.SelectorExpr:
		if pkg, ok := n.X.(*ast.Ident); ok {
			return []string{n.Sel.Name, pkg.Name + "." + n.Sel.Name}
		}
		return []string{n.Sel.Name}
	}
	return nil
}
