package backend

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"meridian/gateway/h1"
)

// version is the version of HTTP on a connection.
type version int

const (
	http1    version = iota
	http2            // HTTP/2 only
	either           // chosen by ALPN
	versions         // how many there are
)

// versionOf chooses the version for one request. An upgrade uses HTTP/1.1; gRPC
// that arrived over HTTP/2 is sent over HTTP/2, unless a version is set.
func versionOf(r *http.Request, asked, configured string, secure bool) version {
	if len(r.Header["Upgrade"]) > 0 {
		return http1
	}
	switch cmp.Or(asked, configured) {
	case "1":
		return http1
	case "2":
		return http2
	case "":
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			return http2
		}
	}
	if secure {
		return either
	}
	return http1
}

const (
	keptConnections = 256
	pingAfter       = 10 * time.Second // without a frame on an HTTP/2 connection
	pingAnswer      = 5 * time.Second
	continueWait    = time.Second
	mostHeader      = 256 << 10
)

// newClient returns the HTTP client for one address: our own for HTTP/1.1,
// unless a proxy requires absolute URLs.
func newClient(o TransportOptions) http.RoundTripper {
	switch {
	case o.HTTP2 && o.Header > 0:
		return newBounded(o)
	case o.HTTP2 || o.Proxy != nil:
		return NewTransport(o)
	}
	return h1.New(h1.Options{
		Dial: o.Dial, MaxIdle: o.MaxIdle, IdleTimeout: o.Idle,
		ResponseHeaderTimeout: o.Header, ExpectContinueTimeout: continueWait, MaxHeaderBytes: mostHeader,
	})
}

// NewTransport returns an http.Transport for one address, with HTTP/1.1 and
// HTTP/2. HTTP/2 connections are closed when a ping has no answer.
func NewTransport(o TransportOptions) *http.Transport {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return o.Dial(ctx) }
	t := &http.Transport{
		DialContext:            dial,
		DialTLSContext:         dial,
		Protocols:              new(http.Protocols),
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingAnswer},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    o.MaxIdle,
		IdleConnTimeout:        o.Idle,
		ResponseHeaderTimeout:  o.Header,
		ExpectContinueTimeout:  continueWait,
		MaxResponseHeaderBytes: mostHeader,
	}
	if o.Proxy != nil {
		t.Proxy = http.ProxyURL(o.Proxy)
	}
	t.Protocols.SetHTTP1(o.HTTP1)
	t.Protocols.SetHTTP2(o.HTTP2 && o.Secure)
	t.Protocols.SetUnencryptedHTTP2(o.HTTP2 && !o.Secure)
	return t
}

// connect makes the client for version v and address a.
func (o *origin) connect(a *address, v version) http.RoundTripper {
	d := o.dialer(a)
	options := TransportOptions{
		Dial: d.dial, Secure: o.way.secure, HTTP1: v != http2, HTTP2: v != http1,
		Connect: o.way.timeouts.Connect, Header: o.way.timeouts.Header, Idle: o.way.timeouts.Idle, MaxIdle: keptConnections,
	}
	switch {
	case o.way.secure:
		d.tls = o.way.tls.Clone()
		d.tls.NextProtos = [versions][]string{{"http/1.1"}, {"h2"}, {"h2", "http/1.1"}}[v]
		if v == http2 {
			d.must = "h2"
		}
	case o.way.absolute():
		options.Proxy = o.way.proxy
	}
	return o.transport(options)
}

// mostDials is how many connections are made for one request: a kept one may be
// closing, and so may the next.
const mostDials = 4

// bounded is an http.Transport that gives up a request in time. For HTTP/2 the
// transport retries by itself if a backend refuses streams, after seconds that
// double, or sends GOAWAY, at once and without an end; each time its own limit
// begins again.
type bounded struct {
	*http.Transport
	after time.Duration // how long after the start of a request whose body is in memory
}

// dialsKey is the context key of a request's *dials.
type dialsKey struct{}

// dials counts the connections that are made for one request.
type dials struct {
	n      atomic.Int32
	cancel context.CancelCauseFunc
}

var errGoodbyes = errors.New("it says goodbye to each connection")

func newBounded(o TransportOptions) *bounded {
	dial := o.Dial
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		if d, ok := ctx.Value(dialsKey{}).(*dials); ok && d.n.Add(1) > mostDials {
			d.cancel(errGoodbyes)
			return nil, errGoodbyes
		}
		return dial(ctx)
	}
	return &bounded{NewTransport(o), o.Connect + o.Header}
}

// overdue is the error of a request that was given up.
type overdue struct{ after time.Duration }

func (e *overdue) Error() string { return "no answer within " + e.after.String() }
func (*overdue) Timeout() bool   { return true }
func (*overdue) Temporary() bool { return true }

// RoundTrip implements http.RoundTripper.
func (b *bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil && r.Body != http.NoBody && r.GetBody == nil {
		return b.Transport.RoundTrip(r) // it can be sent only once
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	timer := time.AfterFunc(b.after, func() { cancel(&overdue{b.after}) })
	res, err := b.Transport.RoundTrip(r.WithContext(context.WithValue(ctx, dialsKey{}, &dials{cancel: cancel})))
	timer.Stop()
	if err != nil {
		if r.Context().Err() == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		cancel(nil)
		return nil, err
	}
	if res.Body == nil || res.Body == http.NoBody {
		cancel(nil)
		return res, nil
	}
	res.Body = &ending{res.Body, func() { cancel(nil) }}
	return res, nil
}

// ending is a body whose context ends when it is closed.
type ending struct {
	io.ReadCloser
	end func()
}

// Close implements io.Closer.
func (e *ending) Close() error {
	defer e.end()
	return e.ReadCloser.Close()
}
