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
	"strings"
	"sync/atomic"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
)

// relay forwards a request that this node must not serve. It prefers peers with a usable
// backend to the other nodes that the Router chose.
func (x *exchange) relay() {
	if !x.acquireRelay() {
		x.refuse(ReasonOverload)
		return
	}
	x.outcome = OutcomeRelayed
	peers := x.route.WithNodes(x.alternatives(x.route.Reason, nil))
	x.prepareOutgoing("http", relayHost)
	x.setRelayHeaders(nil)
	x.forward(relayHop(&relayTransport{x, peers}))
}

func relayHop(t http.RoundTripper) nextHop {
	return nextHop{transport: t, onFailure: ReasonRelayFailed, onTimeout: ReasonRelayTimeout}
}

// acquireRelay counts the request towards Limits.Relays, and reports whether it fits.
func (x *exchange) acquireRelay() bool {
	x.relaying = true
	if x.g.relaying.Add(1) > int64(x.g.opts.Limits.Relays) {
		x.releaseRelay()
	}
	return x.relaying
}

func (x *exchange) releaseRelay() {
	if x.relaying {
		x.relaying = false
		x.g.relaying.Add(-1)
	}
}

// paramCounted is the last parameter of the relay header. It holds record.Failover.Counted,
// separated by dots.
const paramCounted = "&counted="

// setRelayHeaders adds the headers that describe the client to a peer.
func (x *exchange) setRelayHeaders(counted []string) {
	a := x.arrival
	a.From, a.Via, a.TTL = x.g.opts.Node, x.g.opts.Location, x.route.TTL
	name := headerRelay
	if record.HasConnectionAuth(x.r.Header) {
		name = headerRelayLogin
	}
	value := encodeRelayHeader(a) + x.conn.pins.params()
	if len(counted) > 0 {
		value += paramCounted + strings.Join(counted, ".")
	}
	x.setHeader(x.r.Header, slotRelay, name, value)
	x.relayClientCertificate()
}

// relayTransport implements the built-in pool @locations for one request. It tries the
// peers in order, and moves on to the next only if it is certain that no part
// of the request was sent.
type relayTransport struct {
	x     *exchange
	peers []Peer
}

// RoundTrip implements http.RoundTripper. An *unreachableError means that nothing was
// sent.
func (c *relayTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	unreachable := &unreachableError{wait: ejectFor}
	for _, peer := range c.x.preferPinned(c.peers) {
		node := peer.Node
		t := c.x.g.opts.Peers.RelayTransport(node)
		if t == nil {
			unreachable.add(node, errors.New("the node is unknown"), ReasonUnavailable.retryAfter())
			continue
		}
		health := c.x.g.peers.get(node)
		wait, ok := health.admit(time.Now())
		if !ok {
			unreachable.add(node, errors.New("the node is ejected after repeated connection failures"), wait)
			continue
		}
		res, unsent, err := c.attempt(t, health, r)
		if err == nil && c.x.refusedLogin(node, res) {
			unreachable.add(node, errCannotPin, ReasonUnavailable.retryAfter())
			if c.x.body != nil {
				unreachable.bodyLost = true
				break
			}
			continue
		}
		if err == nil {
			c.x.route.Location = peer.Location
			c.x.g.stats.relayedTo(peer.Location)
			c.x.g.stats.relayReasons.add(c.x.route.Reason.Code())
			return res, nil
		}
		if !unsent || r.Context().Err() != nil {
			return nil, fmt.Errorf("relaying to %s: %w", node, err)
		}
		unreachable.add(node, err, health.retryAfter(time.Now()))
	}
	return nil, unreachable
}

// attempt sends the request to one node. unsent is true if the connection failed, so
// that nothing was sent.
func (c *relayTransport) attempt(t http.RoundTripper, health *peerHealth, r *http.Request) (res *http.Response, unsent bool, err error) {
	var connected atomic.Bool
	defer func() { health.release(connected.Load()) }()
	var conn *relayConn
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		connected.Store(true)
		health.connected()
		conn, _ = info.Conn.(*relayConn)
		health.track(conn)
		if conn != nil && c.x.grpc != nil && r.Body != nil {
			conn.sending.Store(&r.Body)
		}
	}}
	out := r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
	if r.Body != nil {
		out.Body = io.NopCloser(r.Body) // keep the body open for the next node
	}
	res, err = t.RoundTrip(out)
	if conn != nil {
		conn.sending.CompareAndSwap(&r.Body, nil) // another request may already be using the connection
	}
	var connect *ConnectError
	unsent = errors.As(err, &connect) && !connected.Load()
	if unsent && r.Context().Err() == nil && !isExhausted(err) {
		health.failed(time.Now())
	}
	return res, unsent, err
}

// unreachableError means that no node accepted a connection.
type unreachableError struct {
	wait time.Duration // time until another attempt may succeed
	errs []error

	bodyLost bool // a node has refused the request after it was sent the body
}

func (e *unreachableError) add(node string, err error, wait time.Duration) {
	e.wait = min(e.wait, wait)
	e.errs = append(e.errs, fmt.Errorf("%s: %w", node, err))
}

func (e *unreachableError) Unwrap() []error { return e.errs }

func (e *unreachableError) Error() string {
	return fmt.Sprintf("none of the %d nodes is reachable: %v", len(e.errs), errors.Join(e.errs...))
}

// maxRelayHeader is the maximum length of a Meridian-Relay header.
const maxRelayHeader = 4096

// relayHops is the only allowed hop count, because a relayed request is served by the node that
// receives it, unless another location has become the single active one meanwhile.
const relayHops = "1"

