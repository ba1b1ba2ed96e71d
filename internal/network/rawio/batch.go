package rawio

import (
	"runtime"
	"sync/atomic"
	"time"
)

// busyGap is the time between two writes below which a processor counts as busy. It is
// a little more than the CPU time of a proxied request.
const busyGap = 100 * time.Microsecond

// Batcher groups the writes of many goroutines when the process is busy. All runnable
// goroutines first prepare their messages and then write them, which needs less CPU
// than alternating between the program and the kernel.
type Batcher struct {
	epoch time.Time
	gap   time.Duration // busyGap, divided among the processors
	last  atomic.Int64  // time of the latest write, in nanoseconds since epoch
}

// NewBatcher returns a Batcher, which is safe for concurrent use.
func NewBatcher() *Batcher {
	return &Batcher{epoch: time.Now(), gap: busyGap / time.Duration(runtime.GOMAXPROCS(0))}
}

// BeforeWrite lets the other runnable goroutines go first if writes follow each other
// closely. Under light load it does not, because yielding would wake an idle thread.
func (b *Batcher) BeforeWrite() {
	if b.busy(time.Since(b.epoch)) {
		runtime.Gosched()
	}
}

// busy records a write, and reports whether it closely follows the previous one.
func (b *Batcher) busy(now time.Duration) bool {
	return now-time.Duration(b.last.Swap(int64(now))) < b.gap
}
