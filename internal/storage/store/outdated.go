package store

import (
	"errors"
	"io/fs"
)

func outdatedFile(name string) string { return name + ".outdated" }

// SetOutdated records whether a blob lacks a change that could not be saved. The marker is an empty
// file, which most file systems can create even when they are full.
func (s *Store) SetOutdated(name string, outdated bool) error {
	if err := checkName(name); err != nil {
		return err
	}
	return s.unlessStalled(func() error {
		if outdated == s.Outdated(name) {
			return nil
		}
		err := s.simulateFault()
		switch {
		case err != nil:
		case outdated:
			err = writeFile(s.disk.create, outdatedFile(name), nil)
		default:
			err = s.disk.remove(outdatedFile(name))
		}
		return errors.Join(err, s.disk.sync())
	})
}

// Outdated reports whether SetOutdated has marked a blob.
func (s *Store) Outdated(name string) bool {
	_, err := s.disk.read(outdatedFile(name), 0)
	return !errors.Is(err, fs.ErrNotExist)
}
