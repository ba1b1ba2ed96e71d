package sourcetest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// sourcesTemplate prints the go.mod and the files of a package, if it is in the main module.
const sourcesTemplate = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}{{println .Dir}}
{{- range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}
{{- range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}
{{- end}}`

// DependOn makes a cached result of the test invalid when the source of the package or its imports changes.
func DependOn(t *testing.T, pkg string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", sourcesTemplate, pkg).Output()
	if err != nil {
		t.Fatalf("listing the sources of %s: %v", pkg, err)
	}
	if len(out) == 0 {
		t.Fatalf("%s is not a package of this module", pkg)
	}
	for line := range strings.Lines(string(out)) {
		// Go records the size and the modification time.
		if _, err := os.Stat(strings.TrimSuffix(line, "\n")); err != nil {
			t.Fatal(err)
		}
	}
}
