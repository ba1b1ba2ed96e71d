package backend

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"meridian/internal/network/rawio"
	"meridian/internal/network/tcp"
)

const (
	maxProxyResponse = 64 << 10         // size limit of a proxy's response to CONNECT, in bytes
	peerTimeout      = 30 * time.Second // a connection is closed if the peer acknowledges nothing for this long
)

// dialer opens ready-to-use connections to one address.
type dialer struct {
	origin       *origin
	address      *address
	proxyHeader  []byte      // PROXY protocol header to send first, or nil
	tls          *tls.Config // nil if TLS is disabled; includes ALPN for HTTP
	requiredALPN string      // protocol that ALPN must select; empty accepts any

	postgres bool // send a PostgreSQL SSLRequest before the TLS handshake
}

// dial connects within Timeouts.Connect and returns a *ConnectError on failure. The
// failure counts against the address, even if Call.Timeout expired first, unless the
// caller cancelled ctx or this machine is at fault.
func (d *dialer) dial(ctx context.Context) (net.Conn, error) {
	dialCtx, cancel := context.WithTimeout(ctx, d.origin.config.timeouts.Connect)
	defer cancel()
	start := time.Now()
	c, err := d.connect(dialCtx)
	if err == nil {
		return c, nil
	}
	cancelled := ctx.Err() != nil && !errors.Is(context.Cause(ctx), errCallTimeout)
	if !cancelled && !isLocalError(err) {
		d.origin.recordFailure(d.address, err, time.Now())
	}
	if now := time.Now(); cancelled && now.Sub(start) >= abandonedAfter {
		d.origin.refresh(now) // older connections to the address may still work
	}
	return nil, &ConnectError{Addr: d.address.addr, Err: err}
}

// connectOptional is like dial, for a connection that the backend is free to refuse.
func (d *dialer) connectOptional(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.origin.config.timeouts.Connect)
	defer cancel()
	return d.connect(ctx)
}

func (d *dialer) connect(ctx context.Context) (net.Conn, error) {
	c, err := d.origin.open(ctx, d.address)
	if err != nil {
		return nil, err
	}
	// Have the kernel close the connection if the peer vanishes, that is, if it
	// acknowledges neither data nor keep-alive probes. A backend that merely stops reading
	// is not affected. For TCP streams, the caller of Dial sets this up.
	// A backend that stops responding may only be busy, so its requests wait for their own timeout.
	if t, ok := c.(*net.TCPConn); ok && d.origin.config.kind == Requests {
		_ = t.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: peerTimeout / 2, Interval: peerTimeout / 6, Count: 3})
		tcp.Watch(t, peerTimeout)
	}
	ready, err := d.prepare(ctx, c)
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return ready, nil
}

// prepare performs the steps between connecting and sending data: the PROXY protocol
// header, the CONNECT tunnel and the TLS handshake.
func (d *dialer) prepare(ctx context.Context, c net.Conn) (net.Conn, error) {
	if d.proxyHeader != nil {
		if d.origin.config.kind == Datagrams {
			return &proxyHeaderConn{c, d.proxyHeader}, nil
		}
		if _, err := c.Write(d.proxyHeader); err != nil {
			return nil, fmt.Errorf("sending the PROXY protocol header: %w", err)
		}
	}
	if d.tls == nil {
		return c, nil
	}
	if d.origin.config.proxy != nil {
		if err := openTunnel(ctx, c, d.origin.config.target, d.origin.config.proxy.User); err != nil {
			return nil, fmt.Errorf("opening a proxy tunnel to %s: %w", d.origin.config.target, err)
		}
	}
	if d.postgres {
		if err := RequestPostgresTLS(ctx, c); err != nil {
			return nil, err
		}
	}
	if d.origin.config.kind == Requests {
		c = rawio.ForTLS(c)
	}
	t := tls.Client(c, d.tls)
	if err := t.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("TLS handshake: %w", shortenCertError(err))
	}
	if got := t.ConnectionState().NegotiatedProtocol; d.requiredALPN != "" && got != d.requiredALPN {
		return nil, fmt.Errorf("TLS handshake: the server negotiated protocol %q instead of %q", got, d.requiredALPN)
	}
	return t, nil
}

// shortenCertError moves the reason to the front of a certificate verification error,
// because errors are truncated when they are reported to other gateways.
func shortenCertError(err error) error {
	var refused *tls.CertificateVerificationError
	if !errors.As(err, &refused) {
		return err
	}
	var invalid x509.CertificateInvalidError
	switch {
	case !errors.As(err, &invalid) || invalid.Reason != x509.Expired || invalid.Cert == nil:
		return refused.Err
	case time.Now().Before(invalid.Cert.NotBefore):
		return fmt.Errorf("certificate is not valid before %s", invalid.Cert.NotBefore.UTC().Format(time.RFC3339))
	}
	return fmt.Errorf("certificate expired at %s", invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
}

// interruptOnCancel makes reads and writes on c fail once ctx is done, unless stop is
// called first.
func interruptOnCancel(ctx context.Context, c net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
}

// openTunnel asks the HTTP proxy on c for a tunnel to target (RFC 9110 §9.3.6).
func openTunnel(ctx context.Context, c net.Conn, target string, user *url.Userinfo) error {
	defer interruptOnCancel(ctx, c)()
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{"User-Agent": {""}}}
	if user != nil {
		password, _ := user.Password()
		req.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := req.Write(c); err != nil {
		return err
	}
	// The buffered reader cannot swallow tunnel data, because the client speaks first in
	// TLS.
	limited := &io.LimitedReader{R: c, N: maxProxyResponse}
	res, err := http.ReadResponse(bufio.NewReader(limited), req) //nolint:bodyclose // the body is the tunnel
	if err != nil && limited.N == 0 {
		return fmt.Errorf("the proxy's response is longer than %d bytes", maxProxyResponse)
	}
	if err != nil {
		return err
	}
	if res.StatusCode/100 != 2 {
		return errors.New(res.Status)
	}
	return nil
}
