package plans

import (
	"context"
	"time"
)

const (
	// awaitTimeout limits how long AwaitNewest waits for a plan to become active.
	awaitTimeout = 5 * time.Second
	// awaitInterval is how often AwaitNewest checks the active plan.
	awaitInterval = 10 * time.Millisecond
)

// AwaitNewest waits until this node serves the newest plan that it or the primary knows of, or
// has failed to apply that plan. Nodes apply a plan at different times, and even the primary can be
// the last, because its head is visible while it still saves the plan.
func (pl *Plans) AwaitNewest(ctx context.Context) {
	if !pl.opts.Clustered {
		return
	}
	if primary := pl.Primary(); primary != "" && primary != pl.heads.ID() {
		syncing, cancel := context.WithTimeout(ctx, syncAllTimeout)
		_ = pl.syncFrom(syncing, primary) // if the primary is unreachable, the known head is used
		cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for pl.isApplyingNewest() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(awaitInterval):
		}
	}
	pl.current.Flush() // the gateway follows a moment after the plan is published
}

// isApplyingNewest reports whether the newest known plan is neither active nor has failed to apply.
func (pl *Plans) isApplyingNewest() bool {
	h, known := pl.heads.Newest()
	if !known || pl.isApplied(h.Version()) {
		return false
	}
	failure := pl.applyErr.Load()
	return failure == nil || failure.version != h.Version()
}
