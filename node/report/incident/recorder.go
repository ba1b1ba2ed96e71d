package incident

import (
	"context"
	"sync"
	"time"

	"meridian/internal/await"
	"meridian/node/base/history"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// sampleInterval is also how precisely the time of a node's death is known, on which the
	// estimate of the lost requests depends.
	sampleInterval = time.Second
	// maxDelay is the time between two samples from which the node is taken to have been suspended.
	maxDelay = 6 * time.Second
	// backlogTime is how long a node needs for the requests that the kernel queued during a suspension.
	backlogTime = 4 * time.Second
)

// schedule says how often a stream gets the tables.
type schedule struct {
	stream   history.Stream
	shortest [tableCount]time.Duration
	perCount time.Duration // a table's interval grows with its number of counts
	longest  time.Duration
	idle     time.Duration // the interval of an empty table
}

func detailed() schedule {
	const s = time.Second
	return schedule{history.Traffic, [...]time.Duration{s, 5 * s, 2 * s, s}, s / 5, 5 * time.Minute, time.Minute}
}

func summarized() schedule {
	const step = 5 * time.Minute
	return schedule{history.TrafficSummary, [...]time.Duration{step, step, step, step}, 5 * time.Second, 3 * time.Hour, step}
}

// RecorderOptions are the parameters of NewRecorder.
type RecorderOptions struct {
	Location   routing.LocationName
	HasGateway bool
	Gateway    Gateway
	Live       func() *snapshot.Live
	Store      *history.Store
	Send       func(context.Context) // sends the new records to the other nodes
}

// Recorder writes the traffic of this node to the history.
// A node that crashes loses the counts of the intervals that it has not written yet.
type Recorder struct {
	opts            RecorderOptions
	header          record
	counters        counts    // at the latest sample
	sampled         time.Time // with a monotonic clock reading
	resumed         time.Time // the end of the latest suspension
	detail, summary buffer
	cancel          context.CancelFunc
	running         sync.WaitGroup
}

// buffer holds the counts that have not been written to a stream yet.
type buffer struct {
	schedule
	counts             counts
	written, idleUntil [tableCount]time.Time
	wasBusy            bool // the latest total had counts
}

// NewRecorder returns a Recorder.
func NewRecorder(o RecorderOptions) *Recorder {
	return &Recorder{
		opts: o, cancel: func() {}, header: record{Location: o.Location, Gateway: o.HasGateway},
		detail: buffer{schedule: detailed()}, summary: buffer{schedule: summarized()},
	}
}

// Start records in the background.
func (r *Recorder) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	r.running.Go(func() {
		for ticks := time.Tick(sampleInterval); ctx.Err() == nil; {
			_ = await.Done(ctx, ticks)
			if r.sample(time.Now()) && ctx.Err() == nil {
				r.opts.Send(ctx)
			}
		}
		r.write(r.sampled, true)
	})
}

// Stop writes the remaining counts.
func (r *Recorder) Stop(context.Context) error {
	r.cancel()
	r.running.Wait()
	return nil
}

// sample reads the counters, and reports whether a record was due.
func (r *Recorder) sample(now time.Time) bool {
	l := r.opts.Live()
	if l == nil || l.View == nil {
		return false
	}
	elapsed := now.Sub(r.sampled)
	clockChanged := (now.Round(0).Sub(r.sampled) - elapsed).Abs() > sampleInterval/2
	if elapsed > maxDelay || clockChanged {
		r.begin(now.Add(-sampleInterval), elapsed > maxDelay)
	}
	return r.add(now, r.readCounters(l))
}

// begin ends the current intervals at the latest sample, and starts new ones.
func (r *Recorder) begin(at time.Time, resumed bool) {
	r.write(r.sampled, true)
	at = at.Truncate(time.Millisecond)
	if resumed && !r.sampled.IsZero() {
		r.resumed = at
	}
	first := r.header
	first.Resumed = resumed
	for _, b := range []*buffer{&r.detail, &r.summary} {
		for table := range tableCount {
			b.written[table], b.idleUntil[table] = at, at
		}
		b.wasBusy = true
		r.opts.Store.Append(b.stream, at, func(bool) any { return first })
	}
}

func (r *Recorder) add(now time.Time, increase counts) bool {
	r.sampled = now
	if now.Sub(r.resumed).Abs() <= backlogTime {
		increase.dropAbandoned() // they are part of the estimate for the suspension
	}
	for _, b := range []*buffer{&r.detail, &r.summary} {
		for table, values := range increase {
			for k, n := range values {
				b.counts.add(table, k.row, k.column, n)
			}
			if b.counts[table] == nil {
				b.idleUntil[table] = now.Truncate(time.Millisecond)
			}
		}
	}
	return r.write(now, false)
}

// write appends the tables that are due, or all. The summary is never ahead of the detailed stream.
func (r *Recorder) write(now time.Time, all bool) (wrote bool) {
	now = now.Truncate(time.Millisecond)
	for _, b := range []*buffer{&r.summary, &r.detail} {
		if out := b.take(r.header, now, all || wrote); out != r.header {
			r.opts.Store.Append(b.stream, now, func(bool) any { return out })
			wrote = true
		}
	}
	return wrote
}

// take moves tables into a record.
func (b *buffer) take(out record, now time.Time, all bool) record {
	for table, field := range out.tables() {
		if !now.After(b.written[table]) || !all && !b.due(table, now, out.Total != nil) {
			continue
		}
		*field = newTable(b.counts[table], b.idleUntil[table].Sub(b.written[table]), now.Sub(b.idleUntil[table]))
		if table == totalTable {
			b.wasBusy = b.counts[table] != nil
		}
		b.counts[table], b.written[table], b.idleUntil[table] = nil, now, now
	}
	return out
}

func (b *buffer) due(table int, now time.Time, hasTotal bool) bool {
	age, size := now.Sub(b.written[table])+sampleInterval/2, len(b.counts[table])
	switch {
	case table == totalTable && (size > 0 || b.wasBusy), table == latencyTable && size > 0:
		return age >= b.shortest[table]
	case size > 0:
		return age >= min(max(b.shortest[table], time.Duration(size)*b.perCount), b.longest)
	}
	return age >= b.idle && (table == totalTable || hasTotal)
}
