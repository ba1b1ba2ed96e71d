package l4

import (
	"crypto/tls"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/fairshare"
)

// flow is the part of an open TCP connection or UDP session that the periodic sweep
// inspects. The code that copies data only adds to received and sent. The sweep derives
// all timeouts from those counters.
type flow struct {
	listener *listener // the listener as it was configured when the flow started
	owner    flowOwner
	service  *fairshare.Service // nil without Options.Shares
	opened   time.Time
	record   Connection   // passed to Options.Done; filled in by the owner
	received atomic.Int64 // bytes from the client
	sent     atomic.Int64 // bytes to the client
	sawEmpty atomic.Bool  // an empty datagram was forwarded, which counts as activity

	attached atomic.Pointer[backend.Conn] // nil while connecting, and for a connection that is relayed to another node

	// The remaining fields are guarded by flowTable.mu.
	countedIn  int64 // part of received that the flowTable has already counted
	countedOut int64
	lastActive time.Time // when the sweep last saw progress
	keepAlive  bool      // TCP keep-alive has been enabled
	jitter     float64   // random value in [0, 1) that spreads out the closing of drained flows
}

// flowOwner is the connection or session that a flow belongs to. The sweep calls its
// methods, so they must not block.
type flowOwner interface {
	end(why Reason)       // ends the flow immediately, unless it has already ended
	enableKeepAlive()     // starts detecting a peer that has vanished
	sample(now time.Time) // measures the client's round-trip time if a sample is due
}

// flowTable holds the open flows and the counters of one listener. It survives plan
// changes.
type flowTable struct {
	limit     int
	name      string
	shares    *fairshare.Ledger // may be nil
	tlsConfig *tls.Config       // for TLSTerminate; guarded by Proxy.mu

	mu       sync.Mutex
	open     map[*flow]struct{}
	closed   bool // no more flows may be added
	outcomes map[Outcome]uint64
	reasons  map[Reason]uint64
	received int64
	sent     int64
}

func newFlowTable(limit int) *flowTable {
	return &flowTable{limit: limit, open: map[*flow]struct{}{}, outcomes: map[Outcome]uint64{}, reasons: map[Reason]uint64{}}
}

// add adds a flow, or returns false if the table is full or closed. Every flow that was
// added must be removed later.
func (t *flowTable) add(f *flow) bool {
	if t.shares != nil {
		f.service = t.shares.Arrive(fairshare.ID{Name: t.name, Listener: true}, f.opened)
	}
	overShare := f.service != nil && !f.service.AdmitDescriptors(0, fairshare.Share)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || overShare || len(t.open) >= t.limit {
		t.outcomes[OutcomeRefused]++
		t.reasons[ReasonOverload]++
		return false
	}
	f.lastActive, f.jitter = f.opened, rand.Float64()
	t.open[f] = struct{}{}
	f.countDescriptors(1)
	return true
}

// countDescriptors adds or subtracts the flow's sockets. A UDP session has none for its client.
func (f *flow) countDescriptors(sign int64) {
	if _, tcp := f.owner.(*connection); tcp {
		sign *= 2
	}
	if f.service != nil {
		f.service.AddDescriptors(sign)
	}
}

// remove removes a flow that has ended and counts its outcome.
func (t *flowTable) remove(f *flow, outcome Outcome, reason Reason) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(f)
	delete(t.open, f)
	f.countDescriptors(-1)
	t.outcomes[outcome]++
	if reason != "" {
		t.reasons[reason]++
	}
}

// finishFlow removes a flow that has ended from its table, and reports it unless it was a port check.
func (p *Proxy) finishFlow(f *flow, reason Reason, err error) {
	r := &f.record
	f.listener.remove(f, r.Outcome, reason)
	if r.Outcome == OutcomeCheck {
		return
	}
	r.Listener, r.Protocol, r.Reason, r.Err = f.listener.Name, f.listener.Protocol, reason, err
	r.Duration, r.Received, r.Sent = time.Since(f.opened), f.received.Load(), f.sent.Load()
	p.opts.Done(*r)
}

// count adds the bytes that f has transferred since the last call to the totals, and
// reports whether f was active. The caller holds mu.
func (t *flowTable) count(f *flow) bool {
	in, out := f.received.Load()-f.countedIn, f.sent.Load()-f.countedOut
	f.countedIn += in
	f.countedOut += out
	t.received += in
	t.sent += out
	return in+out > 0 || f.sawEmpty.Load() && f.sawEmpty.Swap(false)
}

// sweep ends the flows that are idle, drained or evicted, and samples the active ones. It
// enables TCP keep-alive only on flows that have been inactive for the duration quiet,
// which saves the system calls for most short connections.
func (t *flowTable) sweep(now time.Time, state locationState, quiet time.Duration) {
	expired, quietFlows, active := t.classify(now, state, quiet)
	for _, f := range active {
		f.owner.sample(now)
	}
	for f, why := range expired {
		f.owner.end(why)
	}
	for _, f := range quietFlows {
		f.owner.enableKeepAlive()
	}
	t.endEvicted(now)
}

// endEvicted reports each flow's traffic to its backend, and ends the flows that must leave it.
func (t *flowTable) endEvicted(now time.Time) {
	t.mu.Lock()
	open := slices.AppendSeq(make([]*flow, 0, len(t.open)), maps.Keys(t.open))
	t.mu.Unlock()
	for _, f := range open {
		if c := f.attached.Load(); c != nil {
			c.NoteTraffic(f.received.Load(), f.sent.Load(), now)
			if why := c.Evicted(now); why != "" {
				f.owner.end(Reason(why))
			}
		}
	}
}

func (t *flowTable) classify(now time.Time, state locationState, quiet time.Duration) (expired map[*flow]Reason, quietFlows, active []*flow) {
	expired = map[*flow]Reason{}
	t.mu.Lock()
	defer t.mu.Unlock()
	for f := range t.open {
		if t.count(f) {
			f.lastActive = now
			active = append(active, f)
		}
		if why := f.expiryReason(now, state); why != "" {
			expired[f] = why
		} else if !f.keepAlive && now.Sub(f.lastActive) >= quiet {
			f.keepAlive = true
			quietFlows = append(quietFlows, f)
		}
	}
	return expired, quietFlows, active
}

// expiryReason returns why the flow must end now, or "" if it may continue.
func (f *flow) expiryReason(now time.Time, state locationState) Reason {
	switch l := f.listener; {
	case l.Idle > 0 && now.Sub(f.lastActive) >= l.Idle:
		return ReasonIdle
	case state.drainExpired(f, now):
		return ReasonDrained
	}
	return ""
}

// retire closes the table if it has no open flows, and reports whether it did.
func (t *flowTable) retire() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = len(t.open) == 0
	return t.closed
}

// shutdown closes the table and ends all its flows. It returns their number.
func (t *flowTable) shutdown() int {
	t.mu.Lock()
	t.closed = true
	open := slices.Collect(maps.Keys(t.open))
	t.mu.Unlock()
	for _, f := range open {
		f.owner.end(ReasonShutdown)
	}
	return len(open)
}

// locationState is the location's State, with the time of the change according to the
// local clock.
type locationState struct {
	State
	changed time.Time     // flows that started before this time are drained
	spread  time.Duration // period over which drained flows are closed
}

// drainExpired reports whether f is being drained and its time is up.
func (s locationState) drainExpired(f *flow, now time.Time) bool {
	if !s.Off || !f.opened.Before(s.changed) {
		return false
	}
	return now.Sub(s.changed) >= f.listener.Drain+time.Duration(f.jitter*float64(s.spread))
}
