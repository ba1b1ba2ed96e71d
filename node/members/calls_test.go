package members

import (
	"context"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/testing/clocktest"
)

// TestAwaitLoss: a suspicion that is refuted ends no call. If it did, a plan
// would be committed without asking a busy node whether it can serve it.
func TestAwaitLoss(t *testing.T) {
	const never = time.Minute
	for _, tt := range []struct {
		states []cluster.MemberState // one for each second; the last stays
		want   time.Duration
	}{
		{[]cluster.MemberState{"alive"}, never},
		{[]cluster.MemberState{""}, never},
		{[]cluster.MemberState{"suspect", "alive", "suspect", "alive", "suspect", "alive"}, never},
		{[]cluster.MemberState{"suspect"}, refuteTime},
		{[]cluster.MemberState{"suspect", "dead"}, time.Second},
		{[]cluster.MemberState{"left"}, 0},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), never)
			defer cancel()
			begin := time.Now()
			awaitLoss(ctx, func() cluster.MemberState {
				return tt.states[min(int(time.Since(begin).Seconds()), len(tt.states)-1)]
			})
			if got := time.Since(begin); got != tt.want {
				t.Errorf("%q: given up after %v, want %v", tt.states, got, tt.want)
			}
		})
	}
}
