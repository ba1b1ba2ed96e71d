package outlier

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A peer is failing after minStreak failures or stalls without a success.
	minStreak = 3
	// A streak that is followed by a success shows that the errors are random. For streakMemory, its length
	// is added to minStreak, up to maxStreak.
	maxStreak    = 10
	streakMemory = time.Minute
	// A streak ends after streakTimeout without a failure.
	streakTimeout = 30 * time.Second
	// If requests only stall, the peer may be pausing. Those of sessions wait until the streak is pauseTime old.
	pauseTime = 5 * time.Second
	// Requests are diverted once minRescues second attempts have succeeded. Unless the Detector has begun a
	// move, the latest must be younger than rescueMemory.
	minRescues   = 2
	rescueMemory = 10 * time.Second
	// testInterval is how often a request that can have a second attempt stays, to test the peer.
	testInterval = 200 * time.Millisecond
	// After maxRefusals diverted writes in a row were unsuccessful, the next one stays.
	maxRefusals = 2
)

// Outage notices that nothing succeeds at a peer, which is faster than a Detector. Its requests then get
// second attempts. If those succeed, reads and writes are diverted until a request succeeds at the peer again.
// It is safe for concurrent use.
type Outage struct {
	streak atomic.Int32

	mu                        sync.Mutex
	began, failedAt           time.Time // the first and the latest failure of the streak
	errors, rescues, refusals int       // in the streak
	rescuedAt, testedAt       time.Time
	ended                     [maxStreak - minStreak]time.Time // when a streak longer than the index last ended
}

func (o *Outage) failed(stalled bool, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.streak.Load() == 0 || now.Sub(o.failedAt) > streakTimeout {
		o.streak.Store(0)
		o.began, o.errors, o.rescues, o.refusals = now, 0, 0, 0
	}
	if o.failedAt = now; !stalled {
		o.errors++
	}
	o.streak.Store(min(o.streak.Load()+1, maxStreak))
}

// succeeded ends the streak, unless the response is older.
func (o *Outage) succeeded(responded, now time.Time) {
	if o.streak.Load() == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !responded.Before(o.began) {
		for i := range min(int(o.streak.Swap(0)), len(o.ended)) {
			o.ended[i] = now
		}
	}
}

// Failing reports whether the peer fails or hangs as a whole, for a request that may belong to a session or not.
func (o *Outage) Failing(session bool, now time.Time) bool {
	if o.streak.Load() < minStreak {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	needed := int32(minStreak)
	for _, at := range o.ended {
		if now.Sub(at) < streakMemory {
			needed++
		}
	}
	lasts := o.streak.Load() >= needed && now.Sub(o.failedAt) <= streakTimeout
	return lasts && (!session || o.errors >= minStreak || now.Sub(o.began) >= pauseTime)
}

// Doubted reports whether the latest request has failed or stalled.
func (o *Outage) Doubted() bool { return o.streak.Load() > 0 }

// Repeated records the result of a second attempt elsewhere.
func (o *Outage) Repeated(result Result, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if result == Succeeded {
		o.rescues, o.rescuedAt = o.rescues+1, now
	}
	if result == Failed {
		o.rescues = 0
	}
}

// Diverting returns since when the peer fails if its requests go elsewhere, and otherwise the zero time.
func (o *Outage) Diverting(s *State, session bool, now time.Time) (since time.Time) {
	if !o.Failing(session, now) || s.Strained {
		return since
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.rescues >= minRescues && (s.Moves() || now.Sub(o.rescuedAt) < rescueMemory) {
		since = o.began
	}
	return since
}

// Diverts reports whether one request goes elsewhere. For one that is not repeatable, Diverted must then be called.
func (o *Outage) Diverts(s *State, repeatable, session bool, now time.Time) bool {
	if o.Diverting(s, session, now).IsZero() {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case repeatable && now.Sub(o.testedAt) >= testInterval:
		o.testedAt = now
	case !repeatable && o.refusals >= maxRefusals: // a replica may serve reads and refuse writes
		o.refusals = 0
	default:
		return true
	}
	return false
}

// Diverted records the result of a diverted write.
func (o *Outage) Diverted(result Result) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if result == Succeeded {
		o.refusals = 0
	} else if result != Ignored {
		o.refusals++
	}
}
