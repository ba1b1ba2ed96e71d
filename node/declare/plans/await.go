package plans

import (
	"context"
	"time"

	"meridian/internal/backoff"
	"meridian/node/declare/plans/plansync"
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
func (fo *Follower) AwaitNewest(ctx context.Context) {
	if !fo.o.Clustered {
		return
	}
	if primary := fo.role.Primary(); primary != "" && primary != fo.o.Heads.Any.ID() {
		syncing, cancel := context.WithTimeout(ctx, plansync.SyncAllTimeout)
		_ = fo.syncer.SyncFrom(syncing, primary) // if the primary is unreachable, the known head is used
		cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for fo.isApplyingNewest() {
		if !backoff.Sleep(ctx.Done(), awaitInterval) {
			return
		}
	}
	fo.o.Publisher.Flush() // the gateway follows a moment after the plan is published
}

// isApplyingNewest reports whether the newest known plan is neither active nor has failed to apply.
func (fo *Follower) isApplyingNewest() bool {
	h, known := fo.o.Heads.Newest()
	if !known || isApplied(fo.o.Publisher.Load(), h.Version()) {
		return false
	}
	failure := fo.failures.applyErr.Load()
	return failure == nil || failure.version != h.Version()
}
