package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/testing/clocktest"
)

func newGroup() *Group { return New(slog.New(slog.DiscardHandler)) }

func TestStopRunsEachHookOnceInReverseOrder(t *testing.T) {
	g, failure := newGroup(), errors.New("busy")
	var ran []string
	for _, name := range []string{"first", "second", "third"} {
		g.OnStop(name, func(context.Context) error {
			if ran = append(ran, name); name == "second" {
				return failure
			}
			return nil
		})
	}
	if err := g.Stop(t.Context()); !errors.Is(err, failure) || err.Error() != "stopping second: busy" {
		t.Errorf("got %v, want the error of the second hook", err)
	}
	if err := g.Stop(t.Context()); err != nil {
		t.Errorf("second Stop: got %v, want nil", err)
	}
	if want := []string{"third", "second", "first"}; !slices.Equal(ran, want) {
		t.Errorf("got %q, want %q", ran, want)
	}
}

func TestStopWaitsForTasksUntilItsDeadline(t *testing.T) {
	for cleanup, want := range map[time.Duration]error{time.Second: nil, time.Hour: context.DeadlineExceeded} {
		clocktest.Bubble(t, func(t *testing.T) {
			g, start := newGroup(), time.Now()
			g.Go(func() {
				<-g.Context().Done()
				time.Sleep(cleanup)
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := g.Stop(ctx); !errors.Is(err, want) || time.Since(start) != min(cleanup, time.Minute) {
				t.Errorf("task that needs %v: got %v after %v, want %v", cleanup, err, time.Since(start), want)
			}
			time.Sleep(cleanup)
		})
	}
}

func TestLoopsRunUntilStop(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g := newGroup()
		var ticks, signaled atomic.Int32
		always := make(chan struct{})
		close(always)
		g.Every("ticks", time.Second, func() { ticks.Add(1) })
		g.OnSignal("signals", always, 4*time.Second, func() { signaled.Add(1) })
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if err := g.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if ticks.Load() != 10 || signaled.Load() != 3 {
			t.Errorf("got %d periodic and %d signaled runs, want 10 and 3", ticks.Load(), signaled.Load())
		}
	})
}
