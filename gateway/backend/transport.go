package backend

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/gateway/wire/h1"
)

// httpVersion selects the HTTP version of a connection.
type httpVersion int

const (
	http1        httpVersion = iota
	http2                    // HTTP/2 only
	http2or1                 // negotiated with ALPN
	http1or2                 // like http2or1, but HTTP/1.1 is preferred, because it needs less CPU
	grpcHTTP2                // like http2, with connections of their own for gRPC calls
	grpcHTTP2or1             // like http2or1, with connections of their own for gRPC calls
	numVersions
)

// chooseVersion returns the HTTP version for one request. Upgrades always use HTTP/1.1.
// A gRPC call uses HTTP/2 even without TLS, unless version 1 is configured. A request with a body, or one that
// asks for trailers, prefers HTTP/2. Over HTTP/1.1, servers may drop trailers, and the rest of a body once they respond.
func chooseVersion(r *http.Request, requested, configured string, secure, grpc bool) httpVersion {
	switch version := cmp.Or(requested, configured); {
	case version == "1" || len(r.Header["Upgrade"]) > 0:
		return http1
	case grpc && (version == "2" || !secure):
		return grpcHTTP2
	case grpc:
		return grpcHTTP2or1
	case version == "2":
		return http2
	case secure && (version != "" || r.ContentLength != 0 || len(r.Header["Te"]) > 0):
		return http2or1
	case secure:
		return http1or2
	}
	return http1
}

// base returns the version without the distinction between gRPC and other requests.
func (v httpVersion) base() httpVersion {
	switch v {
	case grpcHTTP2:
		return http2
	case grpcHTTP2or1:
		return http2or1
	}
	return v
}

const (
	maxIdleConns          = 256
	pingAfter             = 10 * time.Second // an HTTP/2 connection is pinged after this long without a frame
	pingTimeout           = 5 * time.Second
	expectContinueTimeout = time.Second
	maxHeaderBytes        = 256 << 10
)

// defaultTransport returns the HTTP client for one address. It uses package h1 for
// HTTP/1.1.
func defaultTransport(o TransportOptions) http.RoundTripper {
	switch {
	case o.DialHTTP1 != nil:
		return newNegotiatingTransport(o)
	case o.HTTP2:
		return newBoundedTransport(o)
	}
	return newHTTP1Transport(o)
}

func newHTTP1Transport(o TransportOptions) *h1.Transport {
	return h1.New(h1.Options{
		Dial: o.Dial, Proxy: o.Proxy, MaxIdle: o.MaxIdle, IdleTimeout: o.Idle,
		ResponseHeaderTimeout: o.Header, ExpectContinueTimeout: expectContinueTimeout, MaxHeaderBytes: maxHeaderBytes,
	})
}

// NewTransport returns an http.Transport for one address that supports HTTP/1.1 and
// HTTP/2. It closes an HTTP/2 connection if a ping times out.
func NewTransport(o TransportOptions) *http.Transport {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return o.Dial(ctx) }
	t := &http.Transport{
		DialContext:            dial,
		DialTLSContext:         dial,
		Protocols:              new(http.Protocols),
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    o.MaxIdle,
		IdleConnTimeout:        o.Idle,
		ResponseHeaderTimeout:  o.Header,
		ExpectContinueTimeout:  expectContinueTimeout,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}
	if o.GRPC {
		t.HTTP2.SendPingTimeout, t.HTTP2.PingTimeout = grpcPingAfter, grpcPingTimeout
	}
	if o.Proxy != nil {
		t.Proxy = http.ProxyURL(o.Proxy)
	}
	t.Protocols.SetHTTP1(o.HTTP1)
	t.Protocols.SetHTTP2(o.HTTP2 && o.Secure)
	t.Protocols.SetUnencryptedHTTP2(o.HTTP2 && !o.Secure)
	return t
}

