package backend

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"meridian/gateway/record"
)

// Limits on pinned connections. When one is reached, the least recently used connection
// is closed, and its client has to log in again.
const (
	maxPins        = 4096
	maxPinsPerConn = 64
)

// pin is a backend connection that belongs to one client, because it has carried
// connection-based credentials such as NTLM.
type pin struct {
	client  record.Client
	backend string
	origin  *origin
	address *address
	version httpVersion
	conns   *connPool // holds at most one connection

	lastUse time.Time // guarded by pinTable.mu
}

// obsolete reports whether the pin's backend or address no longer exists.
func (p *pin) obsolete() bool { return p.address.removed.Load() || p.origin.retired.Load() }

// pinTable holds all pins.
type pinTable struct {
	mu     sync.Mutex
	byConn map[record.ConnID][]*pin // most recently used first
	order  *simplelru.LRU[*pin, struct{}]
}

func newPinTable() pinTable {
	order, _ := simplelru.NewLRU[*pin, struct{}](maxPins, nil) // fails only if the size is not positive
	return pinTable{byConn: map[record.ConnID][]*pin{}, order: order}
}

// of returns the usable pins of a client, most recently used first.
func (t *pinTable) of(client record.Client) (pins []*pin) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.byConn[client.Conn] {
		if p.client == client && !p.obsolete() {
			pins = append(pins, p)
		}
	}
	return pins
}

// obtain returns the connection pool that is pinned to a client, and creates it if
// necessary. It replaces a pin to another address of the same origin.
func (t *pinTable) obtain(client record.Client, e *endpoint, a *address, v httpVersion, now time.Time) *connPool {
	o := e.origin
	fresh := &pin{client: client, backend: e.name, origin: o, address: a, version: v}
	var removed *pin
	t.mu.Lock()
	p := fresh
	own := t.byConn[client.Conn]
	switch i := slices.IndexFunc(own, func(p *pin) bool { return p.client == client && p.origin == o && p.version == v }); {
	case i >= 0 && own[i].address == a:
		p = t.unlink(own[i])
	case i >= 0:
		removed = t.unlink(own[i])
	case len(own) >= maxPinsPerConn:
		removed = t.unlink(own[len(own)-1])
	case t.order.Len() >= maxPins:
		oldest, _, _ := t.order.GetOldest()
		removed = t.unlink(oldest)
	}
	if p == fresh {
		p.conns = &connPool{transport: o.newTransport(a, v)}
		if v == http1 {
			p.conns.turn = make(chan struct{}, 1)
		}
	}
	t.link(p, now)
	t.mu.Unlock()
	if removed != nil {
		removed.conns.retire()
	}
	return p.conns
}

// link adds p as the most recently used pin. The caller holds mu.
func (t *pinTable) link(p *pin, now time.Time) {
	p.lastUse = now
	t.order.Add(p, struct{}{})
	t.byConn[p.client.Conn] = slices.Insert(t.byConn[p.client.Conn], 0, p)
}

// unlink removes p from the table and returns it. The caller holds mu.
func (t *pinTable) unlink(p *pin) *pin {
	t.order.Remove(p)
	id := p.client.Conn
	if t.byConn[id] = slices.DeleteFunc(t.byConn[id], func(q *pin) bool { return q == p }); len(t.byConn[id]) == 0 {
		delete(t.byConn, id)
	}
	return p
}

// removeClient removes and closes the pins of a client connection.
func (t *pinTable) removeClient(id record.ConnID) {
	t.mu.Lock()
	removed := slices.Clone(t.byConn[id])
	t.removeAndUnlock(removed)
}

// expire removes and closes the pins that are obsolete, or that have been idle for their
// backend's idle timeout.
func (t *pinTable) expire(now time.Time) {
	var removed []*pin
	t.mu.Lock()
	for _, pins := range t.byConn {
		for _, p := range pins {
			if p.conns.users.Load() > 0 {
				p.lastUse = now
			}
			if p.obsolete() || now.Sub(p.lastUse) >= p.origin.config.timeouts.Idle {
				removed = append(removed, p)
			}
		}
	}
	t.removeAndUnlock(removed)
}

// removeAndUnlock removes pins from the table, releases mu and then closes their
// connections.
func (t *pinTable) removeAndUnlock(pins []*pin) {
	for _, p := range pins {
		t.unlink(p)
	}
	t.mu.Unlock()
	for _, p := range pins {
		p.conns.retire()
	}
}

func (t *pinTable) len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.order.Len()
}
