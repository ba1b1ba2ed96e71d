package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// limitedListener is a listener with a limit of open connections. At the limit
// a new one replaces another, so that many connections lock no caller out.
type limitedListener struct {
	net.Listener
	limit  int
	beyond bool // bound beyond loopback

	mu      sync.Mutex
	members map[*member]struct{}
}

// member is a connection of a limitedListener.
type member struct {
	net.Conn
	listener *limitedListener
	busy     bool      // a request is being handled; guarded by listener.mu
	since    time.Time // of its opening or of the last begin or end of a request; guarded by listener.mu
}

func newLimitedListener(l net.Listener, limit int) *limitedListener {
	return &limitedListener{Listener: l, limit: limit, members: make(map[*member]struct{}, limit)}
}

// Accept returns the next connection, and closes another one at the limit.
func (c *limitedListener) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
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

// victim returns the connection to close, nil if there is room: of those
// without a request the one that has been idle longest. If requests take up
// more than three quarters of the connections, it is the oldest of these.
// Callers hold mu.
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

// Close closes the connection and frees its place.
func (m *member) Close() error {
	m.listener.mu.Lock()
	delete(m.listener.members, m)
	m.listener.mu.Unlock()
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
