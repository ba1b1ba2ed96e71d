package replay

import (
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"meridian/node/base/history"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

const (
	// TickInterval is how often Recorder.Tick and Replayer.Expire must be called.
	TickInterval = time.Second

	heartbeatInterval = time.Minute
	// maxTickDelay is how late a tick may be before the process is taken to have been suspended.
	maxTickDelay = 5 * time.Second

	// A state that waits for the disk stays in memory. It adds 1 to the backlog, or planBacklog if
	// it has a new plan or client table. The queue of the Store has room for the whole backlog.
	maxBacklog  = 64
	planBacklog = 16
)

// RecorderOptions are the parameters of NewRecorder.
type RecorderOptions struct {
	Store   *history.Store
	Release string
	Live    func() *snapshot.Live // must not block
}

// Recorder writes the inputs of a name server's answers. Its methods take constant time, and are
// safe for concurrent use.
type Recorder struct {
	opts    RecorderOptions
	backlog atomic.Int64
	encoder encoder

	mu       sync.Mutex
	running  bool
	refusing bool
	status   string         // as last queued
	live     *snapshot.Live // as last queued
	beat     time.Time      // of the last heartbeat
	nextTick time.Time      // zero if none is expected
}

// NewRecorder returns a Recorder, which writes nothing until Start.
func NewRecorder(o RecorderOptions) *Recorder {
	return &Recorder{opts: o, encoder: encoder{store: o.Store, release: o.Release}}
}

// Start records that the name server has begun to respond to queries.
func (r *Recorder) Start(now time.Time) { r.update(now, func() { r.running = true }) }

// Stop records that the name server has stopped.
func (r *Recorder) Stop(now time.Time) {
	r.update(now, func() {
		if r.running {
			r.running = false
			r.enqueue(now, statusStopped, nil, false)
		}
	})
}

// SetRefusing records whether the name server refuses all queries.
// Refusals for a zone that lacks its signing key are not recorded, so a replay shows answers for that zone.
func (r *Recorder) SetRefusing(now time.Time, refusing bool) {
	r.update(now, func() { r.refusing = refusing })
}

// Record records the published state if it has changed, and otherwise a heartbeat if one is due.
func (r *Recorder) Record(now time.Time) { r.update(now, func() {}) }

// Tick is like Record. If the next call is overdue, the delay is recorded as a suspension.
func (r *Recorder) Tick(now time.Time) { r.update(now, func() { r.nextTick = now.Add(TickInterval) }) }

// StopTicking announces that Tick will not be called again.
func (r *Recorder) StopTicking(now time.Time) { r.update(now, func() { r.nextTick = time.Time{} }) }

func (r *Recorder) update(now time.Time, change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if due := r.nextTick; r.running && !due.IsZero() && now.Sub(due) > maxTickDelay && r.status != statusLost {
		r.nextTick = time.Time{}
		r.enqueue(due, statusSuspended, nil, false)
	}
	if change(); !r.running {
		return
	}
	status, l := statusAnswering, r.opts.Live()
	if r.refusing || l == nil {
		status, l = statusRefusing, nil
	}
	// Records have wall-clock times, so a step of that clock needs a heartbeat too.
	beat := now.Round(0).Sub(r.beat).Abs() >= heartbeatInterval
	switch {
	case status == r.status && l == r.live && !beat:
	case r.backlog.Load() < maxBacklog:
		r.enqueue(now, status, l, beat)
	case r.status != statusLost:
		r.enqueue(now, statusLost, nil, false)
	}
}

// enqueue queues a record. l is nil unless the name server is answering.
func (r *Recorder) enqueue(now time.Time, status string, l *snapshot.Live, beat bool) {
	cost := int64(1)
	if l != nil && r.live != nil && (l.Structure != r.live.Structure || l.Learned != r.live.Learned) {
		cost = planBacklog
	}
	if r.status, r.live = status, l; beat {
		r.beat = now
	}
	r.backlog.Add(cost)
	r.opts.Store.Append(history.Routing, now, func(first bool) any {
		defer r.backlog.Add(-cost)
		return r.encoder.encode(now, status, l, first, beat)
	})
}

// encoder turns states into records. It belongs to the writing goroutine of the Store.
type encoder struct {
	store   *history.Store
	release string

	count  int
	server *serverState
	live   *snapshot.Live // the last state in the current segment

	routes  *rtt.Table // the routes that digest identifies
	digest  string
	written *rtt.Table // the last routes in history.Latency
}

// encode returns nil if there is nothing to record.
func (e *encoder) encode(now time.Time, status string, l *snapshot.Live, first, beat bool) any {
	var out record
	if first {
		out.Earlier, e.server, e.live = e.count, nil, nil
	}
	server := &serverState{Status: status}
	if l != nil {
		server.Isolated, server.Latency = l.Isolated, e.recordRoutes(now, l.DNSInputs().Learned)
		for _, t := range l.Texts {
			server.Texts = append(server.Texts, temporaryText{string(t.Name), t.TTL})
		}
		var base *routing.Snapshot
		if l.Recompiled(e.live) || l.Version != e.live.Version {
			out.Plan = planInputsOf(l.DNSInputs(), e.release)
		} else {
			base = e.live.Snapshot
		}
		out.State, e.live = encodeChange(l.Structure, l.Snapshot.ChangeFrom(base)), l
	}
	if !reflect.DeepEqual(server, e.server) {
		out.Server, e.server = server, server
	}
	if !beat && out.Server == nil && out.Plan == nil && out.State == nil {
		return nil
	}
	e.count++
	return out
}

// recordRoutes records learned routes if they are new to the current segment, and returns their digest.
func (e *encoder) recordRoutes(now time.Time, t *rtt.Table) string {
	known := e.live != nil && t.SameRoutes(e.routes)
	if e.routes = t; known {
		return e.digest
	}
	digest := routesDigest(t)
	if e.digest = digest; digest != "" {
		e.store.Append(history.Latency, now, func(first bool) any {
			if first {
				e.written = nil
			}
			diff := t.DiffFrom(e.written)
			e.written = t
			return latencyRecord{digest, packTable(diff.Changed), packTable(diff.Removed)}
		})
	}
	return digest
}
