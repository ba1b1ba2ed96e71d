package drill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/backoff"
)

// WatcherOptions configures a Watcher.
type WatcherOptions struct {
	Reader Reader
	// Abort ends a drill because one of its abort signals has failed. It is called at most once per
	// drill, and must not wait for the Watcher.
	Abort func(drill string, reading Reading)
	// Read, if not nil, receives the result of every signal check. It must not wait for the
	// Watcher.
	Read       func(drill string, reading Reading)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

func (o WatcherOptions) validate() error {
	if o.Abort == nil {
		return errors.New("the Abort option is required")
	}
	if o.Logger == nil {
		return errors.New("the Logger option is required")
	}
	return nil
}

// Watcher polls the abort signals of running drills. It uses fixed intervals without jitter, to
// bound the time until a failing signal ends a drill. Any number of nodes may watch the same drill.
type Watcher struct {
	opts    WatcherOptions
	metrics *metrics

	mu     sync.Mutex
	closed bool
	drills map[string]*watch
	group  sync.WaitGroup
}

// watch is one watched drill.
type watch struct {
	cancel context.CancelFunc
	once   sync.Once // ensures that Abort is called only once
}

// NewWatcher returns a watcher without drills.
func NewWatcher(o WatcherOptions) (*Watcher, error) {
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("creating drill watcher: %w", err)
	}
	m, err := newMetrics(o.Registerer)
	if err != nil {
		return nil, fmt.Errorf("creating drill watcher: %w", err)
	}
	return &Watcher{opts: o, metrics: m, drills: map[string]*watch{}}, nil
}

// Set replaces the set of watched drills. Drills that remain in the set are not interrupted. After
// Shutdown it does nothing.
func (w *Watcher) Set(running []Spec) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}
	named := map[string]bool{}
	for _, s := range running {
		named[s.ID] = true
		if w.drills[s.ID] == nil {
			w.drills[s.ID] = w.watch(s)
		}
	}
	for id, d := range w.drills {
		if !named[id] {
			d.cancel()
			delete(w.drills, id)
		}
	}
	w.metrics.watched.Set(float64(len(w.drills)))
}

// Shutdown stops all signal checks, and waits until their goroutines exit or ctx ends.
func (w *Watcher) Shutdown(ctx context.Context) error {
	w.Set(nil)
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	idle := make(chan struct{})
	go func() {
		w.group.Wait()
		close(idle)
	}()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for drill signals: %w", ctx.Err())
	}
}

// watch starts one goroutine for each abort signal. The caller must hold w.mu.
func (w *Watcher) watch(s Spec) *watch {
	ctx, cancel := context.WithCancel(context.Background())
	d := &watch{cancel: cancel}
	for _, signal := range s.Signals.Abort {
		w.group.Go(func() { w.poll(ctx, d, s.ID, signal) })
	}
	return d
}

// poll checks signal s of the drill with the given ID periodically until ctx ends. After too many
// consecutive failures, it aborts the drill and returns.
func (w *Watcher) poll(ctx context.Context, d *watch, id string, s Signal) {
	red := 0
	for range backoff.Polls(ctx.Done(), s.Interval()) {
		r := w.opts.Reader.Read(ctx, s)
		if ctx.Err() != nil {
			return
		}
		red = w.record(id, r, red)
		if red >= s.FailureThreshold() {
			d.once.Do(func() { w.abort(id, r) })
			return
		}
	}
}

// record passes the result of a signal check to the metrics and the Read callback. red is the
// number of consecutive failures so far, and record returns its new value.
func (w *Watcher) record(id string, r Reading, red int) int {
	w.metrics.read(r.Green)
	if w.opts.Read != nil {
		w.opts.Read(id, r)
	}
	if r.Green {
		return 0
	}
	return red + 1
}

func (w *Watcher) abort(id string, r Reading) {
	w.metrics.aborts.Inc()
	w.opts.Logger.Warn("abort condition met, ending drill", "drill", id, "signal", r.Signal, "seen", r.Text)
	w.opts.Abort(id, r)
}
