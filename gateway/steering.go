package gateway

import (
	"net/netip"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/gateway/stats"
	"meridian/routing/outlier"
)

// Gate applies automatic steering to the requests of one profile. Its methods are called
// concurrently, and must not block.
type Gate interface {
	// Admit returns disposition.Avoided or disposition.Full if a request should be moved, and
	// otherwise 0. If movable is false, it only counts the request against the capacity.
	// A request that may belong to a session is moved only if it would probably fail.
	Admit(now time.Time, client netip.Addr, movable, session bool) disposition.Facts
	// HasRoom reports whether the capacity allows a peer's second attempt, and counts it if so.
	HasRoom(now time.Time) bool
	// Repeats returns nil unless steering may begin to move requests.
	Repeats() *Repeats
	// Applies reports whether the profile has `steering: apply`.
	Applies() bool
	// Limited reports whether it applies steering, and any location has a capacity.
	Limited() bool
	// Arrived counts a request from a client, and Relayed one of those that was relayed for a
	// reason other than steering.
	Arrived()
	Relayed()
	// Meters returns the meters of the profile in this location.
	Meters() *outlier.Meters
}

// maxTimedBody is the largest request body that is assumed not to affect the latency.
const maxTimedBody = 64 << 10

// findGate looks up the request's Gate. Probes are neither measured nor moved.
func (x *exchange) findGate() {
	if x.g.opts.GateOf == nil || x.probe {
		return
	}
	if x.gate = x.g.opts.GateOf(x.arrival.Host); x.gate != nil && !x.arrival.Relayed {
		x.gate.Arrived()
	}
}

// steer begins measuring a request that is about to be served here, and reports whether it was
// relayed instead. No backend has seen the request yet, so any request can be relayed.
// The exception is NTLM and Negotiate, which authenticate a connection.
func (x *exchange) steer() bool {
	x.record.Steering.Client = x.arrival.Client.Addr()
	if x.gate == nil {
		return false
	}
	meters := x.gate.Meters()
	client, timed := x.arrival.Client.Addr(), x.r.ContentLength <= maxTimedBody
	var upload outlier.Upload
	if x.body != nil && x.grpc == nil { // a gRPC stream can wait for the client and the backend at the same time
		upload = &x.body.stall
	}
	route, session := outlier.RouteOf(x.r.URL), x.r.Header["Cookie"] != nil
	if x.isRepeat && !x.gate.HasRoom(x.start) {
		return x.fail(ReasonOverload)
	}
	if fact := x.admit(session); fact != 0 {
		d := x.route.Then(fact)
		moved := &meters.Overflowed
		if d.Reason.Avoids() {
			moved = &meters.Moved
		}
		moved.Begin(&x.measured, client, x.start, timed)
		x.measured.MovedFrom(&meters.Stayed)
		x.measured.Describe(route, upload)
		pinned := x.conn.Pinned() || record.HasConnectionAuth(x.r.Header)
		if !pinned && x.tryRelay(d, record.Failover{}) {
			return true
		}
		x.measured.End(outlier.Ignored, x.start)
		x.gate.Admit(x.start, client, false, session)
		x.diverted = false
	}
	served := &meters.Stayed
	if x.arrival.Relayed {
		served = &meters.Received
	}
	served.Begin(&x.measured, client, x.start, timed)
	x.measured.Describe(route, upload)
	x.record.Steering = record.Steering{
		Apply: x.gate.Applies(), Limited: x.gate.Limited(), Untimed: !timed, Session: session,
		Client: client, Route: route, Location: &x.measured, Upload: upload,
	}
	if x.repeats != nil && x.repeatable() {
		x.record.Steering.Repeater = x
	}
	return false
}

// admit is like Gate.Admit, but also moves the requests of an outage.
func (x *exchange) admit(session bool) disposition.Facts {
	if x.isRepeat {
		return 0
	}
	if x.repeats = x.gate.Repeats(); x.divert(session) {
		return disposition.Avoided
	}
	return x.gate.Admit(x.start, x.arrival.Client.Addr(), !x.arrival.Relayed, session)
}

// endMeasurement counts a finished exchange for steering, and sets r.Confined. A relayed request counts where
// it was served. Successful responses from the cache or a policy are left out.
func (x *exchange) endMeasurement(r *stats.Request, now time.Time) {
	if x.gate == nil {
		return
	}
	if x.outcome == stats.OutcomeRelayed && !x.route.Reason.Steered() {
		x.gate.Relayed()
	}
	result := r.Result
	switch {
	case x.failover != nil || x.record.Attempts > 0, result == outlier.Failed, result == outlier.Cancelled:
	case result == outlier.Rejected: // by a policy, as it would be after a move
		result = outlier.Denied
	default:
		result = outlier.Ignored
	}
	r.Confined = x.measured.End(result, now)
	x.learn(result, now)
}
