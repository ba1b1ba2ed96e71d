//go:build linux

package cli

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// inConfigs runs meridian check in the configs folder and returns what
// it wrote to standard output and standard error, and its exit code.
func inConfigs(t *testing.T, file string) (out, errs string, code int) {
	t.Helper()
	return checkIn(t, filepath.Join(harness.Root, "configs"), file)
}

func checkIn(t *testing.T, dir, file string) (out, errs string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "meridian", "check", file)
	cmd.Dir = dir
	var o, e strings.Builder
	cmd.Stdout, cmd.Stderr = &o, &e
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return o.String(), e.String(), cmd.ProcessState.ExitCode()
}

func documents(t *testing.T, pattern string, least int) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(harness.Root, "configs", pattern))
	if err != nil || len(found) < least {
		t.Fatalf("%s: got %d files, %v, want at least %d", pattern, len(found), err, least)
	}
	for i := range found {
		found[i] = strings.TrimPrefix(found[i], filepath.Join(harness.Root, "configs")+"/")
	}
	return found
}

// withSecrets copies the examples to a directory with the keys and certificates that they
// reference.
func withSecrets(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(harness.Root, "configs", "examples"))); err != nil {
		t.Fatal(err)
	}
	put := func(name string, data []byte) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"gossip.key", "secrets.key"} {
		raw := make([]byte, 32)
		_, _ = rand.Read(raw) // never fails
		put(name, []byte(hex.EncodeToString(raw)+"\n"))
	}
	cert, key := harness.Certificate(t, time.Now().Add(time.Hour), "contoso.test", "contoso.gtm.example.com")
	for _, name := range []string{"tls/contoso", "tls/admin", "tls/clients"} {
		put(name+".pem", cert)
		put(name+".key", key)
	}
	return dir
}

// TestExamplesCheck checks every example with the binary. The only permitted warning is that
// secrets cannot be looked up, and the only permitted note is about singleActive.
func TestExamplesCheck(t *testing.T) {
	dir := withSecrets(t)
	for _, file := range documents(t, "examples/*.yaml", 13) {
		file = filepath.Base(file)
		t.Run(file, func(t *testing.T) {
			harness.Parallel(t)
			out, errs, code := checkIn(t, dir, file)
			errs = regexp.MustCompile(`.*: note: profiles\[\d+\]\.singleActive: .*\n`).ReplaceAllString(errs, "")
			warned := strings.Count(errs, ": warning: ")
			known := strings.Count(errs, "secrets can only be looked up on a running node")
			if code != 0 || warned != known || known > 1 || errs != "" && known == 0 || !strings.HasPrefix(out, file+": ok, ") {
				t.Errorf("exit %d\n%s%s\nwant exit 0, ok, no warning", code, out, errs)
			}
		})
	}
}

// TestBrokenDocumentsCheck compares the binary's errors for each broken document with its golden
// file.
func TestBrokenDocumentsCheck(t *testing.T) {
	place := regexp.MustCompile(`(?m)^testdata/invalid-[a-z0-9-]+\.yaml:\d+:\d+: \S`)
	for _, file := range documents(t, "testdata/invalid-*.yaml", 30) {
		t.Run(file, func(t *testing.T) {
			harness.Parallel(t)
			out, errs, code := inConfigs(t, file)
			want := hosttest.Read(t, filepath.Join(harness.Root, "configs", strings.TrimSuffix(file, ".yaml")+".want"))
			if code != 1 || out != "" || errs != want || !place.MatchString(errs) {
				t.Errorf("exit %d\n%s%s\nwant exit 1 and\n%s", code, out, errs, want)
			}
		})
	}
}
