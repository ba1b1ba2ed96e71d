package gateway

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/gateway/sampling"
	"meridian/internal/bufpool"
	"meridian/internal/network/arrivals"
	"meridian/internal/network/rawio"
)

// connCounters holds the connection counters and penalties that all listeners share.
type connCounters struct {
	open              atomic.Int64
	rejected          atomic.Uint64
	floodCloses       atomic.Uint64 // connections closed for sending too many control frames
	resetCloses       atomic.Uint64 // connections closed for resetting most of their requests
	proxyHeaderErrors atomic.Uint64 // connections closed for an invalid, late or untrusted PROXY protocol header
	flushing          sync.Map      // set of *conn that were closed, but are still sending their pending frames
	arrivals          arrivals.Log
	penalties
}

// Arrivals returns the record of when connections last arrived.
func (g *Gateway) Arrivals() *arrivals.Log { return &g.stats.conns.arrivals }

// maxUnsent limits how much response data the kernel buffers beyond the client's
// receive window. The default is several megabytes, which would delay the detection of
// a client that has stopped reading.
const maxUnsent = 128 << 10

// limitedListener limits the number of open connections, and closes further ones
// immediately. It is safe to call Close more than once.
type limitedListener struct {
	net.Listener
	limits        Limits
	trusted       []netip.Prefix
	samples       sampling.Sink
	backups       map[netip.Addr]*Backup
	open          atomic.Int64 // open connections of this listener
	shared        *connCounters
	overheadLimit int64                // overhead limit of each connection's frameBudget
	proxy         *proxyAcceptor       // nil unless the listener expects the PROXY protocol
	frames        bufpool.Pool[[]byte] // buffers for conn.combiner
	once          sync.Once
	err           error
}

func newLimitedListener(l net.Listener, o Options, shared *connCounters) *limitedListener {
	return &limitedListener{
		Listener: l, limits: o.Limits, trusted: o.Trusted, samples: o.Samples, backups: o.Routed.Backups,
		shared: shared, overheadLimit: maxOverhead,
	}
}

// Accept implements net.Listener.
func (c *limitedListener) Accept() (net.Conn, error) {
	if c.proxy != nil {
		return c.proxy.accept()
	}
	next, err := c.acceptSocket()
	if err != nil {
		return nil, err
	}
	return next, nil
}

// acceptSocket returns the next connection that is within the limit.
func (c *limitedListener) acceptSocket() (*conn, error) {
	for {
		raw, err := c.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c.open.Load() >= int64(c.limits.Connections) {
			c.shared.rejected.Add(1)
			_ = raw.Close()
			continue
		}
		return c.wrap(raw), nil
	}
}

// Close implements net.Listener.
func (c *limitedListener) Close() error {
	c.once.Do(func() {
		c.err = c.Listener.Close()
		if c.proxy != nil {
			c.proxy.close()
		}
	})
	return c.err
}

func (c *limitedListener) wrap(raw net.Conn) *conn {
	c.open.Add(1)
	c.shared.open.Add(1)
	out := &conn{Conn: raw, stream: rawio.Stream(raw), listener: c, opened: time.Now(), recycleOrder: rand.Float64()}
	from := addrOf(raw.RemoteAddr())
	out.setClient(from)
	out.findBackup(c.backups)
	c.shared.arrivals.Note(from.Addr(), out.opened)
	if tcp, ok := raw.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(limitUnsent)
		}
	}
	return out
}

// setClient sets the client's address and everything that depends on it.
func (c *conn) setClient(client netip.AddrPort) {
	c.client, c.address = client, client.Addr().String()
	if c.trusted = containsAddr(c.listener.trusted, client.Addr()); !c.trusted {
		c.penalty = c.listener.shared.remaining(client.Addr(), c.opened)
	}
}

// nearlyFull reports whether the listener has used 90 % of its connection limit, above
// which keep-alive is disabled.
func (c *limitedListener) nearlyFull() bool { return c.open.Load()*10 > int64(c.limits.Connections)*9 }

// conn is an accepted client connection. Any write to it fails if it makes no progress
// within Limits.Stall.
type conn struct {
	net.Conn
	stream           io.ReadWriter // reads from and writes to Conn, at a lower cost
	listener         *limitedListener
	opened           time.Time
	client           netip.AddrPort // the socket's peer, or the client in the PROXY protocol header
	address          string         // the client's IP address as text
	trusted          bool           // the client is a trusted proxy, so its forwarding headers are honored
	statusOnly       bool           // the PROXY protocol header is missing, so only the status paths are served
	backup           *Backup        // nil unless the client has connected to the address of another gateway
	recycleOrder     float64        // position in each recycleRound, in [0, 1)
	askedToClose     atomic.Bool    // the client was asked to close the connection and go elsewhere
	deadlineSetAt    atomic.Int64   // when Write last set the write deadline, in nanoseconds since opened
	closed           atomic.Bool
	penalty          time.Duration // delay before the first read
	forwarded        atomic.Pointer[cachedElement]
	combiner         atomic.Pointer[rawio.Combiner] // set by the first HTTP/2 request
	pins             connPins
	budget           frameBudget
	resets           resetCounter
	quiet            quietCloser
	explicitDeadline atomic.Bool // the write deadline was set through SetWriteDeadline rather than by Write
	sampled          atomic.Bool // the peer is a real client, so its round-trip time is measured
	schedule         sampling.Schedule
}

