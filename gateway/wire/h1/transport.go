package h1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"

	"meridian/internal/network/rawio"
)

// Transport sends HTTP/1.1 requests to one address. It is safe for concurrent
// use.
type Transport struct {
	opts    Options
	pool    idlePool
	batcher *rawio.Batcher
	buffers bufferPool // for request heads and for reading from connections
	bodies  bufferPool // for copying request bodies
}

// New returns a Transport that has no connections yet.
func New(o Options) *Transport {
	o = o.withDefaults()
	return &Transport{
		opts:    o,
		pool:    idlePool{maxIdle: o.MaxIdle},
		batcher: rawio.NewBatcher(),
		buffers: bufferPool{size: readBufferSize},
		bodies:  bufferPool{size: bodyBufferSize},
	}
}

// RoundTrip implements http.RoundTripper. It ignores the URL's scheme and host, except
// that the host is the default for r.Host.
//
// If a pooled connection turns out to be closed, RoundTrip retries once on a new
// connection, provided that this is safe: either nothing was sent, or the request is
// a read and nothing was received.
//
// An error is a *RequestError, *BodyError, *ResponseError or *TimeoutError, the error
// from Dial (in which case nothing was sent), the cause of the context's cancellation,
// or an error from the connection.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, _, err := t.Send(r, 1)
	return res, err
}

// Send is like RoundTrip, but it repeats a request that was already sent only if
// maxResends is positive. resends is 1 if it did so, and 0 otherwise.
func (t *Transport) Send(r *http.Request, maxResends int) (res *http.Response, resends int, err error) {
	if r.Context().Err() != nil {
		closeBody(r)
		return nil, 0, context.Cause(r.Context())
	}
	m, err := t.newMessage(r)
	if err != nil {
		closeBody(r)
		return nil, 0, err
	}
	m.retryable = m.retryable && maxResends > 0
	t.batcher.BeforeWrite()
	res, err = t.send(r, m)
	if m.resent {
		resends = 1
	}
	if !m.handedOff { // otherwise the bodySender releases both
		t.buffers.put(m.out)
		closeBody(r)
	}
	return res, resends, err
}

func closeBody(r *http.Request) {
	if r.Body != nil {
		r.Body.Close()
	}
}

// send sends a message on a pooled connection if possible, and on a new one otherwise.
func (t *Transport) send(r *http.Request, m *message) (*http.Response, error) {
	trace := httptrace.ContextClientTrace(r.Context())
	if trace != nil && trace.GetConn != nil {
		trace.GetConn(r.URL.Host)
	}
	if c, at := t.getIdle(); c != nil {
		res, retry, err := t.attempt(r, m, c, at, trace)
		if !retry {
			return res, err
		}
	}
	c, err := t.dial(r.Context())
	if err != nil {
		return nil, err
	}
	res, _, err := t.attempt(r, m, c, time.Now(), trace)
	return res, err
}

// attempt sends a message on one connection. retry is true if the connection was stale
// and another one may be tried.
func (t *Transport) attempt(r *http.Request, m *message, c *conn, at time.Time, trace *httptrace.ClientTrace) (res *http.Response, retry bool, err error) {
	x := &m.first
	if x.conn != nil {
		x = new(exchange)
	}
	x.req, x.transport, x.conn, x.msg, x.startedAt, x.trace = r, t, c, m, at, trace
	if trace != nil && trace.GotConn != nil {
		info := httptrace.GotConnInfo{Conn: c.nc, Reused: c.reused, WasIdle: c.reused}
		if c.reused {
			info.IdleTime = time.Since(c.idleSince)
		}
		trace.GotConn(info)
	}
	if res, err = x.run(); err == nil {
		return res, false, nil
	}
	if retry = x.canRetry(err); retry && !x.nothingSent {
		m.resent = true
	}
	x.finish(false)
	return nil, retry, err
}

// canRetry reports whether the exchange failed because its pooled connection had been
// closed, and is safe to repeat.
func (x *exchange) canRetry(err error) bool {
	var timeout *TimeoutError
	if !x.conn.reused || x.gotFirstByte || x.msg.body != nil || x.req.Context().Err() != nil || errors.As(err, &timeout) {
		return false
	}
	return x.msg.retryable || x.nothingSent
}

