package dnsserver

import (
	"runtime"
	"sync/atomic"
	"time"
)

func defaultSignaturesPerSecond() int { return 2500 * runtime.GOMAXPROCS(0) }

// signingBurst is the time for which an unused budget accumulates. It is short because other
// queries wait while a worker signs.
const signingBurst = 100 * time.Millisecond

// signingBudget is a leaky bucket that limits the rate of signatures.
type signingBudget struct {
	start time.Time
	cost  time.Duration // of one signature
	empty atomic.Int64  // time after start at which the bucket is empty
}

func (b *signingBudget) take(signatures int, now time.Time) bool {
	clock := now.Sub(b.start)
	for {
		old := b.empty.Load()
		empty := max(clock, time.Duration(old))
		if empty > clock+signingBurst {
			return false
		}
		if b.empty.CompareAndSwap(old, int64(empty+time.Duration(signatures)*b.cost)) {
			return true
		}
	}
}

// maySign charges signatures for a synthesized name to the budget. Clients with a valid
// cookie have priority and a second budget, but a limit too, because a flood can come through
// real resolvers. TCP clients are never turned away, and wait for their turn instead.
func (x *exchange) maySign(state *signingState, signatures int) bool {
	switch backlog := x.worker.signingPaid.Sub(x.now); {
	case x.peer.Transport == TCP:
		return true
	case x.cookie >= cookieValid:
		return backlog <= 2*signingBurst && (state.budget.take(signatures, x.now) || state.cookieBudget.take(signatures, x.now))
	default:
		return backlog <= signingBurst && state.budget.take(signatures, x.now)
	}
}

// signingShare returns the share of its time that a worker may spend on synthesized names.
// It is a third, unless the operator has raised the budget.
func signingShare(perSecond int) float64 {
	return max(1, float64(perSecond)/float64(defaultSignaturesPerSecond())) / 3
}

// chargeSigningTime holds a worker to its share. The rate alone would not protect other
// queries if the node is short of CPU, the key is slow, or a flood arrives on one socket.
func (x *exchange) chargeSigningTime(state *signingState, took time.Duration) {
	w := x.worker
	if w.signingPaid.Before(x.now) {
		w.signingPaid = x.now
	}
	// One long pause of the process must not use up more than the burst.
	w.signingPaid = w.signingPaid.Add(min(time.Duration(float64(took)/state.share), signingBurst))
}
