package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"
)

// relay sends the request to a node of the location to which clients are
// directed now.
func (x *exchange) relay() {
	under := x.g.relaying.Add(1)
	defer x.g.relaying.Add(-1)
	if under > int64(x.g.o.Limits.Relays) {
		x.refuse(ReasonOverload)
		return
	}
	x.outcome = OutcomeRelayed
	x.prepare("http", relayHost)
	a := x.arrival
	a.From, a.Via, a.TTL = x.g.o.Node, x.g.o.Location, x.route.TTL
	x.setField(x.r.Header, fieldRelay, headerRelay, relayField(a))
	x.pass(passage{next: &carrier{x: x}, failure: ReasonRelayFailed, slow: ReasonRelayTimeout})
}

// carrier is the pool @locations for one request. It tries the members of the
// route in order. It goes on to the next one only if it is certain that no byte
// of the request was sent to the one before.
type carrier struct{ x *exchange }

// RoundTrip implements http.RoundTripper. An *unreachableError means that no
// byte was sent.
func (c *carrier) RoundTrip(r *http.Request) (*http.Response, error) {
	none := &unreachableError{wait: ejectFor}
	for _, node := range c.x.route.Nodes {
		t := c.x.g.o.Peers.RelayTransport(node)
		if t == nil {
			none.note(node, errors.New("not known"), ReasonUnavailable.wait())
			continue
		}
		m := c.x.g.members.of(node)
		wait, ok := m.admit(time.Now())
		if !ok {
			none.note(node, errors.New("out after failed connects"), wait)
			continue
		}
		res, certain, err := c.attempt(t, m, r)
		if err == nil {
			c.x.g.account.relayedTo(c.x.route.Location)
			return res, nil
		}
		if !certain || r.Context().Err() != nil {
			return nil, fmt.Errorf("relaying to %s: %w", node, err)
		}
		none.note(node, err, m.rest(time.Now()))
	}
	return nil, none
}

// attempt sends the request to one member. certain reports that the connection
// failed, so that no byte was sent.
func (c *carrier) attempt(t http.RoundTripper, m *member, r *http.Request) (res *http.Response, certain bool, err error) {
	var connected atomic.Bool
	defer func() { m.release(connected.Load()) }()
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		connected.Store(true)
		m.connected()
	}}
	out := r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
	if r.Body != nil {
		out.Body = io.NopCloser(r.Body) // keep it open for the next member; it is closed at the end of the passage
	}
	res, err = t.RoundTrip(out)
	var connect *ConnectError
	certain = errors.As(err, &connect) && !connected.Load()
	if certain && r.Context().Err() == nil && !exhausted(err) {
		m.failed(time.Now())
	}
	return res, certain, err
}

// unreachableError means that no member could be connected to.
type unreachableError struct {
	wait time.Duration // until the next attempt may succeed
	why  []error
}

func (e *unreachableError) note(node string, err error, wait time.Duration) {
	e.wait = min(e.wait, wait)
	e.why = append(e.why, fmt.Errorf("%s: %w", node, err))
}

func (e *unreachableError) Unwrap() []error { return e.why }

func (e *unreachableError) Error() string {
	return fmt.Sprintf("no member of %d can be reached: %v", len(e.why), errors.Join(e.why...))
}

// maxRelayField limits the length of a Meridian-Relay field.
const maxRelayField = 4096

// relayHops is the only allowed number of hops: a relayed request is served by
// the node that receives it.
const relayHops = "1"

// relayField encodes an arrival as the value of Meridian-Relay. It is a query
// string, so that client input cannot break out of its parameter.
func relayField(a Arrival) string {
	return url.Values{
		"hops": {relayHops}, "id": {a.ID}, "client": {a.Client.String()}, "scheme": {a.Scheme}, "from": {a.From}, "via": {a.Via},
		"ttl": {strconv.FormatInt(int64(a.TTL/time.Second), 10)},
	}.Encode()
}

