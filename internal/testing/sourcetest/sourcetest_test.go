package sourcetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// packageEnv makes TestDependOn call DependOn with its value.
const packageEnv = "SOURCETEST_PACKAGE"

// TestDependOn reads the log from which the go command derives the key of a cached result.
func TestDependOn(t *testing.T) {
	if pkg := os.Getenv(packageEnv); pkg != "" {
		DependOn(t, pkg)
		return
	}
	log := filepath.Join(t.TempDir(), "testlog")
	run := func(pkg string) ([]byte, error) {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDependOn$", "-test.testlogfile="+log)
		child.Env = append(os.Environ(), packageEnv+"="+pkg)
		return child.CombinedOutput()
	}
	if out, err := run("fmt"); err == nil {
		t.Errorf("a package of another module was accepted:\n%s", out)
	}
	if out, err := run("meridian/internal/testing/seedtest"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	got, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`go\.mod`, `seedtest`, `seedtest/doc\.go`, `internal/random/doc\.go`} {
		if !regexp.MustCompile(`(?m)^stat .*/` + want + `$`).Match(got) {
			t.Errorf("%s is missing from:\n%s", want, got)
		}
	}
}
