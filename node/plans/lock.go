package plans

import (
	"context"
	"errors"
	"fmt"
)

// ErrNotServing is returned for a reload before Start or after Shutdown.
var ErrNotServing = errors.New("the node is not running")

// loadLock allows one load at a time.
type loadLock struct {
	slot   chan struct{} // semaphore
	closed chan struct{} // no load starts once it is closed
}

// acquire takes the load lock. It fails if ctx ends or the node stops first.
func (lk *loadLock) acquire(ctx context.Context) error {
	if lk.isClosed() {
		return ErrNotServing
	}
	select {
	case lk.slot <- struct{}{}:
		return nil
	case <-lk.closed:
		return ErrNotServing
	case <-ctx.Done():
		return fmt.Errorf("waiting for another plan change to finish: %w", ctx.Err())
	}
}

func (lk *loadLock) release() { <-lk.slot }

// closeAndAcquire rejects further loads, and acquires the lock unless ctx ends first.
func (lk *loadLock) closeAndAcquire(ctx context.Context) error {
	close(lk.closed)
	select {
	case lk.slot <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (lk *loadLock) isClosed() bool {
	select {
	case <-lk.closed:
		return true
	default:
		return false
	}
}
