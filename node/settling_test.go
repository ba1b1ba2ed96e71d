package node

import (
	"log/slog"
	"runtime"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/node/support/lifecycle"
)

// TestSettled checks that the caller is notified when the work for the first and for each later
// plan is done.
func TestSettled(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, plain("192.0.2.1"))
	settled := make(chan struct{}, 8)
	w.start(t, func(o *Options) { o.Settled = func() { settled <- struct{}{} } })
	wait := func(what string) {
		t.Helper()
		select {
		case <-settled:
		case <-time.After(patience):
			t.Fatalf("%s: not settled within %v", what, patience)
		}
	}
	wait("start")
	w.write(t, "service.yaml", plain("192.0.2.2"))
	wait("new plan")
	if len(settled) != 0 {
		t.Errorf("settled %d times more than there were plans", len(settled))
	}
}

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
