package gateway

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/peerlink"
	"meridian/gateway/record"
	"meridian/gateway/repeat"
	"meridian/gateway/stats"
	"meridian/routing"
	"meridian/routing/outlier"
)

// Repeats is the state of one profile's second attempts.
type Repeats struct {
	Budget repeat.Budget
	Stalls repeat.Stalls
	State  atomic.Pointer[outlier.State] // steering's decision about this location; never nil
}

// paramRepeat is the parameter of the relay header that marks a second attempt.
const paramRepeat = "&repeat=1"

// repetition is the part of an exchange that concerns second attempts.
type repetition struct {
	repeats    *Repeats // nil if steering may not move the request
	repeatedAt *Peer    // holds a relay slot until EndRepeat
	isRepeat   bool     // a peer has sent the request as a second attempt
	diverted   bool     // a write that outlier.Outage has sent elsewhere
	leaves     bool     // the location fails, so the second attempt may go to another
	rescued    bool
}

// repeatable reports whether the request may be sent twice.
func (x *exchange) repeatable() bool {
	reads := x.r.Method == http.MethodGet || x.r.Method == http.MethodHead
	return reads && x.body == nil && x.headerValues[slotUpgrade] == ""
}

func (x *exchange) outage() *outlier.Outage { return &x.gate.Meters().Stayed.Outage }

// divert reports whether the request goes where second attempts succeed.
func (x *exchange) divert(session bool) bool {
	diverts := x.repeats != nil && !x.arrival.Relayed &&
		x.outage().Diverts(x.repeats.State.Load(), x.repeatable(), session, x.start)
	x.diverted = diverts && !x.repeatable()
	return diverts
}

// StallAfter implements record.Repeater.
func (x *exchange) StallAfter() time.Duration { return x.gate.Meters().Stayed.StallAfter(x.start) }

// BeginRepeat implements record.Repeater.
func (x *exchange) BeginRepeat(stalled, needed bool) bool {
	r, s, now := x.repeats, &x.record.Steering, x.now()
	if record.HasConnectionAuth(x.r.Header) || stalled && !r.Stalls.IsUnusual(x.r, s.Route, now) {
		return false
	}
	x.leaves = x.measured.Fail(stalled, now) &&
		(x.outage().Failing(s.Session, now) || r.State.Load().AllowsRepeats(s.Session))
	return (needed || x.leaves) && r.Budget.Begin()
}

// RepeatElsewhere implements record.Repeater.
func (x *exchange) RepeatElsewhere(ctx context.Context, f record.Failover) (_ *http.Response, sent bool) {
	d := x.route.Then(disposition.Failed)
	if d.Action != disposition.PreferRelay || x.route.Activity != nil || !x.leaves || x.repeats.State.Load().Strained {
		return nil, false
	}
	peers := x.alternatives(d.Reason, f.CanServe)
	if len(peers) == 0 || !x.takeRelaySlot() {
		return nil, false
	}
	out := x.r.Clone(ctx)
	out.URL.Scheme, out.URL.Host = "http", peerlink.Host
	out.Header.Set(headerRelay, x.relayHeader(paramRepeat, f.Counted))
	x.relayClientCertificate(out.Header)
	for i := range peers {
		if res, wait, _ := x.g.peers.Relay(peers[i].Node, out); wait == 0 { // otherwise nothing was sent
			x.repeatedAt = &peers[i]
			return res, true
		}
	}
	x.returnRelaySlot()
	return nil, false
}

// EndRepeat implements record.Repeater.
func (x *exchange) EndRepeat(r *record.Repeat) {
	now := x.now()
	x.rescued, x.record.Steering.Repeater = r.Response != nil, nil
	x.repeats.Budget.End(r.Result)
	if x.rescued {
		x.repeats.Stalls.Rescued(now)
		x.countRescued(r, now)
	}
	if !r.Relayed {
		return
	}
	x.record.Attempts++
	x.outage().Repeated(r.Result, now)
	x.gate.Meters().Moved.Count(r.Result, x.arrival.Client.Addr(), now)
	if !x.rescued {
		x.returnRelaySlot()
		return
	}
	x.relaying, x.outcome, x.failover = true, stats.OutcomeRelayed, &relayResult{res: r.Response}
	x.route.Decision, x.route.Location = x.route.Then(disposition.Failed), x.repeatedAt.Location
	x.g.stats.Relayed(x.route.Location, x.route.Reason.Code())
}

// countRescued counts a first attempt against its backend, although the client does not notice it.
func (x *exchange) countRescued(r *record.Repeat, now time.Time) {
	result := outlier.Failed
	if r.Stalled {
		result = outlier.Cancelled
	}
	x.measured.End(result, now)
	if x.g.opts.ProfileOf != nil {
		name, _ := x.g.opts.ProfileOf(x.arrival.Host)
		at := routing.LocationName(cmp.Or(r.Region, x.g.opts.Location))
		x.g.stats.Profile(name).CountRescued(at, x.record.API, r.Status)
	}
}

// learn records the result of a finished request for later second attempts.
func (x *exchange) learn(result outlier.Result, now time.Time) {
	switch r, route := x.repeats, x.record.Steering.Route; {
	case r == nil, x.rescued:
	case x.diverted:
		x.outage().Diverted(result)
	case x.failover != nil || x.record.Attempts == 0:
	case x.record.BackendTime < x.StallAfter():
		if result == outlier.Succeeded {
			r.Stalls.Responded(route)
		}
	case !x.outage().Doubted():
		r.Stalls.Waited(route, x.start, now)
	}
}
