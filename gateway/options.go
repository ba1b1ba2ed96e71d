package gateway

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"reflect"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/sampling"
)

// Options is what a Gateway needs.
type Options struct {
	Listen       []Listener
	Certificates []Certificate // for TLS listeners; the first one is the default for names without a certificate
	Relays       net.Listener  // accepts authenticated peers; nil: this node accepts no relayed requests. Shutdown closes it

	// Issued returns the certificate of the service for a name that no file is for, as
	// tls.Config.GetCertificate; nil: the service has none. It is called in every such
	// handshake.
	Issued func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	Local  http.RoundTripper // serves requests on this node. ArrivalOf returns what the gateway has recorded about the request
	Router Router
	Peers  Peers // nil: requests cannot be relayed

	Node     string                // name of this node, sent to the peer
	Location string                // id of this node's location, sent to the peer
	PeerOf   func(net.Conn) string // returns the node at the other end of a connection of Relays; nil: the name that the peer sends is used

	// Streams returns what serves a connection of another protocol that a peer relays;
	// nil: there is no such listener here. A nil Streams: there are no listeners.
	Streams func(s Stream) (serve func(net.Conn))

	Deep   func() bool                // reports whether enough members of the pools with HealthOfLocation take requests; nil: there are no such pools
	Claims func(r *http.Request) bool // reports whether an API handles a request to StatusPathShort; nil: none does

	Trusted   []netip.Prefix // front ends whose Forwarded and X-Forwarded-* fields are trusted; those of all others are replaced
	AccessLog io.Writer      // receives lines of JSON, one per Write; nil: no access log. If it blocks, lines are dropped and no request waits

	Redirect Redirect // from HTTP to HTTPS

	Samples sampling.Sink // receives the round-trip times of clients; if nil, nothing is measured
	Beacon  Beacon        // if nil, the paths of the beacon are served like any other

	// Bind opens a listener, by calling bind or in its place; nil: bind is called.
	// With RetryCertificates, New succeeds even if certificates cannot be read: TLS
	// handshakes fail until they can.
	Bind              func(address string, bind func() (net.Listener, error)) (net.Listener, error)
	RetryCertificates bool

	Limits     Limits
	Logger     *slog.Logger          // nil: no log
	Registerer prometheus.Registerer // nil: none
}

// Listener is an address on which clients connect.
type Listener struct {
	Address string // host:port; port 0: any free port
	TLS     bool   // with the Certificates; otherwise HTTP/1.1 and h2c with prior knowledge
}

// Certificate is a pair of PEM files. A change on disk is detected within
// Limits.Reload.
type Certificate struct {
	CertFile string // chain, leaf first
	KeyFile  string
}

// Limits are limits for clients. A zero field means the default.
type Limits struct {
	Connections int           // open at a time; 16384. Above 9/10 of it, connections are closed after each response
	HeaderBytes int           // of a request; 64 KiB
	Streams     int           // per HTTP/2 connection; 250
	Header      time.Duration // to send a request's header, and to shake hands; 10 s
	Idle        time.Duration // of an idle connection; 2 min
	Stall       time.Duration // without any progress in a body, a response or a tunnel's write; 1 min
	BodyGrace   time.Duration // before a body with a declared length must keep up BodyRate; 20 s
	BodyRate    int           // bytes per second; 500
	Relays      int           // in progress at a time, tunnels included; 4096
	Linger      time.Duration // for which Leave relays after the TTL; 5 s
	Farewell    time.Duration // without a connection that had to be closed, after which Shutdown closes idle connections; 500 ms
	Reload      time.Duration // between checks of the certificate files; 2 s
	LogRate     int           // lines of the access log per second, above which it is sampled; 100
}

func (o Options) validate() error {
	if o.Local == nil || o.Router == nil {
		return errors.New("gateway: Local and Router are required")
	}
	if len(o.Listen) == 0 && o.Relays == nil {
		return errors.New("gateway: neither a listen address nor a relay listener given")
	}
	for _, l := range o.Listen {
		if l.TLS && len(o.Certificates) == 0 && o.Issued == nil {
			return fmt.Errorf("gateway: listener %q has TLS and there is no certificate", l.Address)
		}
	}
	return o.Limits.validate()
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Peers == nil {
		o.Peers = nobody{}
	}
	if o.Bind == nil {
		o.Bind = func(_ string, bind func() (net.Listener, error)) (net.Listener, error) { return bind() }
	}
	if o.Issued == nil {
		o.Issued = noneIssued
	}
	if o.PeerOf == nil {
		o.PeerOf = func(net.Conn) string { return "" }
	}
	o.Limits = o.Limits.withDefaults()
	return o
}

// nobody is the default Peers: it has none.
type nobody struct{}

// RelayTransport implements Peers.
func (nobody) RelayTransport(string) http.RoundTripper { return nil }

func (l Limits) validate() error {
	all := reflect.ValueOf(l)
	for i := range all.NumField() {
		if n := all.Field(i).Int(); n < 0 {
			return fmt.Errorf("gateway: limit %s is %d, at least 0 (0: the default) is allowed", all.Type().Field(i).Name, n)
		}
	}
	return nil
}

func (l Limits) withDefaults() Limits {
	all, usual := reflect.ValueOf(&l).Elem(), reflect.ValueOf(Limits{
		Connections: 16384,
		HeaderBytes: 64 << 10,
		Streams:     250,
		Header:      10 * time.Second,
		Idle:        2 * time.Minute,
		Stall:       time.Minute,
		BodyGrace:   20 * time.Second,
		BodyRate:    500,
		Relays:      4096,
		Linger:      5 * time.Second,
		Farewell:    500 * time.Millisecond,
		Reload:      2 * time.Second,
		LogRate:     100,
	})
	for i := range all.NumField() {
		if all.Field(i).IsZero() {
			all.Field(i).Set(usual.Field(i))
		}
	}
	return l
}
