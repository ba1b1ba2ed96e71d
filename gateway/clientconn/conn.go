package clientconn

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/gateway/headers"
	"meridian/gateway/sampling"
	"meridian/gateway/tunnel"
	"meridian/internal/network/rawio"
)

// Conn is an accepted client connection. Any write to it fails if it makes no progress
// within Options.Stall. The exported fields must not be modified.
type Conn struct {
	net.Conn
	Client     netip.AddrPort // the socket's peer, or the client in the PROXY protocol header
	Address    string         // the client's IP address as text
	Trusted    bool           // the client is a trusted proxy, so its forwarding headers are honored
	StatusOnly bool           // the PROXY protocol header is missing, so only the status paths are served
	Backup     *Backup        // nil unless the client has connected to the address of another gateway

	stream           io.ReadWriter // reads from and writes to Conn, at a lower cost
	listener         *Listener
	opened           time.Time
	recycleOrder     float64      // position in each recycleRound, in [0, 1)
	askedToClose     atomic.Bool  // the client was asked to close the connection and go elsewhere
	deadlineSetAt    atomic.Int64 // when Write last set the write deadline, in nanoseconds since opened
	closed           atomic.Bool
	onClose          atomic.Pointer[func()]
	penalty          time.Duration // delay before the first read
	forwarded        atomic.Pointer[cachedElement]
	combiner         atomic.Pointer[rawio.Combiner] // set by the first HTTP/2 request
	gatherer         atomic.Pointer[gatherer]       // nil except during Gather
	pins             connPins
	requests         openRequests
	budget           frameBudget
	resets           resetCounter
	quiet            quietCloser
	explicitDeadline atomic.Bool // the write deadline was set through SetWriteDeadline rather than by Write
	sampled          atomic.Bool // the peer is a real client, so its round-trip time is measured
	schedule         sampling.Schedule
}

// connKey is the context key of a request's *Conn.
type connKey struct{}

// NewContext implements http.Server.ConnContext. It makes the *Conn available to
// handlers.
func NewContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, rawio.Innermost(c))
}

// Of returns the connection on which a request has arrived.
func Of(r *http.Request) *Conn { return r.Context().Value(connKey{}).(*Conn) }

// cachedElement caches the Forwarded header element of a connection, which is usually
// the same for all its requests.
type cachedElement struct{ host, scheme, text string }

// ForwardedElement returns the Forwarded header element for the connection's client.
func (c *Conn) ForwardedElement(host, scheme string) string {
	if last := c.forwarded.Load(); last != nil && last.host == host && last.scheme == scheme {
		return last.text
	}
	host = strings.Clone(host) // otherwise an idle connection would keep the whole request head in memory
	element := &cachedElement{host, scheme, headers.ForwardedElement(c.Client.Addr(), host, scheme)}
	c.forwarded.Store(element)
	return element.text
}

// Read implements net.Conn. It closes the connection if the client sends too many
// control frames.
func (c *Conn) Read(p []byte) (int, error) {
	if c.penalty > 0 {
		time.Sleep(c.penalty)
		c.penalty = 0
	}
	n, err := c.stream.Read(p)
	if n > 0 && c.overBudget(n) {
		c.closeForAbuse(&c.listener.group.FloodCloses)
		return 0, errControlFrameFlood
	}
	return n, err
}

// BeginRequest must be called for each request. From the first one over HTTP/2, the connection sends
// several frames with one system call.
func (c *Conn) BeginRequest(r *http.Request) {
	c.creditRequest(r)
	if r.ProtoMajor == 2 && r.Method != "PRI" && c.combiner.Load() == nil {
		c.combiner.CompareAndSwap(nil, rawio.NewCombiner(directConn{c}, &c.listener.frames))
	}
}

// Hijacked records that the connection has become a tunnel.
func (c *Conn) Hijacked() {
	c.budget.disable()
	c.deadlineSetAt.Store(0) // Hijack has cleared the deadlines
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	if combiner := c.combiner.Load(); combiner != nil {
		return combiner.Write(p)
	}
	if c.gatherer.Load().add(p) {
		return len(p), nil
	}
	return directConn{c}.Write(p)
}

// minProgress is the number of bytes of a large write after which it gets another Options.Stall.
const minProgress = 32 << 10

// directConn bypasses the combiner of a conn.
type directConn struct{ *Conn }

// Write implements net.Conn. It renews the write deadline only after a quarter of
// Options.Stall has passed, so most writes cost just a clock read.
func (d directConn) Write(p []byte) (int, error) {
	c := d.Conn
	stall := c.listener.Stall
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
	if n >= minProgress && errors.Is(err, os.ErrDeadlineExceeded) && !c.explicitDeadline.Load() {
		more, err := d.Write(p[n:])
		return n + more, err
	}
	if t, ok := c.Conn.(*net.TCPConn); ok && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = t.SetLinger(0) // make the kernel discard the unsent data on close, instead of retrying for minutes
	}
	return n, err
}

// SyscallConn implements syscall.Conn, so that a poller can watch the connection.
func (c *Conn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := rawio.Innermost(c.Conn).(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// SetWriteDeadline implements net.Conn. net/http clears the deadline after each
// response. That is ignored for a deadline that Write set, because the next response
// may start before Write renews it.
func (c *Conn) SetWriteDeadline(t time.Time) error {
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
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	if combiner := c.combiner.Load(); combiner != nil {
		_ = c.SetReadDeadline(time.Unix(1, 0))                        // reads must end even if the socket stays open for the pending frames
		if c.listener.group.flushing.Store(c, nil); c.closed.Load() { // markClosed may have run before Store
			c.listener.group.flushing.Delete(c)
		}
		return combiner.Close()
	}
	return directConn{c}.Close()
}

// Close implements net.Conn.
func (d directConn) Close() error {
	c := d.Conn
	c.markClosed()
	err := c.Conn.Close()
	if f := c.onClose.Load(); f != nil {
		(*f)()
	}
	return err
}

// OnClose arranges for f to be called after this process has closed the socket, which a poller does not report.
func (c *Conn) OnClose(f func()) { c.onClose.Store(&f) }

// markClosed removes the connection from the counts of open connections. It returns
// true only the first time.
func (c *Conn) markClosed() bool {
	first := !c.closed.Swap(true)
	if first {
		c.listener.open.Add(-1)
		c.listener.group.Open.Add(-1)
		c.listener.group.flushing.Delete(c)
		c.unpin()
	}
	return first
}

// CloseWrite half-closes the connection. Whatever arrives afterwards belongs to a tunnel or
// to a refused upload.
func (c *Conn) CloseWrite() error {
	c.budget.disable()
	return tunnel.CloseWrite(c.Conn)
}

// Sample measures the client's round-trip time on the first request, and again whenever a sample is
// due. skipReason is then asked whether the peer is something other than a real client.
func (c *Conn) Sample(now time.Time, skipReason func() (sampling.Reason, bool)) {
	sink := c.listener.group.opts.Samples
	if !c.schedule.Due(sink, now.Sub(c.opened)) {
		return
	}
	reason, skip := skipReason()
	c.sampled.Store(!skip)
	if skip {
		sink.Skip(reason)
	} else {
		sampling.Take(sink, c.Client.Addr(), c.Conn)
	}
}

// resample measures the round-trip time of a connection that is active without new
// requests, such as a WebSocket or a gRPC stream.
func (c *Conn) resample(age time.Duration) {
	if c.sampled.Load() && c.schedule.Due(c.listener.group.opts.Samples, age) {
		sampling.Take(c.listener.group.opts.Samples, c.Client.Addr(), c.Conn)
	}
}
