package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
)

// Client describes the client on whose behalf Dial connects to a backend.
type Client struct {
	Addr       netip.AddrPort // the client's address
	Local      netip.AddrPort // the gateway address that the client connected to
	ServerName string         // SNI that the client sent; empty if unknown
	TLSVersion uint16         // TLS version as in crypto/tls; 0 if the gateway does not terminate TLS
	ALPN       string         // application protocol that the gateway negotiated with the client; empty if there is none
	Postgres   bool           // the client began with a PostgreSQL SSLRequest, so Dial sends one too

	Listener    string             // name of the listener that accepted the client
	Via         string             // location that relayed the connection, if any
	Restriction record.Restriction // nil if the client may use every backend
}

// Conn is a connection to a backend. The embedded net.Conn is the unwrapped
// *net.TCPConn, *net.UDPConn or *tls.Conn, so that the kernel can splice it. The
// exception is a UDP socket that prefixes each datagram with a PROXY protocol header.
type Conn struct {
	net.Conn
	Backend string         // name of the backend
	Addr    netip.AddrPort // address that was connected to

	attachment
	endpoint   *endpoint
	address    *address
	permit     breaker.Permit
	recorded   atomic.Bool // the outcome has been reported to the circuit breaker
	trialTimer *time.Timer
	replies    replyWatch
	once       sync.Once
	expelled   atomic.Bool

	// OnClose is called once when the connection is closed. It must be set before the connection is used.
	OnClose func()
	// Unwanted has the effect of Expel while it returns true. It may be nil.
	Unwanted func() bool
	// Fence must succeed before each write, unless it is nil. It may block.
	Fence func() error
}

// Expel makes Evicted return EvictedStandby. It is safe for concurrent use.
func (c *Conn) Expel() { c.expelled.Store(true) }

// Evicted is like that of an attachment, but also follows Expel.
func (c *Conn) Evicted(now time.Time) string {
	if c.expelled.Load() || c.Unwanted != nil && c.Unwanted() {
		return EvictedStandby
	}
	return c.attachment.Evicted(now)
}

const (
	// trialPeriod is how long after connecting a closed connection still counts as a
	// backend failure. A proxy or a published container port accepts connections even when
	// no server is running behind it.
	trialPeriod = 2 * time.Second
	// statusConnected is the status reported to the circuit breaker for a working
	// connection.
	statusConnected = http.StatusOK
)

// Dial connects to one of the target's backends. If a connection fails, it tries the
// next address and then the next pool member, which is safe because nothing has been
// sent yet.
//
// Each connection may take up to Timeouts.Connect. Dial moves on from a backend once
// that much time has passed, and gives up after three times as long in total. It
// returns the same errors as Do.
func (t *Target) Dial(ctx context.Context, client Client) (*Conn, error) {
	t.counts.requests.Add(1)
	if t.kind == Requests {
		return nil, t.unusableError("TCP or UDP connections")
	}
	start := time.Now()
	s := t.pool.selectorForClient(client.Addr.Addr())
	s.restricted = t.restrict(client.Restriction)
	e, m, permit := t.choose(s, 0, start)
	if e == nil {
		return nil, t.rejectCall(s, start)
	}
	tried := uint64(0)
	for now := start; ; now = time.Now() {
		c, err := t.dial(ctx, e, client, permit, now)
		var failed *AttemptError
		if err == nil || m == nil || !errors.As(err, &failed) || time.Since(start) >= maxAttempts*e.origin.config.timeouts.Connect {
			return c, err
		}
		tried |= m.bit | t.pool.privateMembers()
		if m, permit = t.pool.pickUntried(s, tried, time.Now()); m == nil {
			return nil, err
		}
		e = m.endpoint
		t.counts.retries.Add(1)
	}
}

// unusableError returns the error for a target that is invalid or of the wrong kind for
// the given use.
func (t *Target) unusableError(use string) error {
	err := cmp.Or(t.invalid, fmt.Errorf("the backend accepts %s and cannot be used for %s", t.kind, use))
	return &AttemptError{Backend: t.name, Reason: breaker.BackendConnectionFailure, Err: err}
}

// dial makes one attempt to connect to e and records the outcome under the circuit
// breaker permit p.
func (t *Target) dial(ctx context.Context, e *endpoint, client Client, p breaker.Permit, now time.Time) (*Conn, error) {
	e.counts.inFlight.Add(1) // count it while connecting, so that LeastRequests spreads a burst of clients
	raise(&e.probes.traffic.asked)
	c, a, err := e.dialAddresses(ctx, client, t.pool.selectorForClient(client.Addr.Addr()), t.pool == nil || len(t.pool.members) == 1, now)
	if err != nil {
		e.counts.inFlight.Add(-1)
		var o breaker.Outcome
		o, err = e.classifyDialError(ctx, err)
		e.record(p, o, err)
		e.origin.recent.noteFailure(err)
		return nil, err
	}
	raise(&e.probes.traffic.responded)
	out := &Conn{Conn: c, Backend: e.name, Addr: a.addr, endpoint: e, address: a, permit: p, attachment: t.attach(e, a)}
	out.trialTimer = time.AfterFunc(trialPeriod, out.recordSuccess)
	return out, nil
}

