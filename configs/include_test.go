package configs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"meridian/configs/yamldoc"
)

const includingHeader = "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\nprofiles: [{name: www}]\n"

// loadTree writes pairs of names and texts into the current directory, and loads service.yaml.
func loadTree(t *testing.T, files ...string) *Bundle {
	t.Helper()
	for f := range slices.Chunk(files, 2) {
		os.MkdirAll(filepath.Dir(f[0]), 0o755)
		os.WriteFile(f[0], []byte(f[1]), 0o644)
	}
	b, err := LoadBundle("service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestIncludesEqualOneDocument(t *testing.T) {
	t.Chdir(t.TempDir())
	got := loadTree(t, "service.yaml", includingHeader+`include: [teams/*.yaml, teams/a.yaml, "teams/*/x.yaml", "*.yaml"]`,
		"teams/a.yaml", "\ufeffapis:\r\n- {name: a, policies: {file: p.xml}}\r\n", "teams/p.xml", "<policies/>",
		"teams/b/x.yaml", `{"apis": [{"name": "b", "policies": {"file": "../p.xml"}}]}`, "teams/.#a.yaml", "{", "teams/..data/x.yaml", "{")
	want := loadTree(t, "service.yaml", includingHeader+"apis: [{name: a, policies: {file: teams/p.xml}}, {name: b, policies: {file: teams/p.xml}}]", "teams/new.yaml", "{}")
	if got.Err() != nil || got.Hash != want.Hash {
		t.Errorf("got %s and error %v, want %s", got.Document, got.Err(), want.Document)
	}
	if !slices.Contains(got.Sources(), "teams/new.yaml") {
		t.Errorf("got sources %v, want the file that was added later", got.Sources())
	}
}

func TestIncludedFileWithOnlyComments(t *testing.T) {
	t.Chdir(t.TempDir())
	want := loadTree(t, "service.yaml", includingHeader)
	for text, ignored := range map[string]bool{
		"#": true, "\ufeff# a\r\n\r\n  # b\r\n": true, "---\n# apis: []\n": true,
		"": false, " \n": false, "---\n": false, "# a\napis:": false, "# a\rapis: [{name: a}]": false,
	} {
		got := loadTree(t, "service.yaml", includingHeader+"include: [t/*]", "t/a.yaml", text)
		if (got.Err() == nil && got.Hash == want.Hash) != ignored {
			t.Errorf("%q: got error %v, want the file ignored: %v", text, got.Err(), ignored)
		}
	}
}

func TestIncludeErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, tt := range []struct{ pattern, text, want string }{
		{"t/*", "profiles:\n- {name: a, ttl: x}", "t/a.yaml:2:18: profiles[0].ttl: "},
		{"t/*", "profiles: [{name: www}]", `t/a.yaml:1:19: profiles[0].name: "www" is already the name of profiles[0] (service.yaml:4)`},
		{"t/*", "include: [b.yaml]", "t/a.yaml:1:1: include: an included file can have only"},
		{"t/*", "", "t/a.yaml:1:1: the document is empty"},
		{"t/*", "fragments: [{name: a, file: ../../x}]", "must be a relative path inside"},
		{"t/*", strings.Repeat("#", yamldoc.MaxSize), "exceeds the limit"},
		{"../*", "{}", "must be a relative path inside"},
		{"gone/*", "{}", "no such file"},
		{"gone.yaml", "{}", "no such file"},
	} {
		_, err := loadTree(t, "service.yaml", includingHeader+"include: ["+tt.pattern+"]", "t/a.yaml", tt.text).Compile(Options{})
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s with %.40q: got %v, want %s", tt.pattern, tt.text, err, tt.want)
		}
	}
}
