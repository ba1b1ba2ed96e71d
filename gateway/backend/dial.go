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
	"net/netip"
	"net/url"
	"time"

	"meridian/internal/network/tcp"
)

const (
	proxyAnswer = 64 << 10         // octets of a proxy's answer to CONNECT
	peerTimeout = 30 * time.Second // without an acknowledgement, after which a connection is closed
)

// dialer makes connections to one address that are ready for use.
type dialer struct {
	way   way
	addr  netip.AddrPort
	open  func(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error)
	hello []byte      // header of the PROXY protocol, sent before all else; nil: none
	tls   *tls.Config // with ALPN if it is for HTTP; nil without TLS
	must  string      // protocol that ALPN has to select; "": any

	postgres bool // the backend is PostgreSQL, which wants to be asked before TLS begins

	failed func(err error) // called when a connection failed
}

// dialer returns what makes connections to a.
func (o *origin) dialer(a *address) *dialer {
	return &dialer{way: o.way, addr: a.addr, open: o.open, failed: func(err error) { o.fail(a, err, time.Now()) }}
}

// dial connects within Timeouts.Connect. Errors are *ConnectError. The failure
// is attributed to the address unless the caller disconnected, even if the
// call's time was over first.
func (d *dialer) dial(ctx context.Context) (net.Conn, error) {
	short, cancel := context.WithTimeout(ctx, d.way.timeouts.Connect)
	defer cancel()
	c, err := d.connect(short)
	if err == nil {
		return c, nil
	}
	gone := ctx.Err() != nil && !errors.Is(context.Cause(ctx), errCallTime)
	if !gone && !asLocal(err) {
		d.failed(err)
	}
	return nil, &ConnectError{Addr: d.addr, Err: err}
}

func (d *dialer) connect(ctx context.Context) (net.Conn, error) {
	c, err := d.open(ctx, d.way.network, d.addr)
	if err != nil {
		return nil, err
	}
	// The kernel closes a TCP connection whose other end is gone without closing
	// it: neither sent data nor keep-alive probes are acknowledged. A backend that
	// only reads nothing for a while is not affected. The owner of a stream does that.
	if t, ok := c.(*net.TCPConn); ok && d.way.kind == Requests {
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

// prepare sets up the proxy and TLS on a connection.
func (d *dialer) prepare(ctx context.Context, c net.Conn) (net.Conn, error) {
	if d.hello != nil {
		if d.way.kind == Datagrams {
			return &headed{c, d.hello}, nil
		}
		if _, err := c.Write(d.hello); err != nil {
			return nil, fmt.Errorf("sending the PROXY protocol's header: %w", err)
		}
	}
	if d.tls == nil {
		return c, nil
	}
	if d.way.proxy != nil {
		if err := tunnel(ctx, c, d.way.target, d.way.proxy.User); err != nil {
			return nil, fmt.Errorf("asking the proxy for %s: %w", d.way.target, err)
		}
	}
	if d.postgres {
		if err := AskPostgres(ctx, c); err != nil {
			return nil, err
		}
	}
	t := tls.Client(c, d.tls)
	if err := t.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("shaking hands: %w", brief(err))
	}
	if got := t.ConnectionState().NegotiatedProtocol; d.must != "" && got != d.must {
		return nil, fmt.Errorf("shaking hands: protocol %q is not %q", got, d.must)
	}
	return t, nil
}

// brief puts the reason first in the error of an untrusted certificate, because
// reports to other gateways have only the beginning.
func brief(err error) error {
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

// interruptible has reads and writes of c fail from the end of ctx on, until stop
// is called.
func interruptible(ctx context.Context, c net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
}

// tunnel has a proxy connect c to target (RFC 9110 §9.3.6).
func tunnel(ctx context.Context, c net.Conn, target string, user *url.Userinfo) error {
	defer interruptible(ctx, c)()
	ask := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{"User-Agent": {""}}}
	if user != nil {
		password, _ := user.Password()
		ask.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := ask.Write(c); err != nil {
		return err
	}
	// The buffer cannot contain data of the tunnel, because there the client sends
	// first.
	answer := &io.LimitedReader{R: c, N: proxyAnswer}
	res, err := http.ReadResponse(bufio.NewReader(answer), ask) //nolint:bodyclose // it is the tunnel
	if err != nil && answer.N == 0 {
		return fmt.Errorf("its answer is longer than %d octets", proxyAnswer)
	}
	if err != nil {
		return err
	}
	if res.StatusCode/100 != 2 {
		return errors.New(res.Status)
	}
	return nil
}
