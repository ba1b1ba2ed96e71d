package backend

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
	"meridian/internal/panics"
	"meridian/routing/outlier"
)

// Repeatable describes a request for a second attempt in another location. Its method may be called from
// another goroutine during Target.Do.
type Repeatable interface {
	Describe(t *Target) record.Failover
}

// firstAttempt is what a second attempt needs to know. It reads only fields that the first does not write.
type firstAttempt struct {
	req      *http.Request
	call     *Call
	target   *Target
	endpoint *endpoint
	member   *member          // nil unless the target is a pool
	measured *outlier.Request // nil unless the member is compared with others
	session  bool             // the request may belong to one
	repeater record.Repeater
}

// secondAttempt sends a read again, to another member or location, after it has failed or stalled
// at a member or a location that fails as a whole.
type secondAttempt struct {
	record.Repeat
	first  *firstAttempt
	ctx    context.Context //nolint:containedctx // it ends with the request
	cancel func()
	done   chan struct{}
	member *member // nil unless the attempt went to another member
	call   Call    // to that member
}

func (x *callState) mayRepeat() bool {
	reads := x.req.Method == http.MethodGet || x.req.Method == http.MethodHead // a policy may have changed it
	return x.call.Repeatable != nil && x.steered() && x.record.Steering.Repeater != nil && reads && x.body == nil
}

// attemptTwice is like attempt, but returns the result of a second attempt if only that one succeeds.
func (x *callState) attemptTwice(e *endpoint, m *member, p breaker.Permit, now time.Time,
) (_ *http.Response, rescued bool, _ error) {
	if x.race = nil; !x.mayRepeat() {
		res, err := x.attempt(e, m, p, now)
		return res, false, err
	}
	session := x.record.Steering.Session || m != nil && x.isBound(m)
	first := firstAttempt{x.original, x.call, x.target, e, m, nil, session, x.record.Steering.Repeater}
	x.race = &race{Context: x.req.Context(), first: first}
	res, err := x.attempt(e, m, p, now)
	s := x.endRace(isWorthRepeating(res, err))
	if s == nil {
		return res, false, err
	}
	if x.noteRepeat(s); s.Response == nil {
		return res, false, err
	}
	if err == nil {
		_ = res.Body.Close()
	}
	if s.Relayed {
		return nil, true, record.ErrRelayed
	}
	if m == nil || x.selector.session != m.session {
		x.bindSession(s.Response, s.member)
	}
	return s.Response, true, nil
}

// isWorthRepeating leaves out failed connections, after which any request goes elsewhere.
func isWorthRepeating(res *http.Response, err error) bool {
	if err != nil {
		_, failed := errors.AsType[*AttemptError](err)
		return failed && !isConnectError(err)
	}
	s := res.StatusCode
	return s == http.StatusInternalServerError || s >= http.StatusBadGateway && s <= http.StatusGatewayTimeout
}

// endRace returns the finished second attempt, or nil if there is none. failed describes the first.
func (x *callState) endRace(failed bool) *secondAttempt {
	s := x.race.finish()
	if s == nil && failed && x.req.Context().Err() == nil {
		if s = x.race.first.repeat(false); s != nil {
			go s.run()
		}
	}
	if s == nil {
		return nil
	}
	needed := failed || x.race.isLost()
	if !needed {
		s.cancel()
	} else if x.call.Timeout > 0 && !x.race.isLost() { // the first response must not expire meanwhile
		limit := time.AfterFunc((x.call.Timeout-time.Since(x.start))/2, s.cancel)
		defer limit.Stop()
	}
	if <-s.done; s.Response != nil && s.ctx.Err() != nil {
		_ = s.Response.Body.Close()
		s.Response, s.Result = nil, outlier.Cancelled
	} else if !needed && s.Result == outlier.Failed { // it may only have been overtaken
		s.Result = outlier.Cancelled
	}
	return s
}

