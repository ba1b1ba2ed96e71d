package base

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/configs"
	"meridian/internal/storage/store"
	"meridian/node/journal"
)

// Base is what all parts of one node share.
type Base struct {
	Config   *configs.Node
	System   System
	Version  string // of the program
	Log      *slog.Logger
	Registry *prometheus.Registry
	Started  time.Time
	Journal  *journal.Journal
	Disk     *store.Store
	HadPlan  bool // this node has had a plan before: it starts even if parts are missing
	Problems Problems

	Running func() context.Context // done when the node begins to stop

	end   context.CancelFunc // of Running
	tasks sync.WaitGroup     // of Spawn

	pulse pulse

	mu    sync.Mutex
	steps []step // last started last
}

type step struct {
	name string
	undo func(context.Context) error
}

// New opens the data directory. After an error there is nothing to stop.
func New(c *configs.Node, system System, version string, log *slog.Logger, r *prometheus.Registry) (*Base, error) {
	b := &Base{Config: c, System: system, Version: version, Log: log, Registry: r, Started: time.Now()}
	var err error
	if b.Journal, err = journal.New(b.Started, log); err != nil {
		return nil, fmt.Errorf("making the event log: %w", err)
	}
	if b.Disk, err = store.Open(c.DataDir); err != nil {
		return nil, fmt.Errorf("opening the data directory: %w", err)
	}
	running, end := context.WithCancel(context.Background())
	b.pulse.since, b.pulse.last = b.Started, b.Started
	b.Running, b.end = func() context.Context { return running }, end
	b.HadPlan = b.served()
	b.OnStop("store", func(context.Context) error { return b.Disk.Close() })
	b.OnStop("tasks", b.waitTasks)
	return b, nil
}

// Clustered reports whether this node has others.
func (b *Base) Clustered() bool { return b.Config.Cluster != nil }

// Component returns the log of a part.
func (b *Base) Component(name string) *slog.Logger { return b.Log.With("component", name) }

// End begins the stop of the node: it cancels Running.
func (b *Base) End() { b.end() }

// OnStop registers what stops a part.
func (b *Base) OnStop(name string, undo func(context.Context) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.steps = append(b.steps, step{name, undo})
}

// Stop stops all parts, last registered first, each once, and joins the errors.
func (b *Base) Stop(ctx context.Context) error {
	b.mu.Lock()
	steps := b.steps
	b.steps = nil
	b.mu.Unlock()
	var errs []error
	for _, s := range slices.Backward(steps) {
		b.Log.Debug("stopping", "step", s.name)
		if err := s.undo(ctx); err != nil {
			errs = append(errs, fmt.Errorf("stopping %s: %w", s.name, err))
		}
	}
	return errors.Join(errs...)
}

// Spawn runs a task beside everything else; Stop waits for it.
func (b *Base) Spawn(task func()) { b.tasks.Go(task) }

// waitTasks waits for the tasks. By now nothing starts new ones.
func (b *Base) waitTasks(ctx context.Context) error {
	idle := make(chan struct{})
	go func() {
		b.tasks.Wait()
		close(idle)
	}()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Every runs a task periodically until the node stops.
func (b *Base) Every(name string, period time.Duration, task func()) {
	b.beside(name, func(quit <-chan struct{}) {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				task()
			case <-quit:
				return
			}
		}
	})
}

// Whenever runs a task after each signal on news, at most once in a period,
// until the node stops.
func (b *Base) Whenever(name string, news <-chan struct{}, period time.Duration, task func()) {
	b.beside(name, func(quit <-chan struct{}) {
		for {
			select {
			case <-news:
				task()
			case <-quit:
				return
			}
			select {
			case <-time.After(period):
			case <-quit:
				return
			}
		}
	})
}

// beside runs a function in the background until the node stops: it must return
// when quit is closed.
func (b *Base) beside(name string, run func(quit <-chan struct{})) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		run(quit)
	}()
	b.OnStop(name, func(context.Context) error {
		close(quit)
		<-done
		return nil
	})
}

// Half returns a context that ends after half of the time ctx has left, which
// leaves the other half to the steps that follow.
func Half(ctx context.Context) (context.Context, context.CancelFunc) {
	end, limited := ctx.Deadline()
	if !limited {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(end)/2)
}
