//go:build !linux

package clientconn

// limitUnsent does nothing on this platform, so the system's limits apply.
func limitUnsent(uintptr) {}
