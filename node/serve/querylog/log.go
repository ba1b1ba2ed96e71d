package querylog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/catalogue"
	"meridian/internal/panics"
)

const (
	flushInterval   = time.Second // also the interval between attempts to use a failed output
	shutdownTimeout = 250 * time.Millisecond
	warningDuration = time.Minute // how long the status reports a loss
	chunkSize       = 64 << 10    // bytes that are collected for one write
)

// Options configures a Log.
type Options struct {
	Config        nodefile.QueryLog
	Node, Version string // identify the server in each dnstap message
	Logger        *slog.Logger
	Registerer    prometheus.Registerer
}

// output is the destination of the log. Its methods may block.
type output interface {
	// open makes the output ready for write, unless it still is.
	open(ctx context.Context) error
	// write writes complete data frames.
	write(frames []byte) error
	// close ends the stream, if there is one.
	close()
}

// Log is a query log.
type Log struct {
	log     *slog.Logger
	queue   *queue
	encoder *encoder
	output  output

	stop, done chan struct{}
	cancel     context.CancelFunc

	// Collectors do not acknowledge entries, so those that are still unread when a connection breaks count as
	// written.
	written, lost atomic.Uint64
	lastLoss      atomic.Int64 // nanoseconds since created, or 0
	created       time.Time
	failure       atomic.Pointer[error] // nil while the output works
}

// New returns a Log. It does no I/O.
func New(o Options) (*Log, error) {
	c := o.Config
	l := &Log{
		log: o.Logger, queue: newQueue(), encoder: newEncoder(o), output: &socket{network: c.Kind, address: c.Target},
		stop: make(chan struct{}), done: make(chan struct{}), created: time.Now(),
	}
	if c.Kind == "file" {
		l.output = &rotatingFile{path: c.Target, maxBytes: c.MaxBytes, maxFiles: c.MaxFiles}
	}
	err := errors.Join(
		o.Registerer.Register(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "meridian_dns_query_log_written_total", Help: "Queries that were written to the query log.",
		}, func() float64 { return float64(l.written.Load()) })),
		o.Registerer.Register(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "meridian_dns_query_log_lost_total", Help: "Sampled queries that could not be written to the query log.",
		}, func() float64 { return float64(l.lost.Load()) })),
	)
	if err != nil {
		return nil, fmt.Errorf("registering query log metrics: %w", err)
	}
	return l, nil
}

// Record queues a copy of an entry, or counts it as lost. It never waits for the output.
func (l *Log) Record(e dnsserver.LogEntry) {
	if !l.queue.add(entry{e, time.Now()}) {
		l.countLost(1)
	}
}

func (l *Log) countLost(n int) {
	if n > 0 {
		l.lastLoss.Store(int64(time.Since(l.created)))
		l.lost.Add(uint64(n))
	}
}

// Start opens the output and writes to it in the background.
func (l *Log) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	l.cancel = cancel
	go l.run(ctx)
}

// Shutdown writes the queued entries and closes the output. It abandons the writer after
// shutdownTimeout, because a write to a stalled disk cannot be interrupted.
func (l *Log) Shutdown(ctx context.Context) error {
	if l.cancel == nil {
		return nil
	}
	defer l.cancel()
	close(l.stop)
	select {
	case <-l.done:
	case <-ctx.Done():
	case <-time.After(shutdownTimeout):
		l.log.Warn("query log not flushed before shutdown")
	}
	return nil
}

func (l *Log) run(ctx context.Context) {
	defer close(l.done)
	defer l.output.close()
	ticker := time.NewTicker(flushInterval)
	defer ticker.Stop()
	for {
		ready := l.queue.ready
		if l.flush(ctx); l.failure.Load() != nil {
			ready = nil // retry only at the next tick
		}
		select {
		case <-ticker.C:
		case <-ready:
		case <-l.stop:
			l.flush(ctx)
			return
		}
	}
}

// flush writes the queued entries, and counts those that it cannot write as lost.
func (l *Log) flush(ctx context.Context) {
	err := l.output.open(ctx)
	entries := l.queue.take()
	defer func() {
		if p := recover(); p != nil {
			panics.Log(l.log, "query log panicked", p)
		}
		l.countLost(len(entries))
	}()
	for err == nil && len(entries) > 0 {
		frames, n := l.encoder.encode(entries)
		if err = l.output.write(frames); err == nil {
			l.written.Add(uint64(n))
			entries = entries[n:]
		}
	}
	switch {
	case err != nil && l.failure.Swap(&err) == nil:
		l.log.Warn("query log failed", "error", err)
	case err == nil && l.failure.Swap(nil) != nil:
		l.log.Info("query log resumed", "lost_total", l.lost.Load())
	}
}

// Problems reports that entries are being lost. It does not wait for the output.
func (l *Log) Problems(now time.Time) []api.Problem {
	cause := "its reader or disk was too slow or unavailable in the last minute"
	if err := l.failure.Load(); err != nil {
		cause = (*err).Error()
	} else if at := time.Duration(l.lastLoss.Load()); at == 0 || now.Sub(l.created)-at > warningDuration {
		return nil
	}
	return []api.Problem{api.NewProblem(catalogue.QueryLogFailing, "dns.queryLog",
		"the query log is losing entries (%d since the node started): %s", l.lost.Load(), cause)}
}
