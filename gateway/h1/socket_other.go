//go:build !unix

package h1

import "syscall"

// socketIsQuiet always returns true on this platform, so a stale connection is detected
// only when it is used.
func socketIsQuiet(uintptr) bool { return true }

// writeNow writes nothing on this platform, so the caller falls back to a normal write.
func writeNow(uintptr, []byte) (int, error) { return 0, nil }

// readNow is never called on this platform, because writeNow writes nothing.
func readNow(uintptr, []byte) (n int, done bool, err error) { return 0, true, syscall.EINVAL }