// parseRelayField parses the Meridian-Relay field of a peer. Unknown parameters
// are ignored: the peer may be newer.
func parseRelayField(values []string) (Arrival, error) {
	if len(values) != 1 || len(values[0]) > maxRelayField {
		return Arrival{}, fmt.Errorf("%d Meridian-Relay fields, exactly 1 of at most %d bytes is allowed", len(values), maxRelayField)
	}
	v, err := url.ParseQuery(values[0])
	if err != nil {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: %w", err)
	}
	for key, all := range v {
		if len(all) != 1 {
			return Arrival{}, fmt.Errorf("reading Meridian-Relay: %q is there %d times, once is allowed", key, len(all))
		}
	}
	if v.Get("hops") != relayHops {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: hops is %q, only %q is allowed", v.Get("hops"), relayHops)
	}
	client, err := netip.ParseAddrPort(v.Get("client"))
	if err != nil || client.Addr().Zone() != "" {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: client is %q, address:port is allowed", v.Get("client"))
	}
	ttl, err := strconv.ParseUint(v.Get("ttl"), 10, 31) // RFC 2181 §8
	if err != nil {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: ttl is %q, 0 to 2147483647 is allowed", v.Get("ttl"))
	}
	a := Arrival{
		ID: v.Get("id"), Client: netip.AddrPortFrom(client.Addr().Unmap(), client.Port()), Scheme: v.Get("scheme"),
		From: v.Get("from"), Via: v.Get("via"), TTL: time.Duration(ttl) * time.Second,
	}
	if a.Scheme != "http" && a.Scheme != "https" {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: scheme is %q, http and https are allowed", a.Scheme)
	}
	if !harmlessID(a.ID) {
		return Arrival{}, fmt.Errorf("reading Meridian-Relay: id is %q, 1 to %d letters, digits and -_. are allowed", a.ID, maxID)
	}
	return a, nil
}

// acceptRelayed accepts a relayed request: it takes over the client that the peer
// reports, and the request is served on this node.
func (x *exchange) acceptRelayed() bool {
	if !x.arrival.Relayed {
		return false
	}
	a, err := parseRelayField(x.r.Header[headerRelay])
	stripOurs(x.r.Header)
	stripOurs(x.r.Trailer)
	if err != nil {
		x.g.log.Warn("relayed request unreadable", "peer", x.peer(), "error", err)
		return x.refuse(ReasonBadRelay)
	}
	a.Relayed, a.Host = true, x.arrival.Host
	if peer := x.peer(); peer != "" {
		a.From = peer
	}
	x.arrival = a
	x.named()
	x.outcome = OutcomeRelayedIn
	x.local()
	return true
}

// peer returns the authenticated name of the node at the other end.
func (x *exchange) peer() string { return x.g.o.PeerOf(x.conn.Conn) }

const (
	relayHost     = "relay"          // host in relay URLs; the Host field is the client's
	relayIdle     = 5 * time.Minute  // idle timeout on the accepting side
	transportIdle = 30 * time.Second // idle timeout on the dialling side: it is shorter, so that no request is sent on a connection that the other side is closing
	connectLimit  = 3 * time.Second
	answerLimit   = 5 * time.Minute // until the header of the response
	continueLimit = 30 * time.Second
	keptRelays    = 256 // idle connections to one node
)

// ConnectError means that a node could not be connected to, so that no byte of
// the request was sent.
type ConnectError struct{ Err error }

func (e *ConnectError) Error() string {
	return fmt.Sprintf("connecting to the relay listener: %v", e.Err)
}

func (e *ConnectError) Unwrap() error { return e.Err }

// NewTransport returns a transport for Peers.RelayTransport and one node:
// HTTP/1.1 over the streams that dial opens, which are kept and reused. dial
// returns when the node at the other end is authenticated; it has 3 s. If dial
// fails, the error is a *ConnectError. Any other http.RoundTripper works too,
// but another member is tried only if it returns *ConnectError for requests of
// which it sent no byte, and calls httptrace.ClientTrace.GotConn before it
// sends.
func NewTransport(dial func(ctx context.Context) (net.Conn, error)) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return &http.Transport{
		Protocols: protocols,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, connectLimit)
			defer cancel()
			c, err := dial(ctx)
			if err != nil {
				return nil, &ConnectError{Err: err}
			}
			return c, nil
		},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    keptRelays,
		IdleConnTimeout:        transportIdle,
		ResponseHeaderTimeout:  answerLimit,
		ExpectContinueTimeout:  continueLimit,
		MaxResponseHeaderBytes: 256 << 10,
		ReadBufferSize:         bufferSize,
		WriteBufferSize:        bufferSize,
	}
}
