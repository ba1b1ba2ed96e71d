package peerlink

import (
	"slices"
	"sync"
	"time"
)

// Ejection of relay peers. After three consecutive connection failures, a node gets no
// relayed requests for ten seconds. After that, one request at a time is let through to
// probe it. The ejection ends early if the node starts to respond to pings again.
const (
	EjectAfter   = 3
	EjectFor     = 10 * time.Second
	probeLease   = 10 * time.Second // a probe that has no result after this long is abandoned
	maxPeers     = 1024
	unknownWait  = 5 * time.Second // wait that is recommended if a node is unknown
	minRetryWait = time.Second     // shortest wait that is recommended to clients
)

// peerHealth tracks the connection failures to one node.
type peerHealth struct {
	mu           sync.Mutex
	fails        int       // consecutive connection failures
	ejectedUntil time.Time // zero if the node is not ejected
	probeExpiry  time.Time // when the running probe expires; zero if there is none

	ping  *Ping // the latest one, or nil
	conns []*relayConn
}

// track adds a connection to those that openConns returns. c may be nil.
func (m *peerHealth) track(c *relayConn) {
	if c == nil || c.tracked.Swap(true) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = append(m.conns, c)
}

// openConns forgets the connections that have been closed, and returns the others.
func (m *peerHealth) openConns() []*relayConn {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = slices.DeleteFunc(m.conns, func(c *relayConn) bool { return c.closed.Load() })
	return slices.Clone(m.conns)
}

// admit reports whether a request may be relayed to the node, and if not, how long to
// wait. Every admitted request must call release.
func (m *peerHealth) admit(now time.Time) (wait time.Duration, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.ejectedUntil.IsZero():
		return 0, true
	case now.Before(m.ejectedUntil):
		return m.ejectedUntil.Sub(now), false
	case now.Before(m.probeExpiry):
		return minRetryWait, false
	}
	m.probeExpiry = now.Add(probeLease)
	return 0, true
}

// connected records that the node is reachable.
func (m *peerHealth) connected() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fails, m.ejectedUntil, m.probeExpiry = 0, time.Time{}, time.Time{}
}

// failed records a failed connection.
func (m *peerHealth) failed(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fails++
	m.probeExpiry = time.Time{}
	if m.fails >= EjectAfter {
		m.ejectedUntil = now.Add(EjectFor)
	}
}

// release allows the next probe if this request ended without connecting, for example
// because its client disconnected.
func (m *peerHealth) release(connected bool) {
	if connected {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probeExpiry = time.Time{}
}

// retryAfter returns how long the node remains ejected, but at least minRetryWait.
func (m *peerHealth) retryAfter(now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(minRetryWait, m.ejectedUntil.Sub(now))
}
