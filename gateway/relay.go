package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/headers"
	"meridian/gateway/peerlink"
	"meridian/gateway/stats"
)

// relay forwards a request that this node must not serve. It prefers peers with a usable
// backend to the other nodes that the Router chose.
func (x *exchange) relay() {
	if !x.acquireRelay() {
		x.refuse(ReasonOverload)
		return
	}
	x.outcome = stats.OutcomeRelayed
	peers := x.route.WithNodes(x.alternatives(x.route.Reason, nil))
	x.prepareOutgoing("http", peerlink.Host)
	x.setRelayHeaders(nil)
	x.forward(relayHop(&relayTransport{x, peers}))
}

func relayHop(t http.RoundTripper) nextHop {
	return nextHop{transport: t, onFailure: ReasonRelayFailed, onTimeout: ReasonRelayTimeout}
}

// acquireRelay counts the request towards Limits.Relays, and reports whether it fits.
func (x *exchange) acquireRelay() bool {
	x.relaying = x.takeRelaySlot()
	return x.relaying
}

func (x *exchange) releaseRelay() {
	if x.relaying {
		x.relaying = false
		x.returnRelaySlot()
	}
}

// paramCounted is the last parameter of the relay header. It holds record.Failover.Counted,
// separated by dots.
const paramCounted = "&counted="

// paramVouched is the parameter of the relay header that holds exchange.vouched, separated by dots.
const paramVouched = "&vouched="

// paramHealthCheck is the parameter of the relay header that replaces the signature of a health check.
const paramHealthCheck = "&healthcheck=1"

// setRelayHeaders adds the headers that describe the client to a peer.
func (x *exchange) setRelayHeaders(counted []string) {
	x.setHeader(x.r.Header, slotRelay, headerRelay, x.relayHeader("", counted))
	x.relayClientCertificate(x.r.Header)
}

// relayHeader returns the value of the relay header, with some more parameters.
func (x *exchange) relayHeader(params string, counted []string) string {
	a := x.arrival
	a.From, a.Via, a.TTL = x.g.opts.Node, x.g.opts.Location, x.route.TTL
	if x.route.Outside() {
		a.Via = "" // this location must not determine the boundary
	}
	value := encodeRelayHeader(a) + paramVouched + strings.Join(x.vouched, ".") +
		peerlink.RestoreParams(x.r) + connParams(x.conn) + params
	if x.signed {
		value += paramHealthCheck
	}
	if len(counted) > 0 {
		value += paramCounted + strings.Join(counted, ".")
	}
	return value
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
	unreachable := &unreachableError{wait: peerlink.EjectFor}
	for _, peer := range preferPinned(c.x.conn, c.peers) {
		node := peer.Node
		res, wait, err := c.x.g.peers.Relay(node, r)
		if err == nil {
			c.x.notePinned(node, res)
			c.x.route.Location = peer.Location
			c.x.g.stats.Relayed(peer.Location, c.x.route.Reason.Code())
			return res, nil
		}
		if wait == 0 {
			return nil, fmt.Errorf("relaying to %s: %w", node, err)
		}
		unreachable.wait = min(unreachable.wait, wait)
		unreachable.errs = append(unreachable.errs, fmt.Errorf("%s: %w", node, err))
	}
	return nil, unreachable
}

// unreachableError means that no node accepted a connection.
type unreachableError struct {
	wait time.Duration // time until another attempt may succeed
	errs []error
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
	return "client=" + url.QueryEscape(a.Client.String()) + "&from=" + url.QueryEscape(a.From) + "&hops=" + relayHops +
		"&id=" + url.QueryEscape(a.ID) + "&scheme=" + url.QueryEscape(a.Scheme) +
		"&ttl=" + strconv.FormatInt(int64(a.TTL/time.Second), 10) + "&via=" + url.QueryEscape(a.Via)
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
	if !headers.ValidRequestID(a.ID) {
		return Arrival{}, fmt.Errorf("invalid Meridian-Relay header: id is %q, but must consist of 1 to %d letters, digits, "+
			"hyphens, underscores and dots", a.ID, headers.MaxID)
	}
	return a, nil
}

// acceptRelayed adopts the client details that a peer reports, and finds the route.
func (x *exchange) acceptRelayed() bool {
	values := x.r.Header[headerRelay]
	if values == nil {
		values = x.r.Header[headerRelayLogin]
	}
	a, err := parseRelayHeader(values)
	if err == nil {
		x.r.TLS, err = relayedTLSState(x.r.Header)
	}
	headers.StripInternal(x.r.Header)
	headers.StripInternal(x.r.Trailer)
	if err != nil {
		x.g.log.Warn("relayed request unreadable", "peer", x.peer(), "error", err)
		return x.refuse(ReasonBadRelay)
	}
	peerlink.Restore(x.r, values[0])
	a.Relayed, a.Host = true, headers.HostOf(x.r.Host)
	if peer := x.peer(); peer != "" {
		a.From = peer
	}
	x.arrival, x.relayedConn = a, parseRelayedConn(values[0])
	if _, ids, found := strings.Cut(values[0], paramCounted); found {
		x.record.Counted = strings.Split(ids, ".")
	}
	x.isRepeat, x.signed = strings.Contains(values[0], paramRepeat), strings.Contains(values[0], paramHealthCheck)
	x.stripUnvouched(values[0])
	x.assignIDs()
	x.route = x.g.RouteRelayed()
	return x.route.Action == disposition.Refuse && x.refuse(x.route.Refusal())
}

// stripUnvouched removes those of Options.TrustedHeaders that the peer did not get from a trusted
// proxy, because its own list may differ. A peer that does not say is trusted with all of them.
func (x *exchange) stripUnvouched(relayHeader string) {
	listed := x.g.opts.TrustedHeaders
	if _, rest, found := strings.Cut(relayHeader, paramVouched); !found {
		x.vouched = listed
	} else if names, _, _ := strings.Cut(rest, "&"); names != "" {
		x.vouched = strings.Split(names, ".")
	}
	headers.StripListed(x.r.Header, listed, x.vouched)
	headers.StripListed(x.r.Trailer, listed, nil)
}

// peer returns the authenticated name of the node that relayed the request.
func (x *exchange) peer() string { return x.g.opts.PeerOf(x.conn.Conn) }
