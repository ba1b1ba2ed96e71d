package await

import (
	"context"
	"sync"
)

// Done waits until it can receive from ch. If ctx ends first, it returns the error of ctx.
func Done[T any](ctx context.Context, ch <-chan T) error {
	select {
	case <-ch:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Idle returns a channel that is closed when the goroutines of group have finished.
func Idle(group *sync.WaitGroup) <-chan struct{} {
	idle := make(chan struct{})
	go func() {
		group.Wait()
		close(idle)
	}()
	return idle
}

// Closed reports without blocking whether ch is closed. Nothing may be sent on ch.
func Closed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// Signal wakes the receiver of ch without blocking. It does nothing if a signal is already pending.
// ch must have capacity 1.
func Signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
