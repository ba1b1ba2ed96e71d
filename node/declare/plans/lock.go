package plans

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster/intent"
)

// ErrNotServing is returned for a reload before Start or after Shutdown.
var ErrNotServing = errors.New("the node is not running")

// Reasons for ending a trial early.
var (
	errTrialStopped = errors.New("an undo has stopped the trial of the plan")
	errRetry        = errors.New("the trial was interrupted") // the change waits for the load lock again
)

// loadLock allows one load at a time. Urgent loads go first, and no trial runs while one of them waits.
type loadLock struct {
	slot     chan struct{} // semaphore
	handover chan struct{} // passes the slot to an urgent load
	closed   chan struct{} // no load starts once it is closed

	stopped     atomic.Pointer[string]       // the author of the latest trial that ended with errTrialStopped
	interrupted atomic.Pointer[interruption] // the latest trial that ended with errRetry, or nil

	mu       sync.Mutex
	urgent   []error                 // the cause of each urgent load that is waiting
	endTrial context.CancelCauseFunc // of the latest trial
}

// interruption describes a trial that ended without a result.
type interruption struct {
	at     time.Time
	active intent.PlanVersion
}

// acquire takes the load lock. It fails if ctx ends or the node stops first.
func (lk *loadLock) acquire(ctx context.Context) error { return lk.acquireFor(ctx, nil) }

// acquireFor is like acquire. Unless cause is nil, the load is urgent and ends a trial with that cause.
func (lk *loadLock) acquireFor(ctx context.Context, cause error) error {
	if lk.isClosed() {
		return ErrNotServing
	}
	var handover chan struct{}
	if cause != nil {
		handover = lk.handover
		lk.update(func() { lk.urgent = append(lk.urgent, cause) })
		defer lk.update(func() {
			i := slices.Index(lk.urgent, cause)
			lk.urgent = slices.Delete(lk.urgent, i, i+1)
		})
	}
	select {
	case lk.slot <- struct{}{}:
	case <-handover:
	case <-lk.closed:
		return ErrNotServing
	case <-ctx.Done():
		return fmt.Errorf("waiting for another plan change to finish: %w", ctx.Err())
	}
	return nil
}

// update calls change, and then ends the trial if an urgent load is waiting.
func (lk *loadLock) update(change func()) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if change(); len(lk.urgent) > 0 && lk.endTrial != nil {
		lk.endTrial(lk.urgent[0])
	}
}

func (lk *loadLock) release() {
	select {
	case lk.handover <- struct{}{}:
	default:
		<-lk.slot
	}
}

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
