package clientconn

import (
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Limits on overhead, which is received data that belongs to neither a request nor a
// body: HTTP/2 pings, settings, window updates and padding. net/http limits the replies
// that it queues for a client that does not read them, but it would reply forever to a
// client that does. Keepalive pings at any reasonable rate stay within these limits, also on idle
// connections and during long streams.
const (
	MaxOverhead        = 2 << 20     // must exceed the 1 MiB that may sit unread in the HTTP/2 window
	MaxOverheadNoBody  = 128 << 10   // limit while no body is expected, on top of two maximum-size headers
	handlerStartGrace  = time.Second // how long a handler may take to start reading a body
	streamWindow       = 1 << 20     // flow-control window of a stream in net/http
	overheadPerSecond  = 16 << 10    // rate at which overhead is forgiven, equal to 963 pings per second
	frameAllowance     = 64          // framing allowed per read of a body
	requestAllowance   = 512         // framing allowed per request, on top of its headers
	messageAllowance   = 128         // allowed per write of a gRPC response, to which clients reply with a ping to estimate bandwidth
	bytesPerUpdateByte = 32          // response bytes that justify one byte of window updates
)

var errControlFrameFlood = errors.New("the client sent too many control frames")

// frameBudget detects floods of control frames on one connection. Every received byte
// is charged to it, and bytes are credited back once they turn out to belong to a
// request or a body. What remains is overhead. The zero value is ready to use.
type frameBudget struct {
	overhead      atomic.Int64
	forgivenUntil atomic.Int64 // time up to which overhead has been forgiven, in nanoseconds since the connection was opened
	disabled      atomic.Bool
	openBodies    atomic.Int64 // number of HTTP/2 request bodies that have not been fully read
	http1         atomic.Bool  // the connection uses HTTP/1, which has no control frames
}

// charge adds n received bytes and reports whether the overhead exceeds limit.
func (b *frameBudget) charge(n int64, opened time.Time, limit int64) bool {
	if b.overhead.Add(n) <= limit || b.disabled.Load() {
		return false
	}
	age := int64(time.Since(opened))
	b.credit((age - b.forgivenUntil.Swap(age)) * overheadPerSecond / int64(time.Second))
	return b.overhead.Load() > limit
}

// overBudget charges n received bytes and reports whether the client has sent too much
// overhead. The higher of the two limits applies only while a body is expected.
func (c *Conn) overBudget(n int) bool {
	if !c.budget.charge(int64(n), c.opened, c.listener.noBodyLimit()) {
		return false
	}
	return c.budget.charge(0, c.opened, c.listener.OverheadLimit) ||
		!c.budget.withinLimit(c.listener.noBodyLimit()) && !c.awaitHandler()
}

// withinLimit reports whether the overhead is at most noBodyLimit, or that limit does
// not apply.
func (b *frameBudget) withinLimit(noBodyLimit int64) bool {
	return b.openBodies.Load() > 0 || b.http1.Load() || b.disabled.Load() || b.overhead.Load() <= noBodyLimit
}

// awaitHandler gives a handler that has not started yet a moment to account for the
// received data, and reports whether one did.
func (c *Conn) awaitHandler() bool {
	tick := time.Tick(handlerStartGrace / 100)
	for begin := time.Now(); !c.budget.withinLimit(c.listener.noBodyLimit()); <-tick {
		if c.closed.Load() || time.Since(begin) > handlerStartGrace {
			return false
		}
	}
	return true
}

// noBodyLimit returns the overhead limit of a connection on which no body is expected.
func (c *Listener) noBodyLimit() int64 {
	return min(c.OverheadLimit, MaxOverheadNoBody+2*int64(c.group.opts.HeaderBytes))
}

// credit subtracts n bytes that belonged to a request or a body. It does not go below
// zero, so a client cannot save up credit.
func (b *frameBudget) credit(n int64) {
	if n > 0 && b.overhead.Load() > 0 && b.overhead.Add(-n) < 0 {
		b.overhead.Store(0)
	}
}

// frameHeaderSize is the worst-case framing overhead per byte of a body, which occurs
// when each byte is sent in a separate HTTP/2 frame. Chunked encoding has less.
const frameHeaderSize = 9

// ExpectBodies changes the number of HTTP/2 request bodies of which more may arrive.
func (c *Conn) ExpectBodies(delta int64) { c.budget.openBodies.Add(delta) }

// CreditBody records that n bytes of a request body were read.
func (c *Conn) CreditBody(n int) { c.budget.credit(int64(n + n*frameHeaderSize + frameAllowance)) }

// CreditMessage records a write of a gRPC response.
func (c *Conn) CreditMessage() { c.budget.credit(messageAllowance) }

// CreditUnreadBody credits one stream window for a body that will not be read to its
// end, because the client may still send that much of it.
func (c *Conn) CreditUnreadBody() {
	if c.budget.overhead.Add(-streamWindow) < -streamWindow {
		c.budget.overhead.Store(-streamWindow)
	}
}

// disable turns the budget off. It is used when the connection becomes a tunnel.
func (b *frameBudget) disable() { b.disabled.Store(true) }

// creditRequest credits the size of r's headers. On an HTTP/1 connection it clears the
// overhead instead.
func (c *Conn) creditRequest(r *http.Request) {
	if r.ProtoMajor < 2 {
		c.budget.overhead.Store(0)
		c.budget.http1.Store(true)
		return
	}
	size := requestAllowance + len(r.RequestURI)
	for name, values := range r.Header {
		for _, v := range values {
			size += len(name) + len(v) + 8
		}
	}
	c.budget.credit(int64(size))
}

// Limits on HTTP/2 requests that are reset shortly after they start. Browsers do this
// when the user leaves a page, but so does an attacker who wants the server to start
// work in vain ("rapid reset", CVE-2023-44487).
const (
	quickReset = time.Second
	FreeResets = 200
	resetRatio = 2 // beyond FreeResets, at most one in this many requests may be reset
)

// resetCounter counts the requests of one HTTP/2 connection, and how many of them were
// reset quickly. The zero value is ready to use.
type resetCounter struct {
	requests, quick atomic.Int64
}

// EndStream counts a finished HTTP/2 request, and closes the connection if the client
// resets most of its requests.
func (c *Conn) EndStream(took time.Duration, reset bool) {
	all := c.resets.requests.Add(1)
	if !reset || took >= quickReset {
		return
	}
	if quick := c.resets.quick.Add(1); quick > FreeResets && quick*resetRatio > all {
		c.closeForAbuse(&c.listener.group.ResetCloses)
	}
}

// closeForAbuse closes the connection of an abusive client and increments the counter
// reason. Several requests on the connection may call it concurrently.
func (c *Conn) closeForAbuse(reason *atomic.Uint64) {
	if !c.markClosed() {
		return
	}
	if !c.Trusted { // a penalty would also hit the proxy's other clients
		c.listener.group.penalties.add(c.Client.Addr(), time.Now())
	}
	reason.Add(1)
	_ = directConn{c}.Close() // this also ends the other requests on it
}

// Penalty is how long new connections from a network are delayed after one of its
// connections was closed for abuse, so that reconnecting immediately gains nothing.
// Other clients in the network are delayed too, but only on new connections.
const (
	Penalty      = time.Second
	maxPenalties = 1024 // number of networks; further ones are not penalized
)

// penalties holds the active penalties. The zero value is ready to use.
type penalties struct {
	mu    sync.Mutex
	until map[netip.Prefix]time.Time
}

// penaltyPrefix returns the network that a penalty for a applies to: the address itself
// for IPv4, and its /64 for IPv6.
func penaltyPrefix(a netip.Addr) netip.Prefix {
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, _ := a.WithZone("").Prefix(bits) // cannot fail, because bits never exceeds the address length
	return p
}

func (s *penalties) add(a netip.Addr, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[netip.Prefix]time.Time{}
	}
	if len(s.until) >= maxPenalties {
		maps.DeleteFunc(s.until, func(_ netip.Prefix, until time.Time) bool { return !now.Before(until) })
	}
	if len(s.until) < maxPenalties {
		s.until[penaltyPrefix(a)] = now.Add(Penalty)
	}
}

// remaining returns how much of the penalty for a's network is left.
func (s *penalties) remaining(a netip.Addr, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.until) == 0 {
		return 0
	}
	return max(0, s.until[penaltyPrefix(a)].Sub(now))
}
