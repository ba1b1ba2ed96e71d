package cluster

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"meridian/internal/network/rawio"
)

// Protocols of a stream (ALPN).
const (
	callProtocol  = "meridian-call/1"
	relayProtocol = "meridian-relay/1"
)

// authenticator authenticates both ends of a connection. On success, the caller must use the
// returned connection. On failure, it must close the original one.
type authenticator interface {
	// client authenticates the node at the other end, and selects the protocol.
	client(ctx context.Context, conn net.Conn, to NodeID, protocol string) (net.Conn, error)
	// server authenticates the node that has connected, and returns its protocol.
	server(ctx context.Context, conn net.Conn) (secured net.Conn, from NodeID, protocol string, err error)
	// isSelf reports whether a connection that client has returned leads to this process.
	isSelf(secured net.Conn) bool
}

// tlsAuthenticator uses mutual TLS 1.3 with self-signed certificates. It checks only the public
// key, and ignores the issuer, dates and names.
type tlsAuthenticator struct {
	certificate tls.Certificate
	trusted     func(ed25519.PublicKey) error
}

func newTLSAuthenticator(id *Identity, trusted func(ed25519.PublicKey) error) (*tlsAuthenticator, error) {
	template := &x509.Certificate{ // gets a random serial number, which isSelf relies on
		Subject:   pkix.Name{CommonName: string(id.ID())},
		NotBefore: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:  time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280, 4.1.2.5: no well-defined end
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, id.Public(), id.key)
	if err != nil {
		return nil, fmt.Errorf("creating the certificate for peer streams: %w", err)
	}
	return &tlsAuthenticator{certificate: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: id.key}, trusted: trusted}, nil
}

// config returns the TLS configuration for both clients and servers. verify is called with the
// peer's public key.
func (p *tlsAuthenticator) config(protocols []string, verify func(ed25519.PublicKey) error) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{p.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection checks the key; there is no chain to verify
		SessionTicketsDisabled: true,
		NextProtos:             protocols,
		VerifyConnection: func(state tls.ConnectionState) error {
			key, err := keyOf(state)
			if err != nil {
				return err
			}
			if !slices.Contains(protocols, state.NegotiatedProtocol) {
				return fmt.Errorf("protocol %.40q: %w", state.NegotiatedProtocol, errProtocol)
			}
			return verify(key)
		},
	}
}

// keyOf returns the public key of the other side.
func keyOf(state tls.ConnectionState) (ed25519.PublicKey, error) {
	if len(state.PeerCertificates) == 0 {
		return nil, errors.New("no certificate")
	}
	key, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return nil, fmt.Errorf("the certificate has a key of type %T; it must be ed25519", state.PeerCertificates[0].PublicKey)
	}
	return key, nil
}

func (p *tlsAuthenticator) client(ctx context.Context, conn net.Conn, to NodeID, protocol string) (net.Conn, error) {
	expected := func(key ed25519.PublicKey) error {
		if got := IDOf(key); got != to {
			return fmt.Errorf("%w: reached %s instead of %s", ErrWrongNode, got, to)
		}
		return nil
	}
	secured := tls.Client(rawio.ForTLS(conn), p.config([]string{protocol}, expected))
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secured, nil
}

func (p *tlsAuthenticator) isSelf(secured net.Conn) bool {
	conn, ok := secured.(*tls.Conn)
	return ok && bytes.Equal(conn.ConnectionState().PeerCertificates[0].Raw, p.certificate.Certificate[0])
}

func (p *tlsAuthenticator) server(ctx context.Context, conn net.Conn) (net.Conn, NodeID, string, error) {
	admitted := func(key ed25519.PublicKey) error {
		if err := p.trusted(key); err != nil {
			return fmt.Errorf("node %s: %w: %w", IDOf(key), ErrUntrusted, err)
		}
		return nil
	}
	secured := tls.Server(rawio.ForTLS(conn), p.config([]string{callProtocol, relayProtocol}, admitted))
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, "", "", err
	}
	state := secured.ConnectionState()
	key, err := keyOf(state)
	if err != nil {
		return nil, "", "", err
	}
	return secured, IDOf(key), state.NegotiatedProtocol, nil
}
