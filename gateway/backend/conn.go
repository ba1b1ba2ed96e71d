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

	"meridian/gateway/breaker"
)

// Client is the client that a connection is made for.
type Client struct {
	Addr       netip.AddrPort // of the client
	Local      netip.AddrPort // that it connected to
	ServerName string         // that it asked for by TLS; "": none is known
	TLSVersion uint16         // of its connection, as in crypto/tls; 0: not decrypted here
	Postgres   bool           // it asked for TLS as clients of PostgreSQL do: so does Dial
}

// Conn is a connection to a backend. Conn.Conn is the bare connection
// (*net.TCPConn, *net.UDPConn or *tls.Conn), so that the kernel can splice; only
// datagrams that need a header of the PROXY protocol each have a wrapper.
type Conn struct {
	net.Conn
	Backend string         // its name
	Addr    netip.AddrPort // that was connected to

	end     *endpoint
	address *address
	permit  breaker.Permit
	judged  atomic.Bool // the outcome was recorded
	trial   *time.Timer
	once    sync.Once
}

const (
	// trialPeriod is how long after connecting a failure still means that the
	// backend does not work: whatever accepts its connections, as a proxy or a
	// container's port, may have nobody behind it.
	trialPeriod = 2 * time.Second
	// connected stands for a connection that works where breakers expect a status.
	connected = http.StatusOK
)

// Dial connects to a backend of the target. After a failure it goes on to the
// next address and then to the next member of a pool, because nothing was sent
// yet. Each connection may take Timeouts.Connect; a backend whose addresses do
// not answer within it is left for the next one, and after three of such times
// Dial gives up. Errors are those of Do.
func (t *Target) Dial(ctx context.Context, client Client) (*Conn, error) {
	t.counts.requests.Add(1)
	if t.kind == Requests {
		return nil, t.unfit("connected to directly")
	}
	start := time.Now()
	e, m, permit := t.choose("", 0, start)
	if e == nil {
		return nil, t.open(start)
	}
	tried := uint64(0)
	for now := start; ; now = time.Now() {
		c, err := e.dial(ctx, client, permit, t.pool == nil || len(t.pool.members) == 1, now)
		var failed *AttemptError
		if err == nil || m == nil || !errors.As(err, &failed) || time.Since(start) >= mostAttempts*e.origin.way.timeouts.Connect {
			return c, err
		}
		tried |= m.bit
		if m, permit = t.pool.other("", tried, time.Now()); m == nil {
			return nil, err
		}
		e = m.endpoint
		t.counts.retries.Add(1)
	}
}

// unfit returns the error of a target that is used for what it does not take.
func (t *Target) unfit(as string) error {
	err := cmp.Or(t.broken, fmt.Errorf("it takes %s and cannot be %s", t.kind, as))
	return &AttemptError{Backend: t.name, Reason: breaker.BackendConnectionFailure, Err: err}
}

// dial makes one attempt to connect to e, with the permit p of its circuit.
func (e *endpoint) dial(ctx context.Context, client Client, p breaker.Permit, patient bool, now time.Time) (*Conn, error) {
	c, a, err := e.reach(ctx, client, patient, now)
	if err != nil {
		var o breaker.Outcome
		o, err = e.unreached(ctx, err)
		e.record(p, o, err)
		return nil, err
	}
	a.conns.Add(1)
	e.counts.inFlight.Add(1)
	out := &Conn{Conn: c, Backend: e.name, Addr: a.addr, end: e, address: a, permit: p}
	out.trial = time.AfterFunc(trialPeriod, out.worked)
	return out, nil
}

// reach tries addresses until a connection succeeds.
func (e *endpoint) reach(ctx context.Context, client Client, patient bool, now time.Time) (net.Conn, *address, error) {
	if err := e.simulatedFailure(); err != nil {
		return nil, nil, err
	}
	list, err := e.origin.roster(ctx, now)
	if err != nil {
		return nil, nil, &ConnectError{Err: err}
	}
	hello, err := e.origin.way.header(client)
	if err != nil {
		return nil, nil, &ConnectError{Err: err}
	}
	w := walk{list: list, most: mostTries}
	for {
		a := w.next(e.origin, time.Now())
		if a == nil && patient {
			patient = false
			a = w.renewed(ctx, e.origin)
		}
		if a == nil {
			return nil, nil, w.failure
		}
		d := e.origin.dialer(a)
		d.tls, d.hello, d.postgres = e.origin.way.tls, hello, client.Postgres
		c, err := d.dial(ctx)
		if err == nil {
			return c, a, nil
		}
		w.failed(err)
		if ctx.Err() != nil || time.Since(now) >= e.origin.way.timeouts.Connect {
			return nil, nil, w.failure
		}
	}
}

// unreached returns what a failure to connect means for the breaker, and the
// error for the caller.
func (e *endpoint) unreached(ctx context.Context, err error) (breaker.Outcome, error) {
	o := breaker.Outcome{Reason: breaker.BackendConnectionFailure, Detail: err.Error()}
	switch {
	case ctx.Err() != nil:
		return breaker.Outcome{Ignored: true}, ctx.Err()
	case asLocal(err):
		o.Ignored = true
		return o, &LocalError{Backend: e.name, Err: err}
	}
	return o, &AttemptError{Backend: e.name, Reason: o.Reason, Err: err}
}

// record counts the outcome of an attempt to connect.
func (e *endpoint) record(p breaker.Permit, o breaker.Outcome, err error) {
	n := outcomeOf(o, err)
	if o.Status == connected {
		n = opened
	}
	e.counts.attempts[n].Add(1)
	e.circuit.record(p, o, time.Now())
}

// worked records that the connection works, unless its outcome is known.
func (c *Conn) worked() {
	if c.judged.CompareAndSwap(false, true) {
		c.end.record(c.permit, breaker.Outcome{Status: connected}, nil)
	}
}

// Failed records that the backend ended the connection before it sent anything;
// err is the error of reading, nil or io.EOF if it closed it. A connection that
// lasted for a while was merely idle: that is no failure. A refused datagram is
// one at any time.
func (c *Conn) Failed(err error) {
	permit, refused := c.permit, errors.Is(err, syscall.ECONNREFUSED)
	if !c.judged.CompareAndSwap(false, true) {
		if !refused {
			return
		}
		permit, _ = c.end.circuit.admit(time.Now()) // the connection counts already: this is another attempt
	}
	o := breaker.Outcome{Reason: breaker.ServerErrors, Detail: fmt.Sprintf("%v closed the connection before it sent anything", c.Addr)}
	if err != nil && !errors.Is(err, io.EOF) {
		o.Detail = err.Error()
	}
	if refused {
		o.Reason = breaker.BackendConnectionFailure
		c.end.origin.fail(c.address, err, time.Now())
	}
	c.end.record(permit, o, err)
}

// Close closes the connection and releases it. It may be called twice.
func (c *Conn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		c.trial.Stop()
		c.worked()
		c.address.conns.Add(-1)
		c.end.counts.inFlight.Add(-1)
	})
	return err
}
