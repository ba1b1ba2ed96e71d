package pipeline

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// maxCPUWait is how long a request may wait for turns on the CPU in total.
	maxCPUWait = 5 * time.Second
	// An API is overloaded for overloadMemory after a request has waited for overloadWait.
	overloadWait, overloadMemory = time.Second, time.Minute
)

// cpuScheduler limits how many CPU-heavy policy evaluations run at a time. The Go scheduler treats
// all goroutines alike, so otherwise each DNS query, probe and ordinary request would wait for a
// time slice of every such evaluation.
// There is one turn for each processor, and one more.
//
// One API can use every processor, but cannot have all turns. If several APIs wait, the next turn goes to the one that has had
// the least time.
type cpuScheduler struct {
	turns int // for all APIs together

	mu         sync.Mutex
	running    int
	queues     map[string]*cpuQueue // of the APIs that have running or waiting requests
	overloaded map[string]time.Time // when a request of each API last waited for overloadWait
}

// cpuQueue holds the heavy evaluations of one API.
type cpuQueue struct {
	running int
	used    time.Duration   // relative to the other queues
	waiting []chan struct{} // oldest first; each is closed when it has its turn
}

func newCPUScheduler(processors int) *cpuScheduler {
	return &cpuScheduler{turns: processors + 1, queues: map[string]*cpuQueue{}, overloaded: map[string]time.Time{}}
}

// acquire waits for a turn, and reports whether it got one before the timeout or canceled.
func (s *cpuScheduler) acquire(api string, timeout time.Duration, canceled <-chan struct{}) bool {
	granted := s.enqueue(api)
	select {
	case <-granted:
		return true
	default:
	}
	overload, expired := time.After(overloadWait), time.After(timeout)
	for {
		select {
		case <-granted:
			return true
		case <-overload:
			s.noteOverload(api)
		case <-expired:
			s.noteOverload(api)
			return !s.withdraw(api, granted)
		case <-canceled:
			return !s.withdraw(api, granted)
		}
	}
}

func (s *cpuScheduler) enqueue(api string) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[api]
	if q == nil {
		q = &cpuQueue{}
		if least := s.leastUsed(func(*cpuQueue) bool { return true }); least != nil {
			q.used = least.used // being idle earns no credit
		}
		s.queues[api] = q
	}
	granted := make(chan struct{})
	q.waiting = append(q.waiting, granted)
	s.dispatch(api)
	return granted
}

// withdraw removes a request from its queue. It returns false if the request has just got its turn.
func (s *cpuScheduler) withdraw(api string, granted chan struct{}) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[api]
	i := slices.Index(q.waiting, granted)
	if i < 0 {
		return false
	}
	q.waiting = slices.Delete(q.waiting, i, i+1)
	s.dispatch(api)
	return true
}

// release ends a turn that has taken the given time.
func (s *cpuScheduler) release(api string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[api]
	q.running, q.used, s.running = q.running-1, q.used+took, s.running-1
	s.dispatch(api)
}

// dispatch hands out the free turns after the queue of an API has changed. s.mu must be held.
func (s *cpuScheduler) dispatch(api string) {
	if q := s.queues[api]; q.running+len(q.waiting) == 0 {
		delete(s.queues, api)
	}
	for s.running < s.turns {
		q := s.leastUsed(func(q *cpuQueue) bool { return len(q.waiting) > 0 && q.running < s.turns-1 })
		if q == nil {
			return
		}
		close(q.waiting[0])
		q.waiting, q.running, s.running = q.waiting[1:], q.running+1, s.running+1
	}
}

// leastUsed returns the eligible queue that has had the least time, or nil. s.mu must be held.
func (s *cpuScheduler) leastUsed(eligible func(*cpuQueue) bool) (least *cpuQueue) {
	for _, q := range s.queues {
		if eligible(q) && (least == nil || q.used < least.used) {
			least = q
		}
	}
	return least
}

func (s *cpuScheduler) noteOverload(api string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overloaded[api] = time.Now()
}

// OverloadedAPIs lists the APIs with a request that has waited more than a second for CPU time in
// the last minute. The name is empty for requests that match no API.
func (p *Pipeline) OverloadedAPIs() []string {
	s := p.cpu
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.overloaded, func(_ string, at time.Time) bool { return time.Since(at) > overloadMemory })
	return slices.Sorted(maps.Keys(s.overloaded))
}

// cpuTurn implements expr.CPU for one request.
type cpuTurn struct {
	host   *host
	began  time.Time // zero unless the request has a turn
	waited time.Duration
}

// Acquire implements expr.CPU.
func (t *cpuTurn) Acquire() bool {
	if !t.began.IsZero() {
		return true
	}
	x, asked := &t.host.x, time.Now()
	ok := x.p.cpu.acquire(t.host.state.API.ID, maxCPUWait-t.waited, x.in.Context().Done())
	t.waited += time.Since(asked)
	if ok {
		t.began = time.Now()
	}
	return ok
}

// Release implements expr.CPU. The memory account also calls it, so that a turn is not spent waiting.
func (t *cpuTurn) Release() {
	if !t.began.IsZero() {
		t.host.x.p.cpu.release(t.host.state.API.ID, time.Since(t.began))
		t.began = time.Time{}
	}
}

// Waited implements expr.CPU.
func (t *cpuTurn) Waited() time.Duration { return t.waited }
