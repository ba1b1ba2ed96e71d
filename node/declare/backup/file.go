package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"meridian/admin/api"
)

// Save verifies a backup and writes it to a file with mode 0600. An existing file is replaced
// atomically, but never by an incomplete backup.
func Save(path string, from io.Reader) (b api.Backup, err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	old, _ := os.Stat(path) // if the path is unusable, writing fails too
	if old != nil && !old.Mode().IsRegular() {
		return b, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := renameio.TempFile(filepath.Dir(path), path)
	if err != nil {
		return b, fmt.Errorf("writing %s: %w", path, err)
	}
	defer f.Cleanup()
	if b, err = Verify(io.TeeReader(from, f)); err != nil {
		return b, fmt.Errorf("writing %s: %w", path, err)
	}
	if b.Incomplete && old != nil && old.Size() > 0 {
		return b, fmt.Errorf("%s was not replaced, because the new backup is incomplete: %s. Use another node or a new file name", path, strings.Join(b.Warnings, "; "))
	}
	return b, errors.Join(f.CloseAtomicallyReplace(), syncDir(filepath.Dir(path)))
}
