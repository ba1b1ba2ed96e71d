package ballast

import (
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Interval is how often Update must be called.
const Interval = time.Second

const (
	maxSize        = 64 << 20
	busyRequests   = 500 // in one interval
	quietIntervals = 30  // until the ballast is released
)

// Ballast holds memory while the gateway is busy. It is not safe for concurrent use.
type Ballast struct {
	available uint64
	used      func() uint64

	memory   []byte
	requests uint64 // the total at the last update
	quiet    int    // intervals since the last busy one
}

// New returns a Ballast for a process that may use the given number of bytes.
func New(available uint64) *Ballast { return &Ballast{available: available, used: usedMemory} }

// Update allocates or releases the ballast, given the total number of requests so far.
func (b *Ballast) Update(requests uint64) {
	busy := requests >= b.requests+busyRequests
	b.requests = requests
	if b.quiet++; busy {
		b.quiet = 0
	}
	// The ballast and the additional garbage take an eighth of the memory at most, so they cannot
	// bring the process from the lower threshold to the upper one.
	if b.memory == nil {
		if busy && b.used() < b.available/2 {
			b.memory = make([]byte, min(maxSize, b.available/16))
		}
	} else if b.quiet >= quietIntervals || b.used() > b.available/4*3 {
		b.memory = nil
		debug.FreeOSMemory()
	}
}

// usedMemory returns the number of bytes that the runtime holds, including the ballast.
func usedMemory() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}
