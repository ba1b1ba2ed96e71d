package gateway

import (
	"sync"
	"time"
)

// Ejection of members of @locations: after three failed connections in a row a
// node gets no requests for ten seconds; then one request at a time probes it.
const (
	ejectAfter  = 3
	ejectFor    = 10 * time.Second
	probeLease  = 10 * time.Second // after which a probe without a result is given up
	maxMembers  = 1024
	healthyWait = time.Second // recommended wait if no member is ejected
)

// members are the nodes that requests were relayed to.
type members struct {
	mu sync.RWMutex
	m  map[string]*member
}

func newMembers() *members { return &members{m: map[string]*member{}} }

func (s *members) of(node string) *member {
	s.mu.RLock()
	m := s.m[node]
	s.mu.RUnlock()
	if m != nil {
		return m
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.m[node] == nil {
		if len(s.m) >= maxMembers {
			clear(s.m) // drops nodes that no longer exist; the state of the others is soon rebuilt
		}
		s.m[node] = &member{}
	}
	return s.m[node]
}

// member is the state of the connections to one node.
type member struct {
	mu     sync.Mutex
	fails  int       // failed connections in a row
	out    time.Time // ejected until then; zero: not ejected
	probed time.Time // half-open: end of the current probe's lease; zero: no probe
}

// admit reports whether a request may use the member, otherwise how long to
// wait. Every admitted request must call release.
func (m *member) admit(now time.Time) (wait time.Duration, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.out.IsZero():
		return 0, true
	case now.Before(m.out):
		return m.out.Sub(now), false
	case now.Before(m.probed):
		return healthyWait, false
	}
	m.probed = now.Add(probeLease)
	return 0, true
}

// connected records that the node is reachable.
func (m *member) connected() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fails, m.out, m.probed = 0, time.Time{}, time.Time{}
}

// failed records a failed connection.
func (m *member) failed(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fails++
	m.probed = time.Time{}
	if m.fails >= ejectAfter {
		m.out = now.Add(ejectFor)
	}
}

// release ends the lease of a probe without a result, for example because its
// client has gone.
func (m *member) release(connected bool) {
	if connected {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probed = time.Time{}
}

// rest returns how long the node remains ejected.
func (m *member) rest(now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(healthyWait, m.out.Sub(now))
}
