package membudget

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// MaxWait is how long one Account may wait for memory in total.
	MaxWait = 5 * time.Second

	// maxWaiters limits the queue. Beyond it, only accounts that already hold memory wait.
	maxWaiters = 1024
)

var (
	// ErrExhausted means that other requests are using the memory. A later attempt may
	// succeed.
	ErrExhausted = errors.New("the memory budget for bodies is exhausted")

	// ErrTooLarge means that a request needs more than the whole budget.
	ErrTooLarge = errors.New("the request needs more memory than the whole budget for bodies")

	// ErrSlowPeer means that a body was discarded to make room for other requests.
	ErrSlowPeer = errors.New("the body was transferred too slowly while other requests were waiting for memory")
)

// DefaultLimit returns the size of the budget, in bytes, for a process that may use the
// given amount of memory, or 0 if that is unknown. The garbage collector lets the heap
// grow to about three times the budget under load, and the rest of the node needs room too.
func DefaultLimit(available uint64) int64 {
	const smallest, largest = 32 << 20, 128 << 20
	if available == 0 {
		return largest
	}
	return int64(min(max(available/8, smallest), largest))
}

// Budget is the memory that all requests of a node share. It is safe for concurrent use.
type Budget struct {
	limit    int64
	decoders chan struct{} // see StartDecoder

	mu        sync.Mutex
	used      int64
	optional  int64 // the part of used that TryReserve has granted
	receiving int64 // the part of used that holds incomplete bodies
	accounts  uint64
	waiters   []*waiter // oldest account first
	favored   *Account  // the account whose incomplete body may exceed the usual share
	transfers map[*transfer]struct{}
	lastSweep time.Time
}

// waiter is a reservation that has not been granted yet.
type waiter struct {
	account *Account
	size    int64
	piece   bool       // the memory is for a piece of an incomplete body
	result  chan error // buffered
}

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	return &Budget{limit: limit, decoders: make(chan struct{}, max(1, limit/budgetPerDecoder)), transfers: map[*transfer]struct{}{}}
}

// Stats is the state of a Budget.
type Stats struct {
	Limit, Used int64 // in bytes
	Waiting     int   // number of requests
}

// Stats returns the current state.
func (b *Budget) Stats() Stats {
	if b == nil {
		return Stats{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return Stats{Limit: b.limit, Used: b.used, Waiting: len(b.waiters)}
}

// TryReserve reserves n bytes that the caller can do without, and reports whether they
// were available. If so, the caller must return them with Release.
func (b *Budget) TryReserve(n int) bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	size := int64(n)
	if len(b.waiters) > 0 || b.optional+size > b.limit/4 || b.used+size > b.limit {
		return false
	}
	b.used, b.optional = b.used+size, b.optional+size
	return true
}

// Release returns n bytes that TryReserve has granted.
func (b *Budget) Release(n int) {
	if b == nil || n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used, b.optional = b.used-int64(n), b.optional-int64(n)
	b.dispatch()
}

// enqueue grants a reservation, rejects it or adds it to the queue. It returns nil and no
// error if the reservation was granted without queueing.
func (b *Budget) enqueue(a *Account, size int64, piece bool) (*waiter, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.age == 0 {
		b.accounts++
		a.age = b.accounts
	}
	switch {
	case a.held+size > b.limit:
		return nil, ErrTooLarge
	case len(b.waiters) == 0 && b.used+size <= b.limit && (!piece || b.admitsPiece(a, size)):
		b.charge(a, size, piece)
		return nil, nil
	case len(b.waiters) >= maxWaiters && a.held == 0:
		return nil, ErrExhausted
	}
	w := &waiter{account: a, size: size, piece: piece, result: make(chan error, 1)}
	at, _ := slices.BinarySearchFunc(b.waiters, a.age, func(w *waiter, age uint64) int { return cmp.Compare(w.account.age, age) })
	b.waiters = slices.Insert(b.waiters, at, w)
	b.dispatch()
	return w, nil
}

// withdraw rejects a reservation unless it has been decided, and returns its result.
func (b *Budget) withdraw(w *waiter) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.waiters, w); i >= 0 {
		b.decide(i, ErrExhausted)
		b.dispatch()
	}
	return <-w.result
}

// The remaining methods require b.mu.

// charge adds size, which may be negative, to the memory that an account holds.
func (b *Budget) charge(a *Account, size int64, piece bool) {
	a.held += size
	b.used += size
	if a.Service != nil {
		a.Service.Memory.Add(size)
	}
	if piece {
		b.receiving += size
	}
}

// admitsPiece reports whether an incomplete body may grow. If incomplete bodies have used
// up their share, the first account to ask becomes the favored one.
func (b *Budget) admitsPiece(a *Account, size int64) bool {
	if b.receiving+size <= b.limit/2 && b.used+size <= b.limit/4*3 {
		return true
	}
	b.favored = cmp.Or(b.favored, a)
	return b.favored == a
}

// dispatch grants reservations in order until one does not fit.
func (b *Budget) dispatch() {
	for i := 0; i < len(b.waiters); {
		switch w := b.waiters[i]; {
		case w.piece && !b.admitsPiece(w.account, w.size):
			i++
		case b.used+w.size <= b.limit:
			b.charge(w.account, w.size, w.piece)
			b.decide(i, nil)
		default:
			b.breakDeadlock(w)
			return
		}
	}
}

// breakDeadlock rejects the youngest waiters if next would not fit even after all running
// requests have ended.
func (b *Budget) breakDeadlock(next *waiter) {
	needed := b.optional + next.size
	for _, w := range b.waiters {
		needed += w.account.held
	}
	for i := len(b.waiters) - 1; i >= 0 && needed > b.limit; i-- {
		if w := b.waiters[i]; w != next && w.account.held > 0 {
			needed -= w.account.held
			b.decide(i, ErrExhausted)
		}
	}
}

// decide removes a waiter from the queue and wakes it.
func (b *Budget) decide(i int, result error) {
	b.waiters[i].result <- result
	b.waiters = slices.Delete(b.waiters, i, i+1)
}
