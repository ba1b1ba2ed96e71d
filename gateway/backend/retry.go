package backend

import (
	"cmp"
	"errors"
	"net/http"
	"sync"
	"time"
)

// Repeat takes a retry that the caller decides about, such as a policy's, from
// the retry budget, and reports whether there is one left: always, if no budget
// is set.
func (t *Target) Repeat(now time.Time) bool {
	if t.repeat == nil || !t.repeat.set || t.repeat.repeat(now) {
		return true
	}
	t.counts.denied.Add(1)
	return false
}

// mayRepeat reports whether the exchange may be attempted again, and prepares
// its body for that. Every exchange that may counts for the budget; if one is
// set, every request does.
func (t *Target) mayRepeat(x *exchange, now time.Time) (bool, error) {
	if t.repeat == nil {
		return false, nil
	}
	may := x.call.Retry && idempotent(x.r) && t.several()
	if may && !t.repeat.set || t.repeat.set && !x.call.Repetition {
		t.repeat.request(now)
	}
	if !may {
		return false, nil
	}
	switch n := x.r.ContentLength; {
	case x.body == nil || x.body.again != nil:
		return true, nil
	case n > 0 && n <= mostReplay:
		return true, x.body.hold(n)
	}
	return false, nil
}

// idempotent reports whether sending r twice has the same effect as once (RFC
// 9110 §9.2.2), or its sender declares that.
func idempotent(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return len(r.Header["Upgrade"]) == 0
	}
	return len(r.Header["Idempotency-Key"]) > 0
}

// several reports whether there is another address or member to try.
func (t *Target) several() bool {
	if t.pool != nil && len(t.pool.members) > 1 {
		return true
	}
	e := t.only
	if e == nil {
		e = t.pool.members[0].endpoint
	}
	r := e.origin.now.Load()
	return r != nil && len(r.all) > 1
}

// another reports whether the exchange is attempted once more after err.
func (t *Target) another(x *exchange, err error, now time.Time) bool {
	var failed *AttemptError
	if !errors.As(err, &failed) || len(x.call.Attempts) >= mostAttempts || x.r.Context().Err() != nil {
		return false
	}
	if !t.repeat.repeat(now) {
		t.counts.denied.Add(1)
		return false
	}
	t.counts.retries.Add(1)
	return true
}

const (
	budgetSlots   = 10 // of a second each
	budgetPercent = 20
	budgetMinimum = 3 // retries that are always allowed
)

// budget limits retries to a share of the requests of the last ten seconds, so
// that they never multiply the load. It does not shrink while everything fails,
// because a request counts when it begins.
type budget struct {
	percent int
	set     bool // set by the operator: it limits retries of policies too

	mu    sync.Mutex
	epoch time.Time // of the first call
	slots [budgetSlots]slot
}

type slot struct {
	second            int64 // since epoch
	requests, repeats int
}

func newBudget(percent int) *budget {
	return &budget{percent: cmp.Or(percent, budgetPercent), set: percent > 0}
}

// second returns the seconds since the first call. Callers hold mu.
func (b *budget) second(now time.Time) int64 {
	if b.epoch.IsZero() {
		b.epoch = now
	}
	return max(0, int64(now.Sub(b.epoch)/time.Second))
}

// at returns the slot of a second. Callers hold mu.
func (b *budget) at(second int64) *slot {
	s := &b.slots[second%budgetSlots]
	if s.second != second {
		*s = slot{second: second}
	}
	return s
}

// request counts a request.
func (b *budget) request(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at(b.second(now)).requests++
}

// repeat takes a retry, if there is one left.
func (b *budget) repeat(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	second := b.second(now)
	here := b.at(second)
	requests, repeats := 0, 0
	for _, s := range b.slots {
		if second-s.second < budgetSlots {
			requests += s.requests
			repeats += s.repeats
		}
	}
	if repeats >= budgetMinimum && (repeats-budgetMinimum+1)*100 > requests*b.percent {
		return false
	}
	here.repeats++
	return true
}
