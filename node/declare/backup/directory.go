package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// markerFile exists while a restore is unfinished. Renaming a finished directory into place
// would not work, because the data directory is often a mount point.
const markerFile = "restore-unfinished"

// CheckFinished returns an error if a restore into a data directory was interrupted.
func CheckFinished(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, markerFile)); err == nil {
		return fmt.Errorf("the restore into %s has not finished; run meridian restore again, or empty that directory", dir)
	}
	return nil
}

// fillDirectory calls fill to write to a locked data directory, and removes the result if
// that fails. The directory must be empty, or hold an interrupted restore.
func fillDirectory(dir string, fill func() error) error {
	if err := adoptOwner(dir, "lock"); err != nil {
		return err
	}
	names, err := contents(dir)
	if err != nil {
		return err
	}
	if len(names) > 0 && CheckFinished(dir) == nil {
		return fmt.Errorf("the data directory %s is not empty (it contains %s); move its contents away first", dir, names[0])
	}
	marker := filepath.Join(dir, markerFile)
	if err := errors.Join(os.WriteFile(marker, nil, 0o600), syncDir(dir), eachFile(dir, remove)); err != nil {
		return err
	}
	if err = fill(); err == nil {
		err = eachFile(dir, adoptOwner)
	}
	if err != nil {
		if left := eachFile(dir, remove); left != nil {
			return errors.Join(err, left)
		}
	}
	return errors.Join(err, os.Remove(marker), syncDir(dir))
}

// contents lists the entries of a data directory that count as state.
func contents(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !slices.Contains([]string{"lock", "lost+found", markerFile}, e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func eachFile(dir string, do func(dir, name string) error) error {
	names, err := contents(dir)
	for _, name := range names {
		err = errors.Join(err, do(dir, name))
	}
	return err
}

func remove(dir, name string) error { return os.Remove(filepath.Join(dir, name)) }

// adoptOwner gives a file to the owner of its directory, so that a node that runs as another
// user can read what root has restored.
func adoptOwner(dir, name string) error {
	var owner syscall.Stat_t
	if err := syscall.Stat(dir, &owner); err != nil || os.Geteuid() != 0 || owner.Uid == 0 {
		return err
	}
	return os.Lchown(filepath.Join(dir, name), int(owner.Uid), int(owner.Gid))
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); !errors.Is(err, syscall.EINVAL) { // not every file system can sync a directory
		return err
	}
	return nil
}