// newTransport returns the HTTP client for the address a and the HTTP version v.
func (o *origin) newTransport(a *address, v httpVersion) http.RoundTripper {
	d, grpc := &dialer{origin: o, address: a}, v != v.base()
	v = v.base()
	options := TransportOptions{
		Dial: d.dial, Secure: o.config.secure, HTTP1: v != http2, HTTP2: v != http1, GRPC: grpc,
		Connect: o.config.timeouts.Connect, Header: o.config.timeouts.Header, Idle: o.config.timeouts.Idle, MaxIdle: maxIdleConns,
	}
	switch {
	case o.config.secure:
		d.tls = o.config.tls.Clone()
		d.tls.NextProtos = [numVersions][]string{{"http/1.1"}, {"h2"}, {"h2", "http/1.1"}, {"h2", "http/1.1"}}[v]
		if v == http2 {
			d.requiredALPN = "h2"
		}
		if v == http2or1 || v == http1or2 {
			plain := *d
			plain.tls = d.tls.Clone()
			plain.tls.NextProtos = []string{"http/1.1"}
			options.DialHTTP1 = plain.dial
			if v == http1or2 {
				options.TryHTTP1 = plain.connectOptional
			}
		}
	case o.config.absoluteForm() && v != http2: // the dialer reaches the proxy anyway, and net/http would use HTTP/1.1
		options.Proxy = o.config.proxy
	}
	if grpc {
		return &grpcTransport{RoundTripper: o.options.Transport(options)}
	}
	return o.options.Transport(options)
}

// maxDials limits the connections that are opened for one request. More than one may be
// needed, because the backend may be closing a connection just as it is used.
const maxDials = 4

// boundedTransport limits the time, the sends and the connections that http.Transport
// spends on one request. Over HTTP/2, http.Transport retries automatically: with
// exponential backoff if the backend refuses the stream, and immediately and
// indefinitely if it sends GOAWAY. Each retry restarts ResponseHeaderTimeout.
type boundedTransport struct {
	*http.Transport
	timeout time.Duration // total time allowed for a request that can be resent
}

// dialCounterKey is the context key of a request's *dialCounter.
type dialCounterKey struct{}

// dialCounter counts the connections that are opened for one request.
type dialCounter struct {
	n      atomic.Int32
	cancel context.CancelCauseFunc
	sent   sendCounter // stored here to save an allocation
}

var errRepeatedGoAway = errors.New("the backend closed every new connection with GOAWAY")

func newBoundedTransport(o TransportOptions) *boundedTransport {
	dial := o.Dial
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		switch d, ok := ctx.Value(dialCounterKey{}).(*dialCounter); {
		case ok && d.sent.exhausted():
			d.cancel(errTooManyResends)
			return nil, errTooManyResends
		case ok && d.n.Add(1) > maxDials:
			d.cancel(errRepeatedGoAway)
			return nil, errRepeatedGoAway
		}
		return dial(ctx)
	}
	return &boundedTransport{NewTransport(o), o.Connect + o.Header}
}

// timeoutError is returned when boundedTransport gives up on a request.
type timeoutError struct{ after time.Duration }

func (e *timeoutError) Error() string { return "no response within " + e.after.String() }
func (*timeoutError) Timeout() bool   { return true }
func (*timeoutError) Temporary() bool { return true }

// RoundTrip implements http.RoundTripper.
func (b *boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, _, err := b.Send(r, maxAttempts-1)
	return res, err
}

// Send implements resender.
func (b *boundedTransport) Send(r *http.Request, maxResends int) (*http.Response, int, error) {
	if r.Body != nil && r.Body != http.NoBody && r.GetBody == nil {
		res, err := b.Transport.RoundTrip(r) // the body can be sent only once, so there are no automatic retries
		return res, 0, err
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	timer := time.AfterFunc(b.timeout, func() { cancel(&timeoutError{b.timeout}) })
	dials := &dialCounter{cancel: cancel}
	res, err := b.Transport.RoundTrip(r.WithContext(context.WithValue(dials.sent.watch(ctx, maxResends, cancel), dialCounterKey{}, dials)))
	timer.Stop()
	resends := dials.sent.resends(err)
	if err != nil {
		if r.Context().Err() == nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		cancel(nil)
		return nil, resends, err
	}
	if res.Body == nil || res.Body == http.NoBody {
		cancel(nil)
		return res, resends, nil
	}
	res.Body = &cancelOnClose{res.Body, func() { cancel(nil) }}
	return res, resends, nil
}

// cancelOnClose is a response body that cancels the request's context when it is
// closed.
type cancelOnClose struct {
	io.ReadCloser
	cancel func()
}

// Close implements io.Closer.
func (e *cancelOnClose) Close() error {
	defer e.cancel()
	return e.ReadCloser.Close()
}
