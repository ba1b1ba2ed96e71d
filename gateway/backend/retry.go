package backend

import (
	"cmp"
	"errors"
	"net/http"
	"sync"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/membudget"
)

// TakeRetry charges one retry to the retry budget and reports whether the budget allows
// it. It is for retries that the caller initiates, such as those of a policy. It always
// returns true if Config.RetryBudget is 0.
func (t *Target) TakeRetry(now time.Time) bool {
	if t.budget == nil || !t.budget.configured || t.budget.takeRetry(now) {
		return true
	}
	t.counts.denied.Add(1)
	return false
}

// prepareRetries reports whether the call may be retried after its request was sent,
// and buffers the body if so. It also counts the request towards the retry budget. The
// default budget counts only retryable requests, whereas a configured budget counts all
// requests.
// A body that exceeds maxReplayBytes, or for whose copy there is no memory, is sent only once.
func (t *Target) prepareRetries(x *callState, now time.Time) (bool, error) {
	if t.budget == nil {
		return false, nil
	}
	retryable := x.call.Retry && x.mayResend() && t.hasMultipleDestinations()
	if retryable && !t.budget.configured || t.budget.configured && !x.call.IsRetry {
		t.budget.countRequest(now)
	}
	if !retryable {
		return false, nil
	}
	switch n := x.req.ContentLength; {
	case x.body == nil || x.body.getBody != nil:
		return true, nil
	case n > 0 && n <= maxReplayBytes && x.call.reserve(int(n)):
		return true, x.body.buffer(n)
	}
	return false, nil
}

// reserve reports whether there is memory for a copy of a body of n bytes.
func (c *Call) reserve(n int) bool {
	if n <= membudget.Allowance {
		return true
	}
	if !c.Memory.TryReserve(n) {
		return false
	}
	c.reserved = n
	return true
}

// mayResend reports whether the request may be sent twice. A write must be idempotent, either because of its
// method (RFC 9110 §9.2.2) or because it has an Idempotency-Key header.
func (x *callState) mayResend() bool {
	r := x.req
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return len(r.Header["Upgrade"]) == 0
	case http.MethodPut, http.MethodDelete:
		return x.call.ResendWrites
	}
	return x.call.ResendWrites && len(r.Header["Idempotency-Key"]) > 0
}

// limitResend reports whether a request that e has left without a response may be sent again, and adds the members
// that it must not reach to x.tried. While e responds to others, the request stays in its region, and a slow one
// is left alone.
func (x *callState) limitResend(e *endpoint, failure error, now time.Time) bool {
	if u := e.circuit.unresponsive.Load(); isConnectError(failure) || u != nil && u.Attempts >= maxAttempts {
		return true
	}
	if failed, ok := errors.AsType[*AttemptError](failure); ok && failed.Reason == breaker.Timeout {
		return false
	}
	if x.target.pool == nil {
		return true
	}
	var distant uint64
	for _, m := range x.target.pool.members {
		if m.region != e.region {
			distant |= m.bit
		}
	}
	x.tried, x.selector.denied = x.tried|distant, x.selector.denied|distant
	return distant == 0 || x.target.usableExcept(x.tried|x.selector.denied, now) || e.hasSeveralAddresses()
}

func (e *endpoint) hasSeveralAddresses() bool {
	r := e.origin.current.Load()
	return r != nil && len(r.all) > 1
}

// hasMultipleDestinations reports whether the target has more than one member or
// address.
func (t *Target) hasMultipleDestinations() bool {
	if t.pool != nil && len(t.pool.members) > 1 {
		return true
	}
	e := t.single
	if e == nil {
		e = t.pool.members[0].endpoint
	}
	return e.hasSeveralAddresses()
}

// allowRetry reports whether the call is retried after err, and charges the retry to
// the budget if so.
func (t *Target) allowRetry(x *callState, err error, now time.Time) bool {
	var failed *AttemptError
	if !errors.As(err, &failed) || len(x.call.Attempts) >= maxAttempts || x.req.Context().Err() != nil {
		return false
	}
	if !t.budget.takeRetry(now) {
		t.counts.denied.Add(1)
		return false
	}
	t.counts.retries.Add(1)
	return true
}

const (
	budgetSlots   = 10 // each slot covers one second
	budgetPercent = 20
	budgetMinimum = 3 // retries per window that are always allowed
)

// retryBudget limits retries to a percentage of the requests in the last ten seconds,
// so that retries cannot multiply the load on a failing backend. Requests are counted
// when they start, so the budget does not shrink while they all fail.
type retryBudget struct {
	percent    int
	configured bool // the operator configured the percentage, so it also limits retries by policies

	mu    sync.Mutex
	epoch time.Time // time of first use
	slots [budgetSlots]budgetSlot
}

type budgetSlot struct {
	second            int64 // seconds since epoch
	requests, retries int
}

func newRetryBudget(percent int) *retryBudget {
	return &retryBudget{percent: cmp.Or(percent, budgetPercent), configured: percent > 0}
}

// second returns the number of seconds since the budget was first used. The caller
// holds mu.
func (b *retryBudget) second(now time.Time) int64 {
	if b.epoch.IsZero() {
		b.epoch = now
	}
	return max(0, int64(now.Sub(b.epoch)/time.Second))
}

// slotFor returns the slot for a second, clearing it if it is stale. The caller holds
// mu.
func (b *retryBudget) slotFor(second int64) *budgetSlot {
	s := &b.slots[second%budgetSlots]
	if s.second != second {
		*s = budgetSlot{second: second}
	}
	return s
}

// countRequest counts one request.
func (b *retryBudget) countRequest(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slotFor(b.second(now)).requests++
}

// takeRetry charges one retry to the budget, or returns false if the budget is
// exhausted.
func (b *retryBudget) takeRetry(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	second := b.second(now)
	current := b.slotFor(second)
	requests, retries := 0, 0
	for _, s := range b.slots {
		if second-s.second < budgetSlots {
			requests += s.requests
			retries += s.retries
		}
	}
	if retries >= budgetMinimum && (retries-budgetMinimum+1)*100 > requests*b.percent {
		return false
	}
	current.retries++
	return true
}
