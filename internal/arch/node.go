package arch

import (
	"go/ast"
	"path"
	"slices"
	"strings"
)

// underNode reports whether dir is a package below node.
func underNode(dir string) bool { return strings.HasPrefix(dir, "node/") }

// stageOf returns the position of a package's stage, or -1 if it is in none.
func stageOf(dir string) int {
	name, _, _ := strings.Cut(strings.TrimPrefix(dir, "node/"), "/")
	return slices.Index([]string{"base", "state", "declare", "observe", "decide", "serve", "report", "nodetest"}, name)
}

// isStage reports whether dir is the root of a stage, which only builds and connects components.
func isStage(dir string) bool { return path.Dir(dir) == "node" && !isTestSupport(dir) }

// stageMayImport reports whether the package in dir, which is under node, may import target. Imports never
// lead to a later stage, and a component gets what it needs in its Options rather than as a whole stage.
func stageMayImport(dir, target string) bool {
	if !underNode(target) {
		return target != "node" && !strings.HasPrefix(target, "cmd/") && !strings.HasPrefix(target, "e2e")
	}
	return stageOf(target) <= stageOf(dir) && (isStage(dir) || !isStage(target))
}

// checkComponents checks that each component under node has tests, and that no struct in
// node or below embeds the main type of another package under node. A main type is one
// that a constructor (New, Open, NewX or OpenX) returns.
func checkComponents(t *Tree) []Finding {
	var out []Finding
	for _, dir := range t.Dirs {
		tested := slices.ContainsFunc(t.Files, func(f *File) bool { return f.Dir == dir && f.Test })
		switch {
		case !underNode(dir):
		case stageOf(dir) < 0:
			out = append(out, Finding{Path: dir + "/", What: "the package is in no stage"})
		case !tested && !isStage(dir): // the tests under node/nodetest cover the stages
			out = append(out, Finding{Path: dir + "/", What: "the package has no tests"})
		}
	}
	mains := mainTypes(t)
	for f, n := range nodes(nodeFiles(t)) {
		s, ok := n.(*ast.StructType)
		if !ok {
			continue
		}
		for _, field := range s.Fields.List {
			if name := selector(withoutPointer(field.Type)); len(field.Names) == 0 && mains[name] {
				out = append(out, t.at(f, field.Pos(), "a struct embeds %s", name))
			}
		}
	}
	return out
}

// mainTypes returns the main types of the packages under node, as "package.Type".
func mainTypes(t *Tree) map[string]bool {
	out := map[string]bool{}
	for f, n := range nodes(nodeFiles(t)) {
		fn, ok := n.(*ast.FuncDecl)
		if !ok || !underNode(f.Dir) || fn.Recv != nil || fn.Type.Results == nil {
			continue
		}
		result, named := withoutPointer(fn.Type.Results.List[0].Type).(*ast.Ident)
		if named && (strings.HasPrefix(fn.Name.Name, "New") || strings.HasPrefix(fn.Name.Name, "Open")) {
			out[path.Base(f.Dir)+"."+result.Name] = true
		}
	}
	return out
}

// nodeFiles returns the product's files in node and below.
func nodeFiles(t *Tree) []*File {
	return slices.DeleteFunc(t.Product(), func(f *File) bool { return f.Dir != "node" && !underNode(f.Dir) })
}

func withoutPointer(e ast.Expr) ast.Expr {
	if star, ok := e.(*ast.StarExpr); ok {
		return star.X
	}
	return e
}

// checkCalls checks that only package rpc deals with the untyped handlers of calls between nodes.
func checkCalls(t *Tree) (out []Finding) {
	for f, n := range nodes(nodeFiles(t)) {
		if selector(n) == "cluster.Handler" && f.Dir != "node/base/members/rpc" {
			out = append(out, t.at(f, n.Pos(), "uses cluster.Handler"))
		}
	}
	return out
}
