package store

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"time"
)

// SaveReserved is like Save, but also works on a full disk, where it overwrites the previous generation
// instead of creating a file. So that data can grow to reserve bytes meanwhile, it pads both generations
// with white space, which Load returns too. Copy-on-write file systems cannot reserve space in this way.
// Failed still reports the full disk. If reserve is 0, it is the same as Save.
func (s *Store) SaveReserved(name string, data []byte, reserve int) error {
	if reserve == 0 {
		return s.Save(name, data)
	}
	if err := s.checkSave(name, data); err != nil {
		return err
	}
	padded := func(size int, filler byte) (file, content []byte) {
		size = min(size, reserve, MaxSize)
		file = encode(name, time.Now(), slices.Concat(data, bytes.Repeat([]byte{filler}, max(size-len(data), 0))))
		return file, file[headerSize:]
	}
	return s.unlessStalled(func() error {
		fillers := " "
		if len(data) < reserve && s.sizeOf(name, previousFile(name)) < reserve {
			fillers = "\n " // only different data replaces the previous generation
		}
		for _, filler := range []byte(fillers) {
			file, content := padded(reserve, filler)
			err := s.save(name, file, content)
			if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
				file, content = padded(s.sizeOf(name, previousFile(name)), filler)
				if s.saveInPlace(name, file, content) == nil {
					return nil
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// saveInPlace skips data that is already saved, because write would then leave no previous generation.
func (s *Store) saveInPlace(name string, file, data []byte) error {
	if g, err := s.read(name, currentFile(name)); err == nil && bytes.Equal(g.Data, data) {
		return s.disk.sync()
	}
	err := s.write(name, file, data, s.reusePrevious)
	if err != nil {
		_ = s.disk.move(newFile(name), previousFile(name)) // its space is needed for the next attempt
	}
	return err
}

// sizeOf returns the length of the data in a file, or 0 if the file cannot be used.
func (s *Store) sizeOf(name, file string) int {
	g, _ := s.read(name, file)
	return len(g.Data)
}

// reusePrevious renames the previous generation to NAME.new and overwrites it. The rename must be
// durable first, because that file may still be the current one on disk.
func (s *Store) reusePrevious(name string, file []byte) error {
	if err := s.disk.move(previousFile(name), newFile(name)); err != nil {
		return err
	}
	if err := s.disk.sync(); err != nil {
		return err
	}
	reopen := func(path string) (handle, error) { return s.disk.reopen(path, int64(len(file))) }
	return writeFile(reopen, newFile(name), file)
}