// encodeRelayHeader encodes a as the value of the Meridian-Relay header. It uses query
// string encoding, so that client input cannot escape from its parameter.
func encodeRelayHeader(a Arrival) string {
	return url.Values{
		"hops": {relayHops}, "id": {a.ID}, "client": {a.Client.String()}, "scheme": {a.Scheme}, "from": {a.From}, "via": {a.Via},
		"ttl": {strconv.FormatInt(int64(a.TTL/time.Second), 10)},
	}.Encode()
}

// parseRelayHeader parses the Meridian-Relay header from a peer. It ignores unknown
// parameters, because the peer may run a newer version.
func parseRelayHeader(values []string) (Arrival, error) {
	if len(values) != 1 || len(values[0]) > maxRelayHeader {
		return Arrival{}, fmt.Errorf("got %d Meridian-Relay headers, but there must be exactly one, of at most %d bytes", len(values), maxRelayHeader)
	}
	v, err := url.ParseQuery(values[0])
	if err != nil {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: %w", err)
	}
	for key, all := range v {
		if len(all) != 1 {
			return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: parameter %q appears %d times, but must appear only once", key, len(all))
		}
	}
	if v.Get("hops") != relayHops {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: hops is %q, but must be %q", v.Get("hops"), relayHops)
	}
	client, err := netip.ParseAddrPort(v.Get("client"))
	if err != nil || client.Addr().Zone() != "" {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: client is %q, but must have the form address:port", v.Get("client"))
	}
	ttl, err := strconv.ParseUint(v.Get("ttl"), 10, 31) // RFC 2181 §8
	if err != nil {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: ttl is %q, but must be between 0 and 2147483647", v.Get("ttl"))
	}
	a := Arrival{
		ID: v.Get("id"), Client: netip.AddrPortFrom(client.Addr().Unmap(), client.Port()), Scheme: v.Get("scheme"),
		From: v.Get("from"), Via: v.Get("via"), TTL: time.Duration(ttl) * time.Second,
	}
	if a.Scheme != "http" && a.Scheme != "https" {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: scheme is %q, but must be http or https", a.Scheme)
	}
	if !validRequestID(a.ID) {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: id is %q, but must consist of 1 to %d letters, digits, hyphens, underscores and dots", a.ID, maxID)
	}
	return a, nil
}

// acceptRelayed serves a relayed request on this node, using the client details that
// the peer reports.
func (x *exchange) acceptRelayed() bool {
	if !x.arrival.Relayed {
		return false
	}
	values := x.r.Header[headerRelay]
	if values == nil {
		values = x.r.Header[headerRelayLogin]
	}
	a, err := parseRelayHeader(values)
	if err == nil {
		x.r.TLS, err = relayedTLSState(x.r.Header)
	}
	stripInternal(x.r.Header)
	stripInternal(x.r.Trailer)
	if err != nil {
		x.g.log.Warn("relayed request unreadable", "peer", x.peer(), "error", err)
		return x.refuse(ReasonBadRelay)
	}
	a.Relayed, a.Host = true, x.arrival.Host
	if peer := x.peer(); peer != "" {
		a.From = peer
	}
	x.arrival, x.relayedConn = a, parseRelayedConn(values[0])
	if _, ids, found := strings.Cut(values[0], paramCounted); found {
		x.record.Counted = strings.Split(ids, ".")
	}
	x.assignIDs()
	if x.route = x.g.RouteRelayed(); x.route.Action == disposition.Refuse {
		return x.refuse(x.route.Refusal())
	}
	if x.checkClientCertificate() { // the peer may have an older plan
		return true
	}
	x.outcome = OutcomeRelayedIn
	x.restrict()
	x.findGate()
	x.findActivity()
	x.serveLocal()
	return true
}

// peer returns the authenticated name of the node that relayed the request.
func (x *exchange) peer() string { return x.g.opts.PeerOf(x.conn.Conn) }

const (
	relayHost              = "relay"          // host in relay URLs; the Host header stays the client's
	relayServerIdleTimeout = 5 * time.Minute  // on the accepting side
	relayClientIdleTimeout = 30 * time.Second // shorter than the server's, so that no request is sent on a connection that is being closed
	relayConnectTimeout    = 3 * time.Second
	relayResponseTimeout   = 5 * time.Minute // time to wait for the response headers
	relayContinueTimeout   = 30 * time.Second
	maxIdleRelayConns      = 256 // idle connections per node
)

// ConnectError means that the connection to a node failed, so no part of the request
// was sent.
type ConnectError struct{ Err error }

func (e *ConnectError) Error() string {
	return fmt.Sprintf("connecting to the relay listener: %v", e.Err)
}

func (e *ConnectError) Unwrap() error { return e.Err }

// NewTransport returns a transport to one node, for use in Peers.RelayTransport. It
// speaks HTTP/1.1 with keep-alive over the connections that dial opens. dial must
// authenticate the node within 3 s. Its errors are wrapped in a *ConnectError.
//
// Any other http.RoundTripper works too. But the gateway fails over to another node
// only if the transport returns a *ConnectError when it has sent nothing, and calls
// httptrace.ClientTrace.GotConn before it sends.
func NewTransport(dial func(ctx context.Context) (net.Conn, error)) *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return &http.Transport{
		Protocols: protocols,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, relayConnectTimeout)
			defer cancel()
			c, err := dial(ctx)
			if err != nil {
				return nil, &ConnectError{Err: err}
			}
			return &relayConn{Conn: c}, nil
		},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    maxIdleRelayConns,
		IdleConnTimeout:        relayClientIdleTimeout,
		ResponseHeaderTimeout:  relayResponseTimeout,
		ExpectContinueTimeout:  relayContinueTimeout,
		MaxResponseHeaderBytes: 256 << 10,
		ReadBufferSize:         bufferSize,
		WriteBufferSize:        bufferSize,
	}
}
