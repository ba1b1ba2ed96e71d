package cluster

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"time"

	"meridian/tcp"
)

// NodeID identifies a node for ever: the first 16 bytes of the SHA-256 of its
// public key, in hexadecimal. Names, in contrast, may be reused.
type NodeID string

// nodeIDBytes is the length of a NodeID before it is written out.
const nodeIDBytes = 16

// IDOf returns the id of the node with a public key.
func IDOf(key ed25519.PublicKey) NodeID {
	sum := sha256.Sum256(key)
	return NodeID(hex.EncodeToString(sum[:nodeIDBytes]))
}

// ParseNodeID reads a NodeID.
func ParseNodeID(s string) (NodeID, error) {
	raw, err := hex.DecodeString(s)
	if err != nil || len(raw) != nodeIDBytes {
		return "", fmt.Errorf("node id %.40q: want %d hexadecimal digits", s, 2*nodeIDBytes)
	}
	return NodeID(hex.EncodeToString(raw)), nil
}

// ErrBadSeed is returned for a seed of the wrong length.
var ErrBadSeed = errors.New("identity seed: want 32 bytes")

// Identity is the key with which a node authenticates itself.
type Identity struct{ key ed25519.PrivateKey }

// NewIdentity makes the identity of a seed of 32 random bytes, which has to be
// stored and kept secret.
func NewIdentity(seed []byte) (*Identity, error) {
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("making identity: %w, got %d", ErrBadSeed, len(seed))
	}
	return &Identity{key: ed25519.NewKeyFromSeed(seed)}, nil
}

// ID returns the node's id.
func (i *Identity) ID() NodeID { return IDOf(i.Public()) }

// Public returns the public key.
func (i *Identity) Public() ed25519.PublicKey {
	return ed25519.PublicKey(i.key[ed25519.SeedSize:])
}

// Protocols of a stream (ALPN).
const (
	callProtocol  = "meridian-call/1"
	relayProtocol = "meridian-relay/1"
)

// proof authenticates both ends of a connection. The connection it returns
// replaces the one it got; after an error the caller closes that one.
type proof interface {
	// client authenticates the node at the other end, and selects the protocol.
	client(ctx context.Context, conn net.Conn, to NodeID, protocol string) (net.Conn, error)
	// server authenticates the node that has connected, and returns its protocol.
	server(ctx context.Context, conn net.Conn) (proved net.Conn, from NodeID, protocol string, err error)
}

// tlsProof is TLS 1.3 with certificates that contain only the node's key. Trust
// depends on keys alone: no authority, no dates, no names.
type tlsProof struct {
	certificate tls.Certificate
	trusted     func(ed25519.PublicKey) error
}

func newTLSProof(id *Identity, trusted func(ed25519.PublicKey) error) (*tlsProof, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: string(id.ID())},
		NotBefore:    time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280, 4.1.2.5: no well-defined end
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, id.Public(), id.key)
	if err != nil {
		return nil, fmt.Errorf("making the certificate of peer streams: %w", err)
	}
	return &tlsProof{certificate: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: id.key}, trusted: trusted}, nil
}

// config is the configuration of both sides. verify gets the public key that
// the other side has proved to own.
func (p *tlsProof) config(protocols []string, verify func(ed25519.PublicKey) error) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{p.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection does it: a key is expected, not a chain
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
		return nil, fmt.Errorf("certificate with a key of type %T: want ed25519", state.PeerCertificates[0].PublicKey)
	}
	return key, nil
}

func (p *tlsProof) client(ctx context.Context, conn net.Conn, to NodeID, protocol string) (net.Conn, error) {
	expected := func(key ed25519.PublicKey) error {
		if got := IDOf(key); got != to {
			return fmt.Errorf("%w: %s, not %s", ErrWrongNode, got, to)
		}
		return nil
	}
	proved := tls.Client(conn, p.config([]string{protocol}, expected))
	if err := proved.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return proved, nil
}

func (p *tlsProof) server(ctx context.Context, conn net.Conn) (net.Conn, NodeID, string, error) {
	admitted := func(key ed25519.PublicKey) error {
		if err := p.trusted(key); err != nil {
			return fmt.Errorf("node %s: %w: %w", IDOf(key), ErrUntrusted, err)
		}
		return nil
	}
	proved := tls.Server(conn, p.config([]string{callProtocol, relayProtocol}, admitted))
	if err := proved.HandshakeContext(ctx); err != nil {
		return nil, "", "", err
	}
	state := proved.ConnectionState()
	key, err := keyOf(state)
	if err != nil {
		return nil, "", "", err
	}
	return proved, IDOf(key), state.NegotiatedProtocol, nil
}

// patience is how long a stream may be without an acknowledgement, so that
// callers do not wait long for a node that has lost its power or its network. A
// node that acknowledges but reads nothing is not cut off: an upload may pause.
const patience = 5 * time.Second

// Machine is the machine's own network, for callers that wrap it.
func Machine() Network { return machine{} }

// machine implements Network with the machine's own network.
type machine struct{}

func (machine) ListenPacket(addr string) (net.PacketConn, error) {
	return net.ListenPacket("udp", addr)
}

func (machine) Listen(addr string) (net.Listener, error) {
	l := net.ListenConfig{KeepAliveConfig: keepAlive()}
	return l.Listen(context.Background(), "tcp", addr)
}

func (machine) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: keepAlive()}
	c, err := d.DialContext(ctx, "tcp", addr)
	if err == nil {
		tcp.Watch(c, patience)
	}
	return c, err
}

// keepAlive is the TCP keep-alive of idle streams.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: patience, Interval: time.Second, Count: 3}
}
