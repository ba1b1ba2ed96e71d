package membudget

import (
	"time"

	"meridian/gateway/fairshare"
)

// Allowance is how many bytes an Account may use without drawing on the budget. It is
// about what a request costs anyway for its goroutine, headers and connection buffers.
const Allowance = 16 << 10

// Canceler is the part of a context.Context that ends a wait.
type Canceler interface{ Done() <-chan struct{} }

// Account is the memory of one request. Only one goroutine may use it at a time, and it
// must not be copied after its first use.
type Account struct {
	// Busy, if not nil, is released before the account waits for memory or for a body.
	Busy interface{ Release() }
	// Service, if not nil, is charged for the memory. It must be set before the first reservation.
	Service *fairshare.Service

	budget  *Budget
	request Canceler
	used    int64 // reserved by the caller
	free    int64 // the part of used that does not draw on the budget
	granted int64 // drawn from the budget to cover the rest of used
	waited  time.Duration
	failure error // why the budget has refused the account

	// These are protected by budget.mu.
	age  uint64 // order of the first reservation
	held int64  // granted, plus the pieces of an incomplete body
}

// Open returns an empty account for a request. The caller must close it.
func (b *Budget) Open(request Canceler) Account {
	return Account{budget: b, request: request, free: Allowance}
}

// Sibling opens another account for the same request, for use by another goroutine. The
// caller must close it.
func (a *Account) Sibling() *Account {
	if a == nil {
		return nil
	}
	sibling := a.budget.Open(a.request)
	sibling.Service = a.Service
	return &sibling
}

func (a *Account) unlimited() bool { return a == nil || a.budget == nil }

// Reserve adds n bytes to the account, and waits for them if necessary. After an error,
// the account can reserve one more Allowance for an error response and nothing else.
func (a *Account) Reserve(n int) error {
	if a.unlimited() {
		return nil
	}
	if missing := a.used + int64(n) - a.free - a.granted; missing > 0 {
		missing = max(missing, Allowance) // so that small reservations rarely take the lock
		if err := a.acquire(missing, false); err != nil {
			return err
		}
		a.granted += missing
	}
	a.used += int64(n)
	return nil
}

// Release returns n reserved bytes.
func (a *Account) Release(n int) {
	if a.unlimited() {
		return
	}
	a.used = max(0, a.used-int64(n))
	surplus := a.granted - max(0, a.used-a.free)
	if surplus <= 0 {
		return
	}
	a.granted -= surplus
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.charge(a, -surplus, false)
	b.dispatch()
}

// Close returns all reserved memory.
func (a *Account) Close() {
	if !a.unlimited() {
		a.Release(int(a.used))
	}
}

// Waited returns how long the account has waited for memory.
func (a *Account) Waited() time.Duration {
	if a == nil {
		return 0
	}
	return a.waited
}

// acquire draws size bytes from the budget.
func (a *Account) acquire(size int64, piece bool) error {
	if a.failure != nil {
		return a.failure
	}
	var w *waiter
	err := a.awaitShare()
	if err == nil {
		w, err = a.budget.enqueue(a, size, piece)
	}
	if w != nil {
		err = a.await(w)
	}
	if err != nil {
		a.failure, a.free = err, a.free+Allowance
	}
	return err
}

func (a *Account) beforeWait() {
	if a != nil && a.Busy != nil {
		a.Busy.Release()
	}
}

// await waits until a reservation is decided, the account's time is up or the request
// is cancelled.
func (a *Account) await(w *waiter) error {
	if len(w.result) > 0 {
		return <-w.result
	}
	a.beforeWait()
	began := time.Now()
	defer func() { a.waited += time.Since(began) }()
	timeout, sweep := time.After(MaxWait-a.waited), time.Tick(sweepInterval)
	for {
		a.budget.discardSlowTransfers()
		select {
		case err := <-w.result:
			return err
		case <-sweep:
		case <-timeout:
			return a.budget.withdraw(w)
		case <-a.request.Done():
			return a.budget.withdraw(w)
		}
	}
}