// cachedElement caches the Forwarded header element of a connection, which is usually
// the same for all its requests.
type cachedElement struct{ host, scheme, text string }

// forwardedElement returns the Forwarded header element for the connection's client.
func (c *conn) forwardedElement(host, scheme string) string {
	if last := c.forwarded.Load(); last != nil && last.host == host && last.scheme == scheme {
		return last.text
	}
	host = strings.Clone(host) // otherwise an idle connection would keep the whole request head in memory
	element := &cachedElement{host, scheme, forwardedElement(c.client.Addr(), host, scheme)}
	c.forwarded.Store(element)
	return element.text
}

// Read implements net.Conn. It closes the connection if the client sends too many
// control frames.
func (c *conn) Read(p []byte) (int, error) {
	if c.penalty > 0 {
		time.Sleep(c.penalty)
		c.penalty = 0
	}
	n, err := c.stream.Read(p)
	if n > 0 && c.overBudget(n) {
		c.closeForAbuse(&c.listener.shared.floodCloses)
		return 0, errControlFrameFlood
	}
	return n, err
}

// combineWrites makes the connection send several HTTP/2 frames with one system call.
func (c *conn) combineWrites() {
	if c.combiner.Load() == nil {
		c.combiner.CompareAndSwap(nil, rawio.NewCombiner(directConn{c}, &c.listener.frames))
	}
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if combiner := c.combiner.Load(); combiner != nil {
		return combiner.Write(p)
	}
	return directConn{c}.Write(p)
}

// directConn bypasses the combiner of a conn.
type directConn struct{ *conn }

// Write implements net.Conn. It renews the write deadline only after a quarter of
// Limits.Stall has passed, so most writes cost just a clock read.
func (c directConn) Write(p []byte) (int, error) {
	stall := c.listener.limits.Stall
	age := time.Since(c.opened)
	c.resample(age)
	if last := c.deadlineSetAt.Load(); (last == 0 || age-time.Duration(last) > stall/4) && !c.explicitDeadline.Load() {
		c.deadlineSetAt.Store(int64(max(1, age)))
		if err := c.Conn.SetWriteDeadline(c.opened.Add(age + stall)); err != nil {
			return 0, err
		}
	}
	if len(p) >= bytesPerUpdateByte {
		c.budget.credit(int64(len(p) / bytesPerUpdateByte))
	}
	n, err := c.stream.Write(p)
	if t, ok := c.Conn.(*net.TCPConn); ok && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = t.SetLinger(0) // make the kernel discard the unsent data on close, instead of retrying for minutes
	}
	return n, err
}

// SyscallConn implements syscall.Conn, so that the connection can be parked while it is
// idle.
func (c *conn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// SetWriteDeadline implements net.Conn. net/http clears the deadline after each
// response. That is ignored for a deadline that Write set, because the next response
// may start before Write renews it.
func (c *conn) SetWriteDeadline(t time.Time) error {
	if c.combiner.Load() != nil {
		return nil // TLS sets an expired deadline when it closes, which would discard the pending frames
	}
	switch before := c.explicitDeadline.Swap(!t.IsZero()); {
	case before && t.IsZero():
		c.deadlineSetAt.Store(0)
	case t.IsZero():
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// Close implements net.Conn.
func (c *conn) Close() error {
	if combiner := c.combiner.Load(); combiner != nil {
		_ = c.SetReadDeadline(time.Unix(1, 0))                         // reads must end even if the socket stays open for the pending frames
		if c.listener.shared.flushing.Store(c, nil); c.closed.Load() { // markClosed may have run before Store
			c.listener.shared.flushing.Delete(c)
		}
		return combiner.Close()
	}
	return directConn{c}.Close()
}

// Close implements net.Conn.
func (c directConn) Close() error {
	c.markClosed()
	return c.Conn.Close()
}

// markClosed removes the connection from the counts of open connections. It returns
// true only the first time.
func (c *conn) markClosed() bool {
	first := !c.closed.Swap(true)
	if first {
		c.listener.open.Add(-1)
		c.listener.shared.open.Add(-1)
		c.listener.shared.flushing.Delete(c)
		c.pins.release()
	}
	return first
}

// CloseWrite half-closes the connection. Whatever arrives afterwards belongs to a tunnel or
// to a refused upload.
func (c *conn) CloseWrite() error {
	c.budget.disable()
	return closeWrite(c.Conn)
}

// addrOf converts a *net.TCPAddr to a netip.AddrPort. For other types it returns the
// zero value.
func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := t.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}
