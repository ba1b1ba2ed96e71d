package store

import (
	"errors"
	"time"
)

// SaveUnsynced replaces a blob that has to survive the process, but not a power loss. It keeps no
// previous generation, and does not affect Failed.
func (s *Store) SaveUnsynced(name string, data []byte) error {
	if err := checkName(name); err != nil {
		return err
	}
	return s.unlessStalled(func() error {
		_ = s.disk.remove(newFile(name)) // if it is still there, create fails
		h, err := s.disk.create(newFile(name))
		if err != nil {
			return err
		}
		_, err = h.Write(encode(name, time.Now(), data))
		if err = errors.Join(err, h.Close()); err != nil {
			return err
		}
		return s.disk.move(newFile(name), currentFile(name))
	})
}
