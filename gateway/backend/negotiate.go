package backend

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
)

// negotiatingTransport is the client for a TLS address that may speak either HTTP
// version. It learns the version from the ALPN result of its first connection. It then
// uses package h1 for HTTP/1.1, because http.Transport ignores Keep-Alive headers.
type negotiatingTransport struct {
	dial         func(ctx context.Context) (net.Conn, error) // offers both versions
	tryHTTP1     func(ctx context.Context) (net.Conn, error) // nil unless HTTP/1.1 is preferred
	http1, http2 http.RoundTripper
	chosen       atomic.Pointer[http.RoundTripper] // points to http1 or http2; nil while the version is unknown
}

// dialedKey is the context key of a channel that holds a connection which was opened for
// a request before its transport was chosen.
type dialedKey struct{}

func newNegotiatingTransport(o TransportOptions) *negotiatingTransport {
	t := &negotiatingTransport{dial: o.Dial, tryHTTP1: o.TryHTTP1}
	first, second := o, o
	first.Dial = preferDialed(func(ctx context.Context) (net.Conn, error) {
		c, err := o.DialHTTP1(ctx)
		if err != nil && ctx.Err() == nil {
			t.chosen.Store(nil) // the backend may have been replaced by one that requires HTTP/2
		}
		return c, err
	})
	second.Dial = preferDialed(o.Dial)
	t.http1, t.http2 = newHTTP1Transport(first), newBoundedTransport(second)
	return t
}

// preferDialed returns a dial function that calls dial only if the request does not
// already have a connection under dialedKey.
func preferDialed(dial func(context.Context) (net.Conn, error)) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		dialed, _ := ctx.Value(dialedKey{}).(chan net.Conn)
		select {
		case c := <-dialed:
			return c, nil
		default:
			return dial(ctx)
		}
	}
}

// RoundTrip implements http.RoundTripper.
func (t *negotiatingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, _, err := t.Send(r, maxAttempts-1)
	return res, err
}

// Send implements resender.
func (t *negotiatingTransport) Send(r *http.Request, maxResends int) (*http.Response, int, error) {
	chosen := t.chosen.Load()
	if chosen == nil {
		return t.negotiate(r, maxResends)
	}
	res, resends, err := sendWithin(*chosen, r, maxResends)
	if err == nil && res.ProtoMajor == 1 && chosen == &t.http2 {
		t.chosen.Store(&t.http1) // the backend no longer offers HTTP/2
	}
	return res, resends, err
}

// negotiate opens a connection, and hands it and the request to the transport for the
// version that the backend selected.
func (t *negotiatingTransport) negotiate(r *http.Request, maxResends int) (*http.Response, int, error) {
	c, err := t.dialPreferred(r.Context())
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, 0, err
	}
	chosen := &t.http1
	if protocolOf(c) == "h2" {
		chosen = &t.http2
	}
	t.chosen.Store(chosen)
	dialed := make(chan net.Conn, 1)
	dialed <- c
	defer func() {
		select {
		case unused := <-dialed: // the transport had another connection
			_ = unused.Close()
		default:
		}
	}()
	return sendWithin(*chosen, r.WithContext(context.WithValue(r.Context(), dialedKey{}, dialed)), maxResends)
}

// dialPreferred opens a connection with the preferred version. The server chooses among the versions that
// it is offered, so only a second connection shows whether one that chose HTTP/2 also speaks HTTP/1.1.
func (t *negotiatingTransport) dialPreferred(ctx context.Context) (net.Conn, error) {
	c, err := t.dial(ctx)
	if err != nil || t.tryHTTP1 == nil || protocolOf(c) != "h2" {
		return c, err
	}
	other, err := t.tryHTTP1(ctx)
	switch {
	case err == nil && protocolOf(other) == "http/1.1":
		_ = c.Close()
		return other, nil
	case err == nil:
		_ = other.Close()
	case ctx.Err() != nil: // the version is still unknown
		_ = c.Close()
		return nil, &ConnectError{Err: err}
	}
	return c, nil
}

// protocolOf returns the result of ALPN, or "".
func protocolOf(c net.Conn) string {
	if secure, ok := c.(*tls.Conn); ok {
		return secure.ConnectionState().NegotiatedProtocol
	}
	return ""
}

// CloseIdleConnections closes the idle connections of both versions.
func (t *negotiatingTransport) CloseIdleConnections() {
	closeIdleConnections(t.http1)
	closeIdleConnections(t.http2)
}
