package arch

import (
	"go/ast"
	"slices"
	"strings"
)

func importPath(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, "\"`") }

// ours returns the folder of an import of this module.
func ours(importPath string) (dir string, ok bool) {
	if importPath == Module {
		return "", true
	}
	return strings.CutPrefix(importPath, Module+"/")
}

func checkPackages(t *Tree) []Finding {
	var out []Finding
	for _, dir := range t.Dirs {
		if _, ok := layerOf(dir); !ok {
			out = append(out, Finding{Path: dir + "/", What: "package has no row in internal/arch/layers.go"})
		}
	}
	return out
}

func checkLayers(t *Tree) []Finding {
	var out []Finding
	for _, f := range t.Files {
		row, ok := layerOf(f.Dir)
		if !ok {
			continue
		}
		for _, spec := range f.AST.Imports {
			target, own := ours(importPath(spec))
			if own && !allowed(f, row, target) {
				out = append(out, t.at(f, spec.Pos(), "%s may not import %s", f.Dir, target))
			}
		}
	}
	return out
}

// allowed reports whether f may import target. A test may also import other
// packages of the same component (a server's tests its client), and the test
// support under internal/testing.
func allowed(f *File, row layer, target string) bool {
	switch {
	case f.Dir == target, f.Test && component(f.Dir) == component(target):
		return true
	case isTestSupport(target):
		return f.Test || isTestSupport(f.Dir) || strings.HasPrefix(f.Dir, "e2e")
	case !row.mayImport(f.Dir, target):
		return false
	}
	return admits(f.Dir, target)
}

// admits reports whether target may be imported by the package in dir.
func admits(dir, target string) bool {
	to, _ := layerOf(target)
	return to.only == "" || related(dir, target) || slices.Contains(strings.Fields(to.only), component(dir))
}

// impure reports whether a pure package in dir must not import a package of the standard library.
func impure(dir, p string) bool {
	switch p {
	case "time": // allowed for time.Time and time.Duration as arguments, but the times of routing are seconds in a plan
		return dir == "routing"
	case "os", "net", "log", "log/slog", "sync", "sync/atomic", "math/rand", "math/rand/v2", "crypto/rand",
		"context", "syscall", "unsafe":
		return true
	}
	return strings.HasPrefix(p, "os/") || strings.HasPrefix(p, "net/") && p != "net/netip"
}

func checkPure(t *Tree) []Finding {
	var out []Finding
	for _, f := range t.Product() {
		row, ok := layerOf(f.Dir)
		if !ok || !row.pure {
			continue
		}
		for _, spec := range f.AST.Imports {
			if p := importPath(spec); impure(f.Dir, p) {
				out = append(out, t.at(f, spec.Pos(), "%s is pure and imports %q", f.Dir, p))
			}
		}
	}
	return out
}
