package store

import (
	"errors"
	"fmt"
	"syscall"
)

var errFileLocked = errors.New("it is locked by another process")

// ReadError is the error of a file that could not be read, and may therefore be intact.
type ReadError struct {
	File string // name in the directory
	Err  error
}

// Error implements error.
func (e *ReadError) Error() string {
	return fmt.Sprintf("state file %s cannot be read: %v", e.File, e.Err)
}

// Unwrap returns the cause.
func (e *ReadError) Unwrap() error { return e.Err }

// fromSystem reports whether a system call has failed, which says nothing about a file's contents.
func fromSystem(err error) bool {
	_, ok := errors.AsType[syscall.Errno](err)
	return ok
}

// Preserve makes all further writes to a name fail if loadErr includes a *ReadError. A caller that
// continues without a file's contents would otherwise replace them with less.
func (s *Store) Preserve(name string, loadErr error) {
	if unread, ok := errors.AsType[*ReadError](loadErr); ok {
		s.preserved.Store(name, unread)
	}
}

// Preserved reports whether Preserve has blocked the writes to a name.
func (s *Store) Preserved(name string) bool {
	_, ok := s.preserved.Load(name)
	return ok
}

func (s *Store) checkWritable(name string) error {
	stored, _ := s.preserved.Load(name)
	if unread, ok := stored.(*ReadError); ok {
		return &SaveError{Name: name, Step: "loading it at start-up", Err: unread}
	}
	return checkName(name)
}
