package backend

import (
	"cmp"
	"context"
	"time"

	"meridian/gateway/record"
	"meridian/internal/backoff"
)

const (
	// A member that has succeeded within busyTime is expected to show within proofWait whether it still works.
	busyTime      = 2 * time.Second
	proofWait     = 250 * time.Millisecond
	proofInterval = 10 * time.Millisecond
)

// awaitProof returns the bit set of the members that have not succeeded since the first one began to fail.
// Initially that is all of them, so it waits briefly for the next result of a busy member. That includes the
// first one if it has only stalled, because it may be about to respond.
func (f *firstAttempt) awaitProof(ctx context.Context) (unproven uint64) {
	m, start, wait := f.member, time.Now(), proofWait
	if m == nil || m.stats == nil || !m.stats.decision.Load().AllowsRepeats() {
		return 0
	}
	if f.call.Timeout > 0 { // the second attempt needs most of the remaining time
		wait = min(wait, (f.call.Timeout-start.Sub(f.start))/8)
	}
	unfit := m.unfitSiblings(f.target.restrict(record.Of(ctx).Restriction)) &^ m.bit
	since := cmp.Or(m.stats.pairs.FailingSince(), start)
	for {
		var proven uint64
		busy := false
		for _, other := range m.group.members {
			if unfit&other.bit != 0 || !other.stats.pairs.FailingSince().IsZero() {
				continue
			}
			succeeded := other.stats.latest.lastSuccess()
			if succeeded.After(since) {
				proven |= other.bit
			}
			busy = busy || start.Sub(succeeded) < busyTime
		}
		if proven&^m.bit != 0 || !busy || time.Since(start) >= wait || !backoff.Sleep(ctx.Done(), proofInterval) {
			return ^proven
		}
	}
}