// getIdle returns a reusable idle connection and the current time, or nil if there is
// none.
func (t *Transport) getIdle() (*conn, time.Time) {
	for {
		c := t.pool.take()
		if c == nil {
			return nil, time.Time{}
		}
		now := advance(c.idleSince)
		if !c.expired(now) && c.reusable() {
			c.reused = true
			return c, now
		}
		c.close()
	}
}

func (t *Transport) dial(ctx context.Context) (*conn, error) {
	nc, err := t.opts.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return newConn(t, nc), nil
}

// putIdle returns a connection that became idle at the given time to the pool, or
// closes it if the pool does not accept it.
func (t *Transport) putIdle(c *conn, at time.Time, trace *httptrace.ClientTrace) {
	c.releaseInput()
	c.idleSince = at
	pooled := t.pool.put(c)
	if !pooled {
		c.close()
	}
	if trace != nil && trace.PutIdleConn != nil {
		var err error
		if !pooled {
			err = errNotPooled
		}
		trace.PutIdleConn(err)
	}
}

// errNotPooled is passed to the PutIdleConn trace hook when the pool does not accept a
// connection.
var errNotPooled = errors.New("the connection pool is full or is closing its connections")

// CloseIdleConnections closes all idle connections. Until the next request, connections
// that are in use are closed too when they are released.
func (t *Transport) CloseIdleConnections() {
	for _, c := range t.pool.drain() {
		c.close()
	}
}

// Options configures a Transport. For numbers, zero selects the default, and a negative
// value disables the feature.
type Options struct {
	// Dial opens a connection to the address, with TLS if needed. See also rawio.ForTLS.
	Dial func(ctx context.Context) (net.Conn, error)

	Proxy *url.URL // if set, Dial connects to this forward proxy, and requests are sent to it in absolute form

	MaxIdle               int           // maximum number of idle connections; default 64
	IdleTimeout           time.Duration // how long an idle connection stays open, unless the backend announces less; default 90 s
	ResponseHeaderTimeout time.Duration // time from the end of the request to the response headers; no timeout by default
	ExpectContinueTimeout time.Duration // how long to wait for 100 Continue before sending the body; default 1 s
	MaxHeaderBytes        int           // size limit for all heads of a response together, and separately for its trailers; default 64 KiB
}

// readBufferSize is the number of bytes that are read from a connection at a time.
const readBufferSize = 4 << 10

func (o Options) withDefaults() Options {
	o.MaxIdle = cmp.Or(o.MaxIdle, 64)
	o.IdleTimeout = cmp.Or(o.IdleTimeout, 90*time.Second)
	o.ExpectContinueTimeout = cmp.Or(o.ExpectContinueTimeout, time.Second)
	o.MaxHeaderBytes = cmp.Or(max(o.MaxHeaderBytes, 0), 64<<10)
	return o
}

// RequestError means that a request cannot be expressed in HTTP/1.1. Nothing was sent,
// and the backend is not at fault.
type RequestError struct{ Detail string }

func (e *RequestError) Error() string { return "writing the request: " + e.Detail }

// BodyError means that the request body could not be read or does not have its declared
// length. The backend is not at fault.
type BodyError struct{ Err error }

func (e *BodyError) Error() string { return fmt.Sprintf("reading the request body: %v", e.Err) }
func (e *BodyError) Unwrap() error { return e.Err }

// ResponseError means that the response violates RFC 9112 or exceeds a limit.
type ResponseError struct{ Detail string }

func (e *ResponseError) Error() string { return "reading the response: " + e.Detail }

// TimeoutError means that the response headers did not arrive within
// Options.ResponseHeaderTimeout. It implements net.Error.
type TimeoutError struct{ After time.Duration }

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("no response headers within %v", e.After)
}

func (*TimeoutError) Timeout() bool   { return true }
func (*TimeoutError) Temporary() bool { return true }
