package store

import (
	"errors"
	"io/fs"
	"syscall"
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

// Broken reports whether the last write has failed for another reason than a lack of space, so that
// neither SaveReserved nor SetOutdated is likely to work. It does not block.
func (s *Store) Broken() bool {
	err := s.Failed()
	return err != nil && !isFull(err)
}

func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
