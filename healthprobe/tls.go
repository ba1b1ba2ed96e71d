package healthprobe

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"

	"meridian/internal/network/tlsclient"
)

// Verify is the level of certificate verification.
type Verify uint8

// Azure checks nothing; Meridian checks everything by default.
const (
	VerifyFull  Verify = iota // chain, validity and name
	VerifyChain               // chain and validity, any name
	VerifyNone                // nothing
)

// secure does the TLS handshake and checks the certificate as far as the check
// requires. The state is kept even if the certificate is refused, so that it
// can be shown.
func (p *NetProber) secure(ctx context.Context, x *exchange, conn net.Conn, alpn []string) (net.Conn, error) {
	x.phase = phaseTLS
	start := time.Now()
	defer func() { x.phases.TLS = time.Since(start) }()
	config := tlsclient.Config(x.target.serverName(), x.target.Check.AllowLegacy)
	config.NextProtos = alpn
	if x.target.HostGroup != "" { // gateways do not renegotiate, and allowing it disables tlsclient.CertificateVersion
		config.Renegotiation = tls.RenegotiateNever
	}
	// Unlike Certificates, this sends the certificate even if the server names other CAs.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		x.certificateRequested.Store(true)
		return cmp.Or(x.target.Certificate, &tls.Certificate{}), nil
	}
	config.InsecureSkipVerify = true // VerifyConnection applies the check's rules
	config.VerifyConnection = func(state tls.ConnectionState) error {
		x.tls = &state
		return p.verifyDated(x, state)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	if slices.Contains(alpn, "h2") && secure.ConnectionState().NegotiatedProtocol != "h2" {
		return nil, errors.New("the server did not select HTTP/2 (ALPN h2), which gRPC requires")
	}
	return secure, nil
}

// closeTLS ends a connection, and returns an error if the server rejects the client certificate.
// In TLS 1.3, the client's handshake is complete before the server has seen the certificate. The probe
// therefore waits about a second for the server's alert.
func (x *exchange) closeTLS(ctx context.Context, conn *tls.Conn) error {
	// CloseWrite sets a deadline of its own, which could outlast the probe.
	defer context.AfterFunc(ctx, func() { conn.NetConn().Close() })()
	_ = conn.CloseWrite() // most servers then close too, which ends the wait
	if len(x.body) > 0 || !x.certificateRequested.Load() || x.tls.Version < tls.VersionTLS13 {
		return nil
	}
	_ = conn.SetReadDeadline(time.Now().Add(time.Second + x.phases.TLS)) // fails only if Read does
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, err := conn.Read(make([]byte, 1)); classifyTLS(err) == ReasonTLSAlert {
		return err
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return nil
}

// verify checks the certificate the peer showed, at the given time.
func (p *NetProber) verify(t Target, state tls.ConnectionState, at time.Time) error {
	if t.Check.Verify == VerifyNone {
		return nil
	}
	opts := x509.VerifyOptions{Roots: p.roots(t), Intermediates: x509.NewCertPool(), CurrentTime: at}
	if t.Check.Verify == VerifyFull {
		opts.DNSName = t.serverName()
	}
	for _, c := range state.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(opts)
	return err
}

// roots returns the authorities that are trusted for t; nil: the system's.
func (p *NetProber) roots(t Target) *x509.CertPool {
	if t.Roots == "" {
		return p.opt.Roots
	}
	pool, err := p.opt.Roots, error(nil)
	if pool == nil {
		pool, err = x509.SystemCertPool()
	}
	if err != nil {
		pool = x509.NewCertPool()
	}
	pool = pool.Clone()
	pool.AppendCertsFromPEM([]byte(t.Roots))
	return pool
}

const detailNoCertificate = "the secret with the client certificate is not available on this node"

func (t Target) lacksCertificate() bool {
	return t.Certificate != nil && t.Certificate.PrivateKey == nil
}