// dialAddresses tries e's addresses until one accepts the connection. If they all fail
// and lastResort is set, it also checks once for new addresses.
// A TLS backend is offered only the protocol that the client negotiated, because nothing is translated.
func (e *endpoint) dialAddresses(ctx context.Context, client Client, s selector, lastResort bool, now time.Time) (net.Conn, *address, error) {
	if err := e.simulatedFailure(); err != nil {
		return nil, nil, err
	}
	list, err := e.origin.addresses(ctx, now)
	if err != nil {
		return nil, nil, &ConnectError{Err: err}
	}
	header, err := e.origin.config.proxyHeader(client)
	if err != nil {
		return nil, nil, &ConnectError{Err: err}
	}
	addrs := addressIterator{selector: s, list: list, limit: maxTries}
	for {
		a := addrs.next(e.origin, time.Now())
		if a == nil && lastResort {
			lastResort = false
			a = addrs.nextAfterRefresh(ctx, e.origin)
		}
		if a == nil {
			return nil, nil, addrs.failure
		}
		d := dialer{origin: e.origin, address: a, tls: e.origin.config.tls, proxyHeader: header, postgres: client.Postgres}
		a.conns.Add(1)
		// The gateway does not translate protocols, so it offers a TLS backend the one that the client negotiated.
		if d.tls != nil && client.ALPN != "" {
			d.tls = d.tls.Clone()
			d.tls.NextProtos = []string{client.ALPN}
		}
		c, err := d.dial(ctx)
		if err == nil {
			return c, a, nil
		}
		a.conns.Add(-1)
		addrs.recordFailure(err)
		if ctx.Err() != nil || time.Since(now) >= e.origin.config.timeouts.Connect {
			return nil, nil, addrs.failure
		}
	}
}

// classifyDialError converts a connection error into an outcome for the circuit breaker
// and an error for the caller.
func (e *endpoint) classifyDialError(ctx context.Context, err error) (breaker.Outcome, error) {
	o := breaker.Outcome{Reason: breaker.BackendConnectionFailure, Detail: err.Error()}
	switch {
	case ctx.Err() != nil:
		return breaker.Outcome{Ignored: true}, ctx.Err()
	case isLocalError(err):
		o.Ignored = true
		return o, &LocalError{Backend: e.name, Err: err}
	}
	return o, &AttemptError{Backend: e.name, Reason: o.Reason, Err: err}
}

// record counts the outcome of a connection attempt and reports it to the circuit
// breaker.
func (e *endpoint) record(p breaker.Permit, o breaker.Outcome, err error) {
	n := outcomeOf(o, err)
	if o.Status == statusConnected {
		n = outcomeConnected
	}
	e.counts.attempts[n].Add(1)
	e.circuit.record(p, o, time.Now())
}

// recordSuccess records the connection as working, unless its outcome was already
// recorded.
func (c *Conn) recordSuccess() {
	if c.recorded.CompareAndSwap(false, true) {
		c.endpoint.record(c.permit, breaker.Outcome{Status: statusConnected}, nil)
		if o := c.endpoint.origin; o.config.kind != Datagrams { // connecting a UDP socket proves nothing
			raise(&o.recent.worked)
		}
	}
}

// Failed records that the backend closed the connection before it sent any data. err is
// the read error, or nil or io.EOF for a normal close. After trialPeriod the connection
// was merely idle, so Failed does nothing. A refused datagram counts as a failure at
// any time.
func (c *Conn) Failed(err error) {
	permit, refused := c.permit, errors.Is(err, syscall.ECONNREFUSED)
	if !c.recorded.CompareAndSwap(false, true) {
		if !refused {
			return
		}
		permit, _ = c.endpoint.circuit.admit(time.Now()) // the first permit is used up, so count this as a new attempt
	}
	o := breaker.Outcome{Reason: breaker.ServerErrors, Detail: fmt.Sprintf("%v closed the connection before sending any data", c.Addr)}
	if err != nil && !errors.Is(err, io.EOF) {
		o.Detail = err.Error()
	}
	if refused {
		o.Reason = breaker.BackendConnectionFailure
		c.endpoint.origin.recordFailure(c.address, err, time.Now())
	}
	c.endpoint.origin.recent.noteFailure(err)
	c.endpoint.record(permit, o, err)
}

// Close closes the connection and updates the in-flight counters. It is safe to call
// more than once.
func (c *Conn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		c.trialTimer.Stop()
		c.recordSuccess()
		c.address.conns.Add(-1)
		c.endpoint.counts.inFlight.Add(-1)
		if c.OnClose != nil {
			c.OnClose()
		}
	})
	return err
}
