package backend

import (
	"cmp"
	"sync/atomic"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
	"meridian/routing/outlier"
)

// measurement tracks one attempt at a member that is compared with others.
type measurement struct {
	out                   outboundRequest // shares the allocation
	member                *member
	restricted            restricted
	served                outlier.Request
	moved                 *outlier.Request // nil unless the attempt avoids an outlier
	diverted              *outlier.Outage  // of that outlier, unless the request can be repeated
	timed, slow, confined bool
	blameless             atomic.Bool // the attempt has ended, and the member did nothing wrong
}

// beginAttempt sets x.measurement and allocates the outgoing request. m may be nil.
func (x *callState) beginAttempt(m *member, now time.Time) *outboundRequest {
	var steering record.Steering
	if x.record != nil {
		steering = x.record.Steering
	}
	if x.measurement = nil; m == nil || m.stats == nil {
		steering.Delegate(nil)
		return new(outboundRequest)
	}
	a := &measurement{member: m, restricted: x.selector.restricted, timed: !steering.Untimed}
	if x.measurement = a; x.race != nil {
		x.race.first.measured = &a.served
	}
	raise(&m.group.comparison.used)
	m.stats.latest.begin(now)
	served := &m.stats.meters.Stayed
	if x.divertedFrom != nil {
		served = &m.stats.meters.Received
		a.moved = new(outlier.Request)
		x.divertedFrom.stats.meters.Moved.Begin(a.moved, steering.Client, now, a.timed)
		a.moved.MovedFrom(&x.divertedFrom.stats.meters.Stayed)
		a.moved.Describe(steering.Route, steering.Upload)
		if x.steered() && !x.mayRepeat() {
			a.diverted = x.divertedFrom.outage()
		}
	}
	served.Begin(&a.served, steering.Client, now, a.timed)
	a.served.Describe(steering.Route, steering.Upload)
	if x.steered() {
		raise(&m.group.comparison.steered)
		steering.Delegate(a)
	}
	return &a.out
}

// resultOf classifies an attempt. clientLeft means that the client stopped waiting for a response.
// For outlier detection, an attempt fails if it times out, cannot connect, or gets a 5xx status other than
// 501 or the gRPC equivalent of such a status.
func resultOf(o breaker.Outcome, clientLeft bool) outlier.Result {
	switch {
	case o.Ignored && clientLeft:
		return outlier.Cancelled
	case o.Ignored:
		return outlier.Ignored
	case o.Status == 0:
		return outlier.Failed
	}
	return outlier.ResultOf(o.Status)
}

// clientLeft reports whether the request was cancelled or expired while it waited for the backend.
func (x *callState) clientLeft() bool {
	ctx := x.original.Context()
	return (ctx.Err() != nil || x.race.isLost() || x.grpc && deadlineReached(ctx, x.start)) && !x.reader.waitingForClient()
}

// responded records that the wait for the response headers is over. a may be nil.
func (a *measurement) responded(now time.Time) {
	if a == nil {
		return
	}
	limit := time.Duration(a.member.stats.slowAfter.Load())
	a.served.Responded(now)
	if a.moved != nil {
		a.moved.Responded(now)
	}
	a.slow = a.timed && limit > 0 && a.served.Latency() > limit
	a.member.stats.latest.waitingSince.Store(0)
}

// end counts the attempt. a may be nil.
func (a *measurement) end(result outlier.Result, now time.Time) {
	if a == nil {
		return
	}
	a.confined = a.served.End(result, now) != outlier.NotConfined
	if a.moved != nil {
		a.moved.End(result, now)
	}
	if a.diverted != nil {
		a.diverted.Diverted(result)
	}
	switch {
	case result == outlier.Ignored, result == outlier.Rejected, a.confined:
		a.blameless.Store(true)
	case result == outlier.Failed, a.slow:
		a.member.stats.latest.fail()
	case result == outlier.Succeeded, result == outlier.Redirected:
		a.blameless.Store(true)
		a.member.stats.latest.succeed(now)
	}
}

// Handles implements outlier.Delegate. A pool handles a member's failure if another member works
// and could take the request, unless the pool has had its chance and has not avoided the member.
func (a *measurement) Handles(now time.Time) bool {
	m := a.member
	o := m.stats.decision.Load()
	if a.blameless.Load() || m.stats.badSteps.Load() >= graceSteps || o.Phase == outlier.Undone || o.Strained {
		return false
	}
	unfit := m.unfitSiblings(a.restricted)
	for _, other := range m.group.members {
		maxWait := cmp.Or(time.Duration(other.stats.slowAfter.Load()), time.Second) / 2
		if unfit&other.bit == 0 && other.circuit.disabledFor(now) == 0 && other.stats.latest.working(now, maxWait) {
			return true
		}
	}
	return false
}

const (
	// failurePenalty is the number of successes that make up for one failure.
	failurePenalty = 20
	// siblingMemory is how long a request says something about the present.
	siblingMemory = 10 * time.Second
)

// latestAttempts tells whether a member works at this moment. The samples of a Meter are up to a
// second old, which would delay the avoidance of a location whose members all fail. Concurrent
// updates may be lost, which does not matter for an estimate.
type latestAttempts struct {
	epoch        time.Time // the other times are durations since this one, or 0 if they are not set
	penalty      atomic.Int32
	succeeded    atomic.Int64
	waitingSince atomic.Int64 // start of the first attempt since the last response
}

func (l *latestAttempts) begin(now time.Time) {
	l.waitingSince.CompareAndSwap(0, int64(now.Sub(l.epoch)))
}

func (l *latestAttempts) fail() {
	l.penalty.Store(min(l.penalty.Load()+failurePenalty, 3*failurePenalty))
}

func (l *latestAttempts) succeed(now time.Time) {
	l.succeeded.Store(int64(now.Sub(l.epoch)))
	if n := l.penalty.Load(); n > 0 {
		l.penalty.CompareAndSwap(n, n-1)
	}
}

func (l *latestAttempts) working(now time.Time, maxWait time.Duration) bool {
	age, succeeded, waiting := now.Sub(l.epoch), time.Duration(l.succeeded.Load()), time.Duration(l.waitingSince.Load())
	return l.penalty.Load() <= failurePenalty && succeeded != 0 && age-succeeded < siblingMemory &&
		(waiting == 0 || age-waiting < maxWait)
}
