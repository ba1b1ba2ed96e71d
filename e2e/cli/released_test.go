//go:build linux

package cli

import (
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestReleased checks compatibility with each release in e2e/released. Its stored data must open, its
// backup must restore, and its commands, flags, routes, keys, metrics and chart values must still exist.
func TestReleased(t *testing.T) {
	harness.Parallel(t)
	for script, programs := range map[string][]string{
		"open.sh": nil, "interfaces.sh": nil, "restore.sh": {"tar"}, "chart.sh": {"helm"},
	} {
		runReleasedChecks(t, script, programs)
	}
}

// TestReleasedTerraform runs the current provider with the state that each release's provider wrote.
func TestReleasedTerraform(t *testing.T) {
	hosttest.Need(t, "tofu")
	provider := filepath.Join(t.TempDir(), "terraform-provider-meridian")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", harness.Root+"/packaging/terraform",
		"-buildvcs=false", "-ldflags=-s -w", "-o", provider)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the provider: %v\n%s", err, out)
	}
	harness.Parallel(t) // only now, because the compiler would disturb the timing of other tests
	runReleasedChecks(t, "terraform.sh", nil, provider)
}

// runReleasedChecks runs a script for each release that has it, with this build and args as its
// arguments. programs lists what the script needs besides the programs that all of them need.
func runReleasedChecks(t *testing.T, script string, programs []string, args ...string) {
	t.Helper()
	checks, err := filepath.Glob("../released/*/" + script)
	if err != nil || len(checks) == 0 {
		t.Fatalf("got %v, error %v, want %s for at least one release", checks, err, script)
	}
	program, err := exec.LookPath("meridian")
	if err != nil {
		t.Fatal(err)
	}
	for _, check := range checks {
		t.Run(filepath.Base(filepath.Dir(check))+"/"+script, func(t *testing.T) {
			harness.Parallel(t)
			hosttest.Need(t, append([]string{"curl", "jq", "dig", "delv", "openssl", "gzip"}, programs...)...)
			line := append(hosttest.NewNamespace(t).Command("bash", check, program), args...)
			cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
			cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it ends its nodes
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", check, err, out)
			}
		})
	}
}
