//go:build !unix

package rawio

import "errors"

// Supported reports whether this package works on this system.
const Supported = false

// Read returns errors.ErrUnsupported.
func Read(uintptr, []byte) (n int, done bool, err error) { return 0, true, errors.ErrUnsupported }

// Write writes nothing, so the caller falls back to an ordinary write.
func Write(uintptr, []byte) (int, error) { return 0, nil }

// Quiet returns true, so a stale connection is detected only when it is used.
func Quiet(uintptr) bool { return true }
