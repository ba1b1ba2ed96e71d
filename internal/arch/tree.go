package arch

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"
)

// Module is the path of the module that is checked.
const Module = "meridian"

// Tree is the source of a module.
type Tree struct {
	Fset  *token.FileSet
	Files []*File  // Go files, in the order of paths
	Texts []Text   // every other file that people or programs read
	Mod   []byte   // go.mod
	Dirs  []string // folders with Go files, in order
	root  fs.FS    // all files, also those that are not source
}

// File is a parsed Go file.
type File struct {
	Path      string
	Dir       string // "" for the root
	Test      bool   // *_test.go, or part of the end-to-end harness
	Generated bool   // "Code generated … DO NOT EDIT."
	AST       *ast.File
	src       []byte
}

// Text is a file that is not Go.
type Text struct {
	Path string
	Data []byte
}

// textLimit is the size in bytes above which a file is data, not text.
const textLimit = 1 << 20

// Load parses the module at the root of fsys. It skips hidden folders,
// testdata and other modules.
func Load(fsys fs.FS) (*Tree, error) {
	t := &Tree{Fset: token.NewFileSet(), root: fsys}
	err := fs.WalkDir(fsys, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return enter(fsys, p)
		}
		return t.add(fsys, p)
	})
	if err != nil {
		return nil, fmt.Errorf("reading the source: %w", err)
	}
	return t, nil
}

// enter returns fs.SkipDir for folders that are not part of the module.
func enter(fsys fs.FS, p string) error {
	if p == "." {
		return nil
	}
	name := path.Base(p)
	hidden := strings.HasPrefix(name, ".") && name != ".ci"
	isData := name == "testdata" || p == "e2e/released/chart" // a copy of the previous release's files
	if hidden || isData || name == "node_modules" || p == "bin" || p == "dist" {
		return fs.SkipDir
	}
	if _, err := fs.Stat(fsys, path.Join(p, "go.mod")); err == nil {
		return fs.SkipDir
	}
	return nil
}

// add reads the file at p.
func (t *Tree) add(fsys fs.FS, p string) error {
	info, err := fs.Stat(fsys, p)
	if err != nil || info.Size() > textLimit || p == ".git" { // a .git file, as in a second work tree
		return err
	}
	data, err := fs.ReadFile(fsys, p)
	if err != nil {
		return err
	}
	switch {
	case p == "go.mod":
		t.Mod = data
	case path.Ext(p) == ".go":
		return t.addGo(p, data)
	}
	t.Texts = append(t.Texts, Text{Path: p, Data: data})
	return nil
}

func (t *Tree) addGo(p string, data []byte) error {
	file, err := parser.ParseFile(t.Fset, p, data, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	dir := path.Dir(p)
	if dir == "." {
		dir = ""
	}
	if !slices.Contains(t.Dirs, dir) {
		t.Dirs = append(t.Dirs, dir)
	}
	t.Files = append(t.Files, &File{
		Path:      p,
		Dir:       dir,
		Test:      strings.HasSuffix(p, "_test.go") || strings.HasPrefix(p, "e2e/harness/"),
		Generated: ast.IsGenerated(file),
		AST:       file,
		src:       data,
	})
	return nil
}

// Product returns the files that are written by hand and are part of a program.
func (t *Tree) Product() []*File {
	return slices.DeleteFunc(slices.Clone(t.Files), func(f *File) bool { return f.Test || f.Generated })
}

func (t *Tree) at(f *File, pos token.Pos, format string, args ...any) Finding {
	return Finding{Path: f.Path, Line: t.Fset.Position(pos).Line, What: fmt.Sprintf(format, args...)}
}

// nodes yields the syntax nodes of files, in order.
func nodes(files []*File) iter.Seq2[*File, ast.Node] {
	return func(yield func(*File, ast.Node) bool) {
		for _, f := range files {
			for n := range ast.Preorder(f.AST) {
				if !yield(f, n) {
					return
				}
			}
		}
	}
}
