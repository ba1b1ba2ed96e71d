package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"meridian/gateway/headers"
	"meridian/gateway/mtls"
)

// headerClientCert carries the client's certificate chain to the node that serves a
// relayed request, as concatenated DER in base64. Clients cannot set it, because it
// begins with "Meridian-".
const headerClientCert = "Meridian-Client-Certificate"

// Limits of a client's certificate chain. They keep verification cheap, and let the
// chain fit into the headers of a relayed request.
const (
	maxClientCerts      = 10
	maxClientChainBytes = 16 << 10
)

// serverTLSConfig returns the configuration of a TLS listener. It asks for a client
// certificate only if the server name calls for one, because browsers then prompt their
// users.
//
// The handshake proves that the client has the private key, but accepts any
// certificate or none. Each request is checked instead, so that a new plan or
// revocation list also applies to open connections and resumed sessions.
func (g *Gateway) serverTLSConfig(preferHTTP1 bool) *tls.Config {
	protocols := []string{"h2", "http/1.1"}
	if preferHTTP1 {
		slices.Reverse(protocols)
	}
	base := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: g.certs.Get, NextProtos: protocols}
	asking := base.Clone()
	asking.ClientAuth = tls.RequestClientCert
	asking.VerifyConnection = func(s tls.ConnectionState) error { return checkChainSize(s.PeerCertificates) }
	// Separate ticket keys keep a client from resuming a session in which it was not asked.
	asking.WrapSession, asking.UnwrapSession = asking.EncryptTicket, asking.DecryptTicket
	base.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config := g.opts.MutualTLS()
		switch g.clientCertificateMode(config, headers.HostOf(hello.ServerName)) {
		case mtls.Request: // no CAs are named, because clients would withhold certificates that a policy may accept
			return asking, nil
		case mtls.Require:
			withCAs := asking.Clone()
			withCAs.ClientCAs = config.Trust.Pool()
			return withCAs, nil
		}
		return nil, nil
	}
	return base
}

func checkChainSize(chain []*x509.Certificate) error {
	size := 0
	for _, c := range chain {
		size += len(c.Raw)
	}
	if len(chain) > maxClientCerts || size > maxClientChainBytes {
		return fmt.Errorf("the client sent %d certificates with %d bytes; the limits are %d and %d", len(chain), size, maxClientCerts, maxClientChainBytes)
	}
	return nil
}

// clientChain returns the certificates that the client presented, or nil.
func (x *exchange) clientChain() []*x509.Certificate {
	if x.r.TLS == nil {
		return nil
	}
	return x.r.TLS.PeerCertificates
}

// checkClientCertificate applies the mode of the request's host. The mode of the
// connection's server name does not matter, because the client chooses both names.
// A request over plain HTTP has no certificate, so mtls.Require refuses it with status 403.
func (x *exchange) checkClientCertificate() bool {
	config := x.g.opts.MutualTLS()
	mode := x.g.clientCertificateMode(config, x.arrival.Host)
	if mode == mtls.None {
		return false
	}
	chain := x.clientChain()
	switch {
	case len(chain) == 0 && x.openedWithoutAsking(config):
		return x.refuse(ReasonMisdirected)
	case mode == mtls.Request:
		return false
	case len(chain) == 0:
		return x.refuseClient(ReasonNoClientCert)
	}
	if err := config.Trust.Verify(chain, time.Now(), mtls.Skip{Revocation: len(config.Trust.RevocationLists()) == 0}); err != nil {
		x.certError = err
		if errors.Is(err, mtls.ErrListExpired) {
			return x.refuse(ReasonCRLExpired)
		}
		return x.refuseClient(ReasonBadClientCert)
	}
	return false
}

// openedWithoutAsking reports whether the connection was opened for another host name,
// for which clients are not asked for a certificate. HTTP/2 clients reuse connections
// in this way, and open a new one after status 421.
func (x *exchange) openedWithoutAsking(config *mtls.Config) bool {
	state := x.r.TLS
	return state != nil && state.ServerName != "" &&
		x.g.clientCertificateMode(config, headers.HostOf(state.ServerName)) == mtls.None
}

// refuseClient refuses the request and closes the client's connection, because only a
// new handshake can change its certificate.
func (x *exchange) refuseClient(reason Reason) bool {
	x.closeConn = x.closeConn || !x.arrival.Relayed
	return x.refuse(reason)
}

// relayClientCertificate adds the client's certificates to a request that is about to
// be relayed.
func (x *exchange) relayClientCertificate(h http.Header) {
	var der []byte
	for _, c := range x.clientChain() {
		der = append(der, c.Raw...)
	}
	if der != nil {
		h[headerClientCert] = []string{base64.StdEncoding.EncodeToString(der)}
	}
}

// relayedTLSState returns the TLS state of a relayed request, which holds only the
// certificates of the client. It is nil if the client presented none.
func relayedTLSState(h http.Header) (*tls.ConnectionState, error) {
	values := h[headerClientCert]
	if len(values) == 0 {
		return nil, nil
	}
	if len(values) > 1 || len(values[0]) > base64.StdEncoding.EncodedLen(maxClientChainBytes) {
		return nil, fmt.Errorf("there must be at most one %s header, with at most %d bytes of certificates", headerClientCert, maxClientChainBytes)
	}
	der, decodeErr := base64.StdEncoding.DecodeString(values[0])
	chain, parseErr := x509.ParseCertificates(der)
	if err := errors.Join(decodeErr, parseErr, checkChainSize(chain)); err != nil {
		return nil, fmt.Errorf("invalid %s header: %w", headerClientCert, err)
	}
	return &tls.ConnectionState{HandshakeComplete: true, PeerCertificates: chain}, nil
}
