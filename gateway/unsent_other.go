//go:build !linux

package gateway

// limitUnsent does nothing on this platform, so the system's limits apply.
func limitUnsent(uintptr) {}
