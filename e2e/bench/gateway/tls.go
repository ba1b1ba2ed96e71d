//go:build linux

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"

	"meridian/e2e/bench/rig"
)

const (
	host = "api.bench.test"

	// Go does not let a server choose its TLS 1.3 cipher, so the other proxies are
	// configured to use Go's choice.
	cipher = tls.TLS_AES_128_GCM_SHA256
)

// certificate is the self-signed ECDSA P-256 certificate that all proxies serve.
type certificate struct {
	certPEM, keyPEM []byte
	roots           *x509.CertPool
}

func newCertificate() (*certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{DNSNames: []string{host}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	certDER, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	c := &certificate{
		certPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}),
		keyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
		roots:   x509.NewCertPool(),
	}
	c.roots.AppendCertsFromPEM(c.certPEM)
	return c, errors.Join(certErr, keyErr)
}

// installedFor returns a proxy that finds the certificate and its key in its folder. HAProxy needs
// both in one file.
func (c *certificate) installedFor(p rig.Proxy) rig.Proxy {
	cert, key := string(c.certPEM), string(c.keyPEM)
	return rig.Proxy{Program: p.Program, Prepare: func(s rig.Setup) ([]string, error) {
		if err := errors.Join(s.Write("cert.pem", cert), s.Write("key.pem", key), s.Write("both.pem", cert+key)); err != nil {
			return nil, err
		}
		return p.Prepare(s)
	}}
}

// backendTLS returns the settings of a backend that uses one version of TLS, with AES-128-GCM. The
// proxies do not verify its certificate, because handshakes are not measured.
func backendTLS(version uint16) (*tls.Config, error) {
	c, err := newCertificate()
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(c.certPEM, c.keyPEM)
	return &tls.Config{
		Certificates: []tls.Certificate{pair}, MinVersion: version, MaxVersion: version,
		CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256},
	}, err
}

// handshake starts TLS 1.3. It fails if the proxy selects another cipher or
// application protocol, because the results would not be comparable.
func (c *certificate) handshake(raw net.Conn, protocol string) (*tls.Conn, error) {
	conn := tls.Client(raw, &tls.Config{ServerName: host, RootCAs: c.roots, MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}})
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	if s := conn.ConnectionState(); s.CipherSuite != cipher || s.NegotiatedProtocol != protocol {
		return nil, fmt.Errorf("the proxy selected %s and protocol %q, but must select %s and %q",
			tls.CipherSuiteName(s.CipherSuite), s.NegotiatedProtocol, tls.CipherSuiteName(cipher), protocol)
	}
	return conn, nil
}

// overTLS returns a plain HTTP/1.1 exchange as one over TLS.
func (c *certificate) overTLS(plain rig.Exchange) rig.Exchange {
	return rig.Exchange{TLS: true, NewSession: func(raw net.Conn) (rig.Session, error) {
		conn, err := c.handshake(raw, "http/1.1")
		return &httpsSession{conn: conn, plain: plain, buf: make([]byte, plain.Space)}, err
	}}
}

// httpsSession is an HTTP/1.1 client on a TLS connection.
type httpsSession struct {
	conn  *tls.Conn
	plain rig.Exchange
	buf   []byte
	got   int
}

// Send implements rig.Session.
func (s *httpsSession) Send(int) error {
	_, err := s.conn.Write(s.plain.Request)
	return err
}

// Receive implements rig.Session.
func (s *httpsSession) Receive(done func(stream int, right bool)) error {
	for {
		n, err := s.conn.Read(s.buf[s.got:])
		s.got += n
		if complete, right := s.plain.Judge(s.buf[:s.got]); complete {
			done(0, right)
			if s.plain.IsLast(s.buf[:s.got]) {
				return rig.ErrReconnect
			}
			s.got = 0
		}
		if err != nil {
			return err
		}
	}
}
