package l4

import (
	"crypto/tls"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// flow is an open connection or UDP session, as the sweep sees it. Whoever
// copies its octets adds them up in received and sent, and does nothing else for
// the limits in time.
type flow struct {
	listener *listener // of the plan at its beginning
	owner    owner
	opened   time.Time
	received atomic.Int64 // octets from the client
	sent     atomic.Int64 // octets to the client
	sawEmpty atomic.Bool  // an empty datagram has passed

	// The rest is protected by the account's mutex.
	countedIn  int64 // part of received that the account has
	countedOut int64
	moved      time.Time // when the sweep last saw progress
	watched    bool      // the owner watches both sides
	share      float64   // in [0, 1): its place among those that are drained
}

// owner is the connection or session of a flow. Its methods are called by the
// sweep and must not block.
type owner interface {
	end(why Reason)       // ends it at once, unless it has ended
	watch()               // from now on, notices if one side vanishes
	sample(now time.Time) // measures the client's round-trip time if a sample is due
}

// account has the open flows of a listener, and counts what they did. It outlives
// changes of the plan.
type account struct {
	limit  int
	secure *tls.Config // of TLSTerminate; protected by the mutex of the Proxy

	mu       sync.Mutex
	open     map[*flow]struct{}
	closed   bool // nothing may enter any more
	outcomes map[Outcome]uint64
	reasons  map[Reason]uint64
	received int64
	sent     int64
}

func newAccount(limit int) *account {
	return &account{limit: limit, open: map[*flow]struct{}{}, outcomes: map[Outcome]uint64{}, reasons: map[Reason]uint64{}}
}

// enter adds a flow, and reports false if there are too many. Whoever enters
// leaves.
func (a *account) enter(f *flow) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed || len(a.open) >= a.limit {
		a.outcomes[OutcomeRefused]++
		a.reasons[ReasonOverload]++
		return false
	}
	f.moved, f.share = f.opened, rand.Float64()
	a.open[f] = struct{}{}
	return true
}

// leave takes out a flow that has ended.
func (a *account) leave(f *flow, outcome Outcome, reason Reason) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.count(f)
	delete(a.open, f)
	a.outcomes[outcome]++
	if reason != "" {
		a.reasons[reason]++
	}
}

// count adds what a flow has moved since the last call, and reports whether that
// is anything. The caller holds mu.
func (a *account) count(f *flow) bool {
	in, out := f.received.Load()-f.countedIn, f.sent.Load()-f.countedOut
	f.countedIn += in
	f.countedOut += out
	a.received += in
	a.sent += out
	return in+out > 0 || f.sawEmpty.Load() && f.sawEmpty.Swap(false)
}

// sweep ends the flows whose time is over. Flows on which nothing has moved for the
// time quiet get watched: most end before.
func (a *account) sweep(now time.Time, off locationState, quiet time.Duration) {
	over, still, active := a.due(now, off, quiet)
	for _, f := range active {
		f.owner.sample(now)
	}
	for f, why := range over {
		f.owner.end(why)
	}
	for _, f := range still {
		f.owner.watch()
	}
}

func (a *account) due(now time.Time, off locationState, quiet time.Duration) (over map[*flow]Reason, still, active []*flow) {
	over = map[*flow]Reason{}
	a.mu.Lock()
	defer a.mu.Unlock()
	for f := range a.open {
		if a.count(f) {
			f.moved = now
			active = append(active, f)
		}
		if why := f.due(now, off); why != "" {
			over[f] = why
		} else if !f.watched && now.Sub(f.moved) >= quiet {
			f.watched = true
			still = append(still, f)
		}
	}
	return over, still, active
}

// due returns why a flow has to end now; "": it may stay.
func (f *flow) due(now time.Time, off locationState) Reason {
	switch l := f.listener; {
	case l.Idle > 0 && now.Sub(f.moved) >= l.Idle:
		return ReasonIdle
	case off.ends(f, now):
		return ReasonDrained
	}
	return ""
}

// retire closes an account without open flows, and reports whether it had none.
func (a *account) retire() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = len(a.open) == 0
	return a.closed
}

// shut ends all flows, lets none enter, and returns how many there were.
func (a *account) shut() int {
	a.mu.Lock()
	a.closed = true
	open := slices.Collect(maps.Keys(a.open))
	a.mu.Unlock()
	for _, f := range open {
		f.owner.end(ReasonShutdown)
	}
	return len(open)
}

// locationState is the state of the location, by the clock of this machine.
type locationState struct {
	State
	changed time.Time     // flows that began before are drained
	spread  time.Duration // over which they are ended
}

// ends reports whether the time of a drained flow is over.
func (s locationState) ends(f *flow, now time.Time) bool {
	if !s.Off || !f.opened.Before(s.changed) {
		return false
	}
	return now.Sub(s.changed) >= f.listener.Drain+time.Duration(f.share*float64(s.spread))
}
