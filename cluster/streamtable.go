package cluster

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
)

// streamTable tracks gossip's TCP connections, and limits their number and memory use.
type streamTable struct {
	slots *limiter[string] // inbound streams per source address

	mu     sync.Mutex
	conns  map[net.Conn]bool                      // open inbound and outbound streams
	out    map[*outboundStream]context.CancelFunc // dials in progress
	bytes  int
	closed bool
}

func newStreamTable(balanced bool) *streamTable {
	slots := newLimiter[string](maxFromOne, maxStreams)
	if balanced {
		slots = newLimiter[string](maxHandshakesEach, maxHandshakes) // higher limits, because calls and relays also arrive from the load balancer's address
	}
	return &streamTable{
		slots: slots,
		conns: map[net.Conn]bool{}, out: map[*outboundStream]context.CancelFunc{},
	}
}

// accept registers a stream, or returns nil if there are too many.
func (d *streamTable) accept(c net.Conn) *inboundStream {
	d.mu.Lock()
	defer d.mu.Unlock()
	source := hostOf(c.RemoteAddr())
	if d.closed || !d.slots.acquire(source) {
		return nil
	}
	g := &inboundStream{Conn: c, table: d, source: source}
	d.conns[g] = true
	return g
}

// dialling registers a dial in progress, so that close can cancel it. It returns false if the table
// is closed.
func (d *streamTable) dialling(c *outboundStream, cancel context.CancelFunc) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	d.out[c] = cancel
	return true
}

// dialled records the end of a dial and adds the connection to the table. It returns false if the
// dial failed or the table is closed.
func (d *streamTable) dialled(c *outboundStream, opened bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.out, c)
	if d.closed || !opened {
		return false
	}
	d.conns[c] = true
	return true
}

// close closes all streams and accepts no more.
func (d *streamTable) close() {
	d.mu.Lock()
	d.closed = true
	all := slices.Collect(maps.Keys(d.conns))
	for _, cancel := range d.out {
		cancel()
	}
	d.mu.Unlock()
	for _, c := range all {
		c.Close()
	}
}

func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return host
}

// inboundStream is a gossip connection that another node opened. Its message is validated and
// buffered before memberlist reads it.
type inboundStream struct {
	net.Conn
	table  *streamTable
	source string
	data   bytes.Reader
	held   int
	once   sync.Once
}

// grow reserves n bytes of the table's memory budget, and reports whether they were available.
func (g *inboundStream) grow(n int) bool {
	g.table.mu.Lock()
	defer g.table.mu.Unlock()
	if g.table.bytes+n > maxBytes {
		return false
	}
	g.table.bytes += n
	g.held += n
	return true
}

func (g *inboundStream) Read(b []byte) (int, error) { return g.data.Read(b) }

// Close closes the stream and releases its memory.
func (g *inboundStream) Close() error {
	g.Conn.Close()
	g.release()
	return nil
}

// release removes the stream from the table without closing it.
func (g *inboundStream) release() {
	g.once.Do(func() {
		d := g.table
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.conns, g)
		d.bytes -= g.held
		d.slots.release(g.source)
	})
}

// outboundStream is a gossip connection that this node opened. Read validates the response before
// memberlist sees it (see guard).
type outboundStream struct {
	net.Conn
	transport *transport
	data      bytes.Reader
	read      bool
}

func (d *outboundStream) Read(b []byte) (int, error) {
	if !d.read {
		d.read = true
		answer, err := d.transport.guard.readStream(d.Conn, false, func(int) bool { return true })
		if err != nil {
			if _, ok := errors.AsType[refusal](err); ok {
				d.transport.refused("answer", d.RemoteAddr().String(), err)
			}
			return 0, err
		}
		d.data.Reset(answer)
	}
	return d.data.Read(b)
}

func (d *outboundStream) Close() error {
	d.transport.table.mu.Lock()
	delete(d.transport.table.conns, d)
	d.transport.table.mu.Unlock()
	return d.Conn.Close()
}
