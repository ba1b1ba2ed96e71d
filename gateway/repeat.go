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
	Pairs  outlier.Pairs
	State  atomic.Pointer[outlier.State] // steering's decision about this location; never nil
}

// paramRepeat is the parameter of the relay header that marks a second attempt.
const paramRepeat = "&repeat=1"

// repetition is the part of an exchange that concerns second attempts.
type repetition struct {
	repeats    *Repeats // nil if steering may not move the request
	repeatedAt *Peer    // holds a relay slot until EndRepeat
	isRepeat   bool     // a peer has sent the request as a second attempt
	followed   bool     // see outlier.Pairs
	rescued    bool
}

// repeatable reports whether the request may be sent twice.
func (x *exchange) repeatable() bool {
	reads := x.r.Method == http.MethodGet || x.r.Method == http.MethodHead
	return reads && x.body == nil && x.headerValues[slotUpgrade] == ""
}

// follows reports whether the request goes where second attempts succeed.
func (x *exchange) follows() bool {
	return x.repeats != nil && !x.arrival.Relayed && !x.repeatable() &&
		x.repeats.Pairs.Follows(x.repeats.State.Load(), x.start)
}

// StallAfter implements record.Repeater.
func (x *exchange) StallAfter() time.Duration { return x.repeats.Stalls.After() }

// Patience implements record.Repeater.
func (x *exchange) Patience() time.Duration { return x.repeats.Stalls.Patience(x.r.URL) }

// BeginRepeat implements record.Repeater.
func (x *exchange) BeginRepeat(stalled bool) bool {
	r := x.repeats
	if record.HasConnectionAuth(x.r.Header) || stalled && !r.Stalls.IsUnusual(x.r, x.start) {
		return false
	}
	return r.Budget.Begin(r.Pairs.KeepsFailing() || stalled && r.Stalls.SilentSince(x.start))
}

// RepeatElsewhere implements record.Repeater.
func (x *exchange) RepeatElsewhere(ctx context.Context, f record.Failover) (_ *http.Response, sent bool) {
	d := x.route.Then(disposition.Failed)
	if d.Action != disposition.PreferRelay || x.route.Activity != nil || !x.repeats.State.Load().AllowsRepeats() {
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
		if res, wait, _ := x.g.peers.Relay(peers[i].Node, out, false); wait == 0 { // otherwise nothing was sent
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
		x.countRescued(r, now)
	}
	if !r.Relayed {
		return
	}
	x.record.Attempts++
	x.repeats.Pairs.Repeated(r.Result, now)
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
	if x.measured.End(result, now); !r.Relayed { // the location has served it after all
		result = outlier.Succeeded
	}
	x.repeats.Pairs.Served(result, true, x.start, now)
	if x.g.opts.ProfileOf != nil {
		name, _ := x.g.opts.ProfileOf(x.arrival.Host)
		at := routing.LocationName(cmp.Or(r.Region, x.g.opts.Location))
		x.g.stats.Profile(name).CountRescued(at, x.record.API, r.Status)
	}
}

// learn records the result of a finished request for later second attempts.
func (x *exchange) learn(result outlier.Result, now time.Time) {
	switch r := x.repeats; {
	case r == nil, x.rescued:
	case x.followed:
		r.Pairs.Followed(result, now)
	case x.failover == nil && x.record.Attempts > 0:
		r.Pairs.Served(result, x.repeatable(), x.start, now)
		if x.repeatable() && !r.Pairs.Rescues() {
			r.Stalls.Learn(x.r.URL, x.start, x.record.BackendTime, result == outlier.Succeeded)
		}
	}
}
