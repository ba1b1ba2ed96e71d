package drill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/await"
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
	Registerer prometheus.Registerer // optional
}

// Watcher polls the abort signals of running drills. It uses fixed intervals without jitter, to
// bound the time until a failing signal ends a drill. Any number of nodes may watch the same drill.
type Watcher struct {
	opts     WatcherOptions
	watched  prometheus.Gauge
	readings *prometheus.CounterVec
	aborts   prometheus.Counter

	mu     sync.Mutex
	closed bool
	drills map[string]context.CancelFunc
	group  sync.WaitGroup
}

// NewWatcher returns a watcher without drills.
func NewWatcher(o WatcherOptions) (*Watcher, error) {
	if o.Abort == nil || o.Logger == nil {
		return nil, errors.New("creating drill watcher: the Abort and Logger options are required")
	}
	w := &Watcher{
		opts: o, drills: map[string]context.CancelFunc{},
		watched: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meridian_drill_watched", Help: "Number of running drills whose abort signals this node checks.",
		}),
		readings: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_drill_signal_readings_total", Help: "Number of abort signal checks, by result (green or red).",
		}, []string{"colour"}),
		aborts: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_drill_signal_aborts_total", Help: "Number of drills that this node saw aborted by a signal.",
		}),
	}
	for _, c := range []prometheus.Collector{w.watched, w.readings, w.aborts} {
		if o.Registerer == nil {
			break
		}
		if err := o.Registerer.Register(c); err != nil {
			return nil, fmt.Errorf("creating drill watcher: registering drill metrics: %w", err)
		}
	}
	return w, nil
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
	for id, cancel := range w.drills {
		if !named[id] {
			cancel()
			delete(w.drills, id)
		}
	}
	w.watched.Set(float64(len(w.drills)))
}

// Shutdown stops all signal checks, and waits until their goroutines exit or ctx ends.
func (w *Watcher) Shutdown(ctx context.Context) error {
	w.Set(nil)
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	if err := await.Done(ctx, await.Idle(&w.group)); err != nil {
		return fmt.Errorf("waiting for drill signals: %w", err)
	}
	return nil
}

// watch starts one goroutine for each abort signal. The caller must hold w.mu.
func (w *Watcher) watch(s Spec) context.CancelFunc {
	ctx, cancel := context.WithCancel(context.Background())
	var aborted atomic.Bool
	for _, signal := range s.Signals.Abort {
		w.group.Go(func() {
			if r, failed := w.poll(ctx, s.ID, signal); failed && !aborted.Swap(true) {
				w.aborts.Inc()
				w.opts.Logger.Warn("abort condition met, ending drill", "drill", s.ID, "signal", r.Signal, "seen", r.Text)
				w.opts.Abort(s.ID, r)
			}
		})
	}
	return cancel
}

// poll checks signal s of the drill with the given ID periodically, until ctx ends or the signal has
// failed too many times in a row.
func (w *Watcher) poll(ctx context.Context, id string, s Signal) (last Reading, failed bool) {
	red := 0
	for range backoff.Polls(ctx.Done(), s.Interval()) {
		r := w.opts.Reader.Read(ctx, s)
		if ctx.Err() != nil {
			break
		}
		if r.Green {
			red = 0
			w.readings.WithLabelValues("green").Inc()
		} else {
			red++
			w.readings.WithLabelValues("red").Inc()
		}
		if w.opts.Read != nil {
			w.opts.Read(id, r)
		}
		if red >= s.FailureThreshold() {
			return r, true
		}
	}
	return Reading{}, false
}
