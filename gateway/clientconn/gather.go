package clientconn

import "sync"

// gatherer collects the writes to a connection during Gather.
type gatherer struct {
	mu      sync.Mutex // held until the bytes have been sent, so that no later write overtakes them
	pending *[]byte    // nil once they have been sent
}

// add reports whether it has taken p. g may be nil.
func (g *gatherer) add(p []byte) bool {
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending != nil {
		*g.pending = append(*g.pending, p...)
	}
	return g.pending != nil
}

// Gather calls f, and then sends everything that it has written with one system call. TLS would make one for
// each 16 KiB. If sending fails, it closes the connection. It must not be used with HTTP/2.
func (c *Conn) Gather(f func()) error {
	g := &gatherer{pending: c.listener.gathered.Get()}
	c.gatherer.Store(g)
	defer c.gatherer.Store(nil)
	f()
	g.mu.Lock()
	defer g.mu.Unlock()
	b := g.pending
	_, err := directConn{c}.Write(*b)
	g.pending, *b = nil, (*b)[:0]
	c.listener.gathered.Put(b)
	if err != nil {
		_ = c.Close()
	}
	return err
}
