package hosttest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// releaseScript builds the commit $1 in the directory $2, and moves the result to $3.
const releaseScript = `
git archive -o "$2/source.tar" "$1"
cd "$2"
tar xf source.tar
CGO_ENABLED=0 go build -trimpath -buildvcs=false -gcflags=all=-dwarf=false \
	-ldflags "-s -w -X main.version=$1" -o "$3.$$" ./cmd/meridian
mv "$3.$$" "$3"`

// Release returns the path of the meridian binary of an earlier commit. It builds the binary
// from the git history at root, and keeps it in the user's cache directory.
func Release(t *testing.T, root, commit string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = t.TempDir()
	}
	binary := filepath.Join(cache, "meridian-releases", commit, "meridian")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	Need(t, "git", "tar")
	if _, err := Attempt(t, "git", "-C", root, "cat-file", "-e", commit); err != nil {
		Missing(t, "commit "+commit+" (run git fetch --unshallow)")
	}
	build := exec.CommandContext(t.Context(), "sh", "-ec", releaseScript, "sh", commit, t.TempDir(), binary)
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", commit, err, out)
	}
	return binary
}
