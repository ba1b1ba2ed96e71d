package outlier

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Requests follow after minStreak consecutive failures, if the last minPairs second attempts have succeeded.
	minStreak, minPairs = 3, 2
	// A streak that is followed by a success shows that the errors are random. For streakMemory, its length
	// is added to minStreak, up to maxStreak.
	maxStreak    = 2 * minStreak
	streakMemory = time.Minute
	// pairMemory is how long a pair counts before the Detector has begun a move.
	pairMemory = 10 * time.Second
	// Until such a request has failed at the peer, one in testEvery stays, in case only some reads are affected.
	testEvery = 10
	// If maxRefusals consecutive requests that follow are unsuccessful, none follows for refusalPause.
	maxRefusals  = 2
	refusalPause = time.Minute
)

// Pairs collects the requests that failed at a peer and succeeded elsewhere. While nothing succeeds at the
// peer, the requests that cannot be repeated follow them, ahead of the Detector's stages. The others keep
// testing the peer at no cost to their clients. It is safe for concurrent use, and its zero value is ready to use.
type Pairs struct {
	streak atomic.Int32 // consecutive failures

	mu                         sync.Mutex
	began                      time.Time // of the streak
	pairs, refusals, followers int
	pairedAt                   time.Time
	nothingToLose              bool // a request of the streak could not be repeated
	pausedUntil                time.Time
	ended                      [maxStreak - minStreak]time.Time // when a streak longer than the index last ended
}

// Served records the result of a request at the peer.
func (p *Pairs) Served(result Result, repeatable bool, start, now time.Time) {
	failed := result == Failed || result == Cancelled && now.Sub(start) >= longWait
	if !failed && (result != Succeeded || p.streak.Load() == 0) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch streak := p.streak.Load(); {
	case !failed && start.Before(p.began): // it says nothing about the present
	case !failed:
		p.streak.Store(0)
		for i := range min(int(streak), len(p.ended)) {
			p.ended[i] = now
		}
	case streak == 0:
		p.began, p.pairs, p.nothingToLose = now, 0, false
		fallthrough
	default:
		p.streak.Store(min(streak+1, maxStreak))
		p.nothingToLose = p.nothingToLose || !repeatable
	}
}

// FailingSince returns when the present run of failures began, or the zero time.
func (p *Pairs) FailingSince() (began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.streak.Load() > 0 {
		began = p.began
	}
	return began
}

// KeepsFailing reports whether one more failure would complete a streak.
func (p *Pairs) KeepsFailing() bool { return p.streak.Load()+1 >= minStreak }

// Repeated records the result of a second attempt elsewhere.
func (p *Pairs) Repeated(result Result, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if result == Succeeded {
		p.pairs, p.pairedAt = p.pairs+1, now
	}
	if result == Failed {
		p.pairs = 0
	}
}

// Follows reports whether a request that cannot be repeated should go elsewhere, given the peer's state.
func (p *Pairs) Follows(s *State, now time.Time) bool {
	if p.streak.Load() < minStreak || !s.AllowsRepeats() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.streak.Load() < p.neededStreak(now) || p.pairs < minPairs || !s.Moves() && now.Sub(p.pairedAt) >= pairMemory {
		return false
	}
	p.followers++
	return p.nothingToLose || p.followers%testEvery != 0 && !now.Before(p.pausedUntil)
}

func (p *Pairs) neededStreak(now time.Time) int32 {
	needed := int32(minStreak)
	for _, at := range p.ended {
		if now.Sub(at) < streakMemory {
			needed++
		}
	}
	return needed
}

// Rescues reports whether nothing succeeds at the peer, but second attempts do.
func (p *Pairs) Rescues() bool {
	if !p.KeepsFailing() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pairs >= minPairs
}

// Followed records the result of such a request. A replica may well serve reads and refuse writes.
func (p *Pairs) Followed(result Result, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if result == Succeeded {
		p.refusals = 0
	} else if result != Ignored {
		if p.refusals++; p.refusals >= maxRefusals {
			p.pausedUntil = now.Add(refusalPause)
		}
	}
}

// AllowsRepeats reports whether other peers may get more of this one's requests than its Share leaves to them.
func (s *State) AllowsRepeats() bool { return !s.Strained }
