package segmentlog

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/renameio/v2"
)

func TestUnfinishedReplacementIsRemoved(t *testing.T) {
	dir := t.TempDir()
	f, err := renameio.TempFile(dir, filepath.Join(dir, "segment"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	(&Log{dir: dir}).load()
	if left, err := os.ReadDir(dir); len(left) != 0 || err != nil {
		t.Errorf("got %v, %v; want an empty directory", left, err)
	}
}
