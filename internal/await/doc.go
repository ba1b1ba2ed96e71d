// Package await waits for channels, goroutines and cancellations, and wakes goroutines that are waiting.
package await
