package logfile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	f := New(path)
	defer f.Close(t.Context())
	fmt.Fprint(f, "old")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	f.checked = time.Time{}
	fmt.Fprint(f, "new")
	if got, err := os.ReadFile(path); string(got) != "new" {
		t.Errorf("got %q, %v; want a new file", got, err)
	}
}
