package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"

	"meridian/internal/network/fdlimit"
)

// limitedListener limits the number of open connections. At the limit, a new connection
// evicts an existing one, so that a flood of connections cannot lock callers out.
type limitedListener struct {
	net.Listener
	reserve *fdlimit.Reserve
	limit   int
	beyond  bool // bound to a non-loopback address

	mu      sync.Mutex
	members map[*member]struct{}
}

// member is a connection of a limitedListener.
type member struct {
	net.Conn
	listener *limitedListener
	busy     bool      // a request is being handled; guarded by listener.mu
	since    time.Time // when the connection opened, or a request last began or ended; guarded by listener.mu
}

// reservedFiles is how many connections a listener can have while the process has no other file
// descriptors.
const reservedFiles = 8

func newLimitedListener(l net.Listener, limit int) *limitedListener {
	return &limitedListener{
		Listener: l, reserve: fdlimit.NewReserve(reservedFiles), limit: limit, members: make(map[*member]struct{}, limit),
	}
}

// Close closes the listener and frees its reserve.
func (c *limitedListener) Close() error {
	c.reserve.Close()
	return c.Listener.Close()
}

// Accept returns the next connection, and closes another one at the limit.
func (c *limitedListener) Accept() (net.Conn, error) {
	conn, err := c.reserve.Accept(c.Listener)
	if err != nil {
		return nil, err
	}
	m := &member{Conn: conn, listener: c, since: time.Now()}
	c.mu.Lock()
	victim := c.victim()
	delete(c.members, victim)
	c.members[m] = struct{}{}
	c.mu.Unlock()
	if victim != nil {
		_ = victim.Conn.Close()
	}
	return m, nil
}

// victim returns the connection to evict, or nil if there is room. It picks the
// connection that has been idle longest. If more than three quarters of the connections
// are busy, it picks the oldest busy one instead. The caller must hold mu.
func (c *limitedListener) victim() *member {
	if len(c.members) < c.limit {
		return nil
	}
	var idle, busy *member
	waiting := 0
	for m := range c.members {
		if m.busy {
			busy = older(busy, m)
			continue
		}
		waiting++
		idle = older(idle, m)
	}
	if busy == nil || idle != nil && waiting >= c.limit/4 {
		return idle
	}
	return busy
}

func older(a, b *member) *member {
	if a == nil || b.since.Before(a.since) {
		return b
	}
	return a
}

// Close closes the connection and frees its slot.
func (m *member) Close() error {
	m.listener.mu.Lock()
	delete(m.listener.members, m)
	m.listener.mu.Unlock()
	defer m.listener.reserve.Refill()
	return m.Conn.Close()
}

// memberAt returns the limitedListener's member for a connection, with or
// without TLS.
func memberAt(conn net.Conn) (*member, bool) {
	if c, ok := conn.(*tls.Conn); ok {
		conn = c.NetConn()
	}
	m, ok := conn.(*member)
	return m, ok
}

// noteState is an http.Server's ConnState.
func noteState(conn net.Conn, state http.ConnState) {
	m, ok := memberAt(conn)
	if !ok {
		return
	}
	m.listener.mu.Lock()
	defer m.listener.mu.Unlock()
	m.busy, m.since = state == http.StateActive, time.Now()
}
