package node

import (
	"log/slog"
	"runtime"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
)

// TestAfterLast: a thousand calls of the trigger do not leave a goroutine each, and
// the delay counts from the last one.
func TestAfterLast(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		done := make(chan time.Time, 1001)
		g := lifecycle.New(slog.New(slog.DiscardHandler))
		defer g.Cancel()
		trigger := debounce(g, func() { done <- time.Now() })
		before := runtime.NumGoroutine()
		for range 1000 {
			trigger(time.Minute)
		}
		if more := runtime.NumGoroutine() - before; more > 100 {
			t.Errorf("got %d more goroutines, want about one", more)
		}
		time.Sleep(30 * time.Second)
		last := time.Now()
		trigger(time.Minute)
		time.Sleep(time.Hour)
		if len(done) != 1 {
			t.Fatalf("done %d times, want once", len(done))
		}
		if got := (<-done).Sub(last); got != time.Minute {
			t.Errorf("done %v after the last call, want a minute", got)
		}
	})
}
