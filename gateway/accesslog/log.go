package accesslog

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"meridian/internal/await"
	"meridian/internal/bufpool"
)

// Log writes the access log in the background, so that requests never wait for
// it. If the output cannot keep up, lines are dropped and counted. A nil *Log
// logs nothing.
type Log struct {
	out          io.Writer
	queue        chan *Line
	lines        bufpool.Pool[Line]
	okSampler    sampler       // for successes
	errorSampler sampler       // for failures; sampled separately, so that heavy traffic does not hide errors
	Dropped      atomic.Uint64 // lines that did not fit into the queue
	started      atomic.Bool
	urgent       chan struct{} // ends the wait for more lines
	closing      chan struct{}
	done         chan struct{}
}

// Limits on buffering.
const (
	MaxQueued = 1024     // lines
	maxBatch  = 64 << 10 // bytes in one write

	// A sampled line waits up to batchDelay for batchLines others, so that a busy gateway makes few
	// system calls. Other lines are written immediately.
	batchDelay = 100 * time.Millisecond
	batchLines = 32
)

// New returns a Log that begins to sample above rate lines per second, or nil if to is nil.
func New(to io.Writer, rate int) *Log {
	if to == nil {
		return nil
	}
	return &Log{
		out: to, queue: make(chan *Line, MaxQueued),
		okSampler: sampler{rate: uint64(rate)}, errorSampler: sampler{rate: uint64(rate)},
		urgent: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan struct{}),
	}
}

// Start starts writing.
func (l *Log) Start() {
	if l != nil && !l.started.Swap(true) {
		go l.run()
	}
}

// Stop flushes the queued lines, waiting at most limit. Nothing may be logged
// afterwards.
func (l *Log) Stop(limit time.Duration) error {
	if l == nil || !l.started.Load() {
		return nil
	}
	close(l.closing)
	select {
	case <-l.done:
		return nil
	case <-time.After(limit):
		return errors.New("closing the access log: timed out waiting for a write to finish")
	}
}

func (l *Log) run() {
	defer close(l.done)
	batch := make([]byte, 0, maxBatch)
	for {
		select {
		case line := <-l.queue:
			if line.sampled && len(l.queue) == 0 {
				select {
				case <-time.After(batchDelay):
				case <-l.urgent:
				case <-l.closing:
				}
			}
			batch = l.gather(batch[:0], line)
			_, _ = l.out.Write(batch)
		case <-l.closing:
			for len(l.queue) > 0 {
				batch = l.gather(batch[:0], <-l.queue)
				_, _ = l.out.Write(batch)
			}
			return
		}
	}
}

// gather appends line and any further queued lines to batch.
func (l *Log) gather(batch []byte, line *Line) []byte {
	for {
		batch = append(batch, line.b...)
		l.lines.Put(line)
		if len(batch) > maxBatch-maxLine {
			return batch
		}
		select {
		case line = <-l.queue:
		default:
			return batch
		}
	}
}

// Add logs an event, unless sampling skips it. fill adds the fields, and must not keep the Line.
func (l *Log) Add(at time.Time, failed bool, fill func(*Line)) {
	if l == nil {
		return
	}
	s := &l.okSampler
	if failed {
		s = &l.errorSampler
	}
	factor := s.pick(at)
	if factor == 0 {
		return
	}
	line := l.lines.Get()
	line.begin(at)
	fill(line)
	if line.sampled = factor > 1; line.sampled {
		line.Number("sampled", int64(factor)) //nolint:gosec // a number of requests in a second
	}
	line.b = append(line.b, '}', '\n')
	select {
	case l.queue <- line:
	default:
		l.Dropped.Add(1)
		l.lines.Put(line)
	}
	if factor == 1 || len(l.queue) >= batchLines {
		await.Signal(l.urgent)
	}
}

// sampler selects about rate events per second. It selects every event until a second
// has seen more than rate, then every second event, then every fourth, and so on. Each
// second starts with a factor estimated from the previous second.
type sampler struct {
	rate    uint64
	second  atomic.Int64
	seen    atomic.Uint64 // events in the current second
	factor  atomic.Uint64 // one in this many events is selected; 0 means 1
	skipped atomic.Uint64 // events skipped since the last selected one
}

// pick returns 0 if the event should be skipped. Otherwise it returns the number of
// events that this one represents: itself and those skipped before it.
func (s *sampler) pick(now time.Time) uint64 {
	second := now.Unix()
	if old := s.second.Load(); old != second && s.second.CompareAndSwap(old, second) {
		seen := s.seen.Swap(0)
		if old != second-1 {
			seen = 0
		}
		s.factor.Store(seen/s.rate + 1)
	}
	n, factor := s.seen.Add(1), max(1, s.factor.Load())
	if n > s.rate*factor {
		s.factor.CompareAndSwap(factor, 2*factor)
	}
	if n%factor != 0 {
		s.skipped.Add(1)
		return 0
	}
	return s.skipped.Swap(0) + 1
}
