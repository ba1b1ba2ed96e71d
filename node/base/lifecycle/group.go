package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"meridian/internal/await"
	"meridian/internal/backoff"
)

// Group owns the background tasks and the stop hooks of one node. Apart from its start hooks,
// it is safe for concurrent use.
type Group struct {
	log       *slog.Logger
	started   time.Time
	ctx       context.Context //nolint:containedctx // it represents the lifetime of the node, not a request
	cancel    context.CancelFunc
	tasks     sync.WaitGroup
	heartbeat heartbeat

	starts    [Ready + 1][]func() error
	nextPhase Phase

	mu    sync.Mutex
	hooks []stopHook // in order of registration
}

type stopHook struct {
	name string
	stop func(context.Context) error
}

// New returns a running Group.
func New(log *slog.Logger) *Group {
	g := &Group{log: log, started: time.Now()}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.heartbeat.since, g.heartbeat.last = g.started, g.started
	g.OnStop("tasks", g.waitForTasks)
	return g
}

// Started returns the time at which the Group was created.
func (g *Group) Started() time.Time { return g.started }

// Context returns a context that is canceled when the node begins to stop.
func (g *Group) Context() context.Context { return g.ctx }

// Cancel cancels Context without running the stop hooks.
func (g *Group) Cancel() { g.cancel() }

// OnStop registers a stop hook. The name appears in logs and errors.
func (g *Group) OnStop(name string, stop func(context.Context) error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hooks = append(g.hooks, stopHook{name, stop})
}

// Stop cancels Context, runs the stop hooks in reverse order of registration, and
// then waits for the tasks started by Go. Each hook runs once, even if an earlier
// one fails. Stop returns all errors joined.
func (g *Group) Stop(ctx context.Context) error {
	g.cancel()
	g.mu.Lock()
	hooks := g.hooks
	g.hooks = nil
	g.mu.Unlock()
	var errs []error
	for _, h := range slices.Backward(hooks) {
		g.log.Debug("stopping", "step", h.name)
		if err := h.stop(ctx); err != nil {
			errs = append(errs, fmt.Errorf("stopping %s: %w", h.name, err))
		}
	}
	return errors.Join(errs...)
}

// Go runs task in a new goroutine. Stop waits for it to return.
func (g *Group) Go(task func()) { g.tasks.Go(task) }

// waitForTasks is the last hook to run, so no component can still start a task.
func (g *Group) waitForTasks(ctx context.Context) error {
	return await.Done(ctx, await.Idle(&g.tasks))
}

// Every runs task periodically until the node stops.
func (g *Group) Every(name string, period time.Duration, task func()) {
	g.loop(name, func(quit <-chan struct{}) {
		for range backoff.Ticks(quit, period) {
			task()
		}
	})
}

// Signal wakes the receiver of ch without blocking. It does nothing if a signal is already pending.
func Signal(ch chan<- struct{}) { await.Signal(ch) }

// OnSignal runs task after each receive from signal until the node stops. It
// pauses for minInterval between two runs.
func (g *Group) OnSignal(name string, signal <-chan struct{}, minInterval time.Duration, task func()) {
	g.loop(name, func(quit <-chan struct{}) {
		for {
			select {
			case <-signal:
				task()
			case <-quit:
				return
			}
			if !backoff.Sleep(quit, minInterval) {
				return
			}
		}
	})
}

// loop starts run in a goroutine and registers a stop hook that closes quit and
// waits for run to return.
func (g *Group) loop(name string, run func(quit <-chan struct{})) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		run(quit)
	}()
	g.OnStop(name, func(context.Context) error {
		close(quit)
		<-done
		return nil
	})
}

// HalfDeadline returns a context that expires after half of the time that ctx has
// left. A stop hook uses it to leave time for the hooks that run after it.
func HalfDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// Cooldown returns how long to wait before repeating work that can be deferred and has
// just taken d. The work then uses about a tenth of the time, and happens less often on
// an overloaded machine.
func Cooldown(d time.Duration) time.Duration { return min(9*d, 30*time.Second) }