func (x *callState) noteRepeat(s *secondAttempt) {
	c := x.call
	s.Region, s.Status = c.Region, c.Attempts[len(c.Attempts)-1].Status
	if len(s.call.Attempts) > 0 {
		s.first.member.outage().Repeated(s.Result, time.Now())
		x.target.counts.retries.Add(1)
		if s.Response == nil { // the last attempt is the one that the client gets
			c.Attempts = slices.Insert(c.Attempts, len(c.Attempts)-1, s.call.Attempts...)
		} else {
			c.Attempts = append(c.Attempts, s.call.Attempts...)
			c.Backend, c.Region, c.Addr, c.KeptHost = s.call.Backend, s.call.Region, s.call.Addr, s.call.KeptHost
		}
	}
	s.first.repeater.EndRepeat(&s.Repeat)
}

// repeat returns a second attempt that must be run, or nil if there is to be none.
func (f *firstAttempt) repeat(stalled bool) *secondAttempt {
	now, m := time.Now(), f.member
	needed := f.measured != nil && f.measured.Fail(stalled, now) &&
		(m.outage().Failing(f.session, now) || m.stats.decision.Load().AllowsRepeats(f.session))
	if !f.repeater.BeginRepeat(stalled, needed) {
		return nil
	}
	s := &secondAttempt{first: f, done: make(chan struct{})}
	s.Stalled, s.Result = stalled, outlier.Ignored
	s.ctx, s.cancel = context.WithCancel(f.req.Context())
	return s
}

// run makes the attempt, and sets its result.
func (s *secondAttempt) run() {
	f := s.first
	defer close(s.done)
	defer func() {
		if v := recover(); v != nil {
			panics.Log(f.endpoint.origin.options.Logger, "second attempt panicked", v)
		}
	}()
	limit := time.AfterFunc(2*f.repeater.StallAfter(), s.cancel) // the client may be waiting for an error
	res, sent := s.send()
	switch inTime := limit.Stop(); {
	case !sent:
	case res == nil:
		s.Result = outlier.Failed
	case !inTime:
		s.Result = outlier.Failed
		_ = res.Body.Close()
	case outlier.ResultOf(res.StatusCode) == outlier.Succeeded:
		s.Result, s.Response = outlier.Succeeded, res
	default:
		s.Result = outlier.ResultOf(min(res.StatusCode, http.StatusInternalServerError))
		_ = res.Body.Close()
	}
}

// send chooses the destination. A bad release usually affects all members of a region, so another location is
// preferred to a member whose latest request has failed.
func (s *secondAttempt) send() (_ *http.Response, sent bool) {
	if res, sent := s.sendToMember(true); sent {
		return res, true
	}
	f := s.first
	offer := f.call.Repeatable.Describe(f.target)
	if f.endpoint.region != "" { // any other name may lead to a different server there
		offer.CanServe = offer.CanServe.Without(f.endpoint.name)
	}
	if res, sent := f.repeater.RepeatElsewhere(s.ctx, offer); sent {
		s.Relayed = true
		return res, true
	}
	return s.sendToMember(false)
}

// sendToMember tries an equally preferred member. The response is nil if that fails.
func (s *secondAttempt) sendToMember(undoubted bool) (_ *http.Response, sent bool) {
	f, m, now := s.first, s.first.member, time.Now()
	if m == nil || m.stats == nil || m.stats.decision.Load().Strained {
		return nil, false
	}
	r, c, rec := f.req.WithContext(s.ctx), f.call, record.Of(s.ctx)
	s.call = Call{
		HTTPVersion: c.HTTPVersion, Rewrite: c.Rewrite, Path: c.Path, RawPath: c.RawPath,
		ClientHost: c.ClientHost, ClientCertificate: c.ClientCertificate,
	}
	x := callState{req: r, original: r, call: &s.call, target: f.target, start: now, divertedFrom: m}
	x.record = &record.Record{Steering: record.Steering{Client: rec.Steering.Client, Route: rec.Steering.Route}}
	x.selector = f.target.pool.selectorFor(r, f.target.pool.clientOf).divertedFrom(m, rec.Steering.Client)
	skip := m.unfitSiblings(f.target.restrict(rec.Restriction))
	for _, other := range m.group.members {
		if undoubted && other.outage().Doubted() {
			skip |= other.bit
		}
	}
	other, permit := m.group.pick(x.selector, skip, now)
	if other == nil {
		return nil, false
	}
	s.member = other
	res, _ := x.attempt(other.endpoint, other, permit, now) // the error is in s.call
	return res, true
}
