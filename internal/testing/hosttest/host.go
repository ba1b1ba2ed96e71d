package hosttest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// CommandTime is the timeout of short commands. Only a command that hangs reaches it, even
// on a slow machine.
const CommandTime = 2 * time.Minute

// NeedRoot skips the test, or fails it in CI, unless it runs as root.
func NeedRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		Missing(t, "root")
	}
}

// Need skips the test, or fails it in CI, unless the programs are on PATH.
func Need(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			Missing(t, p)
		}
	}
}

func Missing(t *testing.T, what string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("needs %s; .ci/packages says where programs come from", what)
	}
	t.Skipf("needs %s; .ci/packages says where programs come from", what)
}

// Attempt runs a command and returns its combined output.
func Attempt(t *testing.T, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), CommandTime)
	defer cancel()
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	return string(out), err
}

// Run is like Attempt, but fails the test on error.
func Run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := Attempt(t, args...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// Eventually polls ok until it reports done, and returns the elapsed time. On timeout it fails the
// test with the last observation. Polling slows down over time, because polls that start programs
// compete for CPU with the system under test.
func Eventually(t *testing.T, within time.Duration, what string, ok func() (done bool, seen string)) time.Duration {
	t.Helper()
	start := time.Now()
	for {
		done, seen := ok()
		took := time.Since(start)
		if done {
			return took
		}
		if took > within {
			t.Fatalf("%s: not within %v; seen last: %s", what, within, seen)
		}
		<-time.After(min(10*time.Millisecond+took/20, 200*time.Millisecond))
	}
}

// Folder returns a temporary directory whose path is short enough for Unix sockets.
func Folder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "e2e")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil { // name servers drop root privileges
		t.Fatal(err)
	}
	return dir
}

// Write creates files in dir from alternating names and contents.
func Write(t *testing.T, dir string, files ...string) {
	t.Helper()
	for i := 0; i+1 < len(files); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func Read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
