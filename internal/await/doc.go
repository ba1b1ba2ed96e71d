// Package await waits for channels and goroutines, and wakes goroutines that are waiting.
package await
