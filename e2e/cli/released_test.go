//go:build linux

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// firstWithBackup is the first release whose archive has a backup and a Terraform state.
const firstWithBackup = "0.4.0"

// shortOfTime is the release whose stored removal of a location completes after only three more minutes.
const shortOfTime = "0.5.0"

// TestReleasedAlone runs while no other test does, because its check can take longer than that on a busy machine.
func TestReleasedAlone(t *testing.T) { runReleasedCheck(t, "open.sh", shortOfTime) }

// TestReleased checks that the stored data of each release in e2e/released opens, and that its backup restores.
// The commands, flags, routes, keys, metrics and chart values of the latest release must still exist.
func TestReleased(t *testing.T) {
	harness.Parallel(t)
	versions := releasedVersions(t)
	for _, version := range versions {
		if version != shortOfTime {
			runReleasedCheck(t, "open.sh", version)
		}
	}
	for _, version := range versions[slices.Index(versions, firstWithBackup):] {
		runReleasedCheck(t, "restore.sh", version)
	}
	runReleasedCheck(t, "interfaces.sh", versions[len(versions)-1])
	t.Run("chart.sh", func(t *testing.T) {
		harness.Parallel(t)
		hosttest.Need(t, "helm", "jq")
		hosttest.Run(t, "bash", "../released/chart.sh")
	})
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
	versions := releasedVersions(t)
	for _, version := range versions[slices.Index(versions, firstWithBackup):] {
		runReleasedCheck(t, "terraform.sh", version, provider)
	}
}

// releasedVersions returns the releases that have an archive, oldest first.
func releasedVersions(t *testing.T) (versions []string) {
	archives, err := os.ReadDir("../released/stored")
	if err != nil {
		t.Fatal(err)
	}
	for _, archive := range archives {
		versions = append(versions, strings.TrimSuffix(archive.Name(), ".tar.gz"))
	}
	slices.SortFunc(versions, func(a, b string) int { return slices.Compare(versionNumbers(a), versionNumbers(b)) })
	return versions
}

func versionNumbers(version string) []int {
	n := make([]int, 3)
	fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2])
	return n
}

// runReleasedCheck runs a script in its own network namespace, with the version, this build and args as its arguments.
func runReleasedCheck(t *testing.T, script, version string, args ...string) {
	t.Run(version+"/"+script, func(t *testing.T) {
		harness.Parallel(t)
		hosttest.Need(t, "curl", "jq", "dig", "delv", "openssl", "tar", "gzip")
		program, err := exec.LookPath("meridian")
		if err != nil {
			t.Fatal(err)
		}
		line := append(hosttest.NewNamespace(t).Command("bash", "../released/"+script, version, program), args...)
		cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it ends its nodes
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
