package gateway

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"

	"meridian/gateway/disposition"
	"meridian/gateway/headers"
	"meridian/gateway/peerlink"
	"meridian/gateway/record"
	"meridian/gateway/stats"
	"meridian/routing"
)

// Peer is a node that a request can be relayed to.
type Peer struct {
	Node     string
	Location routing.LocationName
}

// relayResult is the outcome of a relay that has replaced local processing.
type relayResult struct {
	res *http.Response
	err error
}

// alternatives returns the peers that can serve the request, best first. A probe has none,
// because it would then measure another gateway.
// Peers that do not respond to pings come last, or are left out if the relay is optional.
func (x *exchange) alternatives(why disposition.Reason, canServe record.CanServe) []Peer {
	if x.g.opts.Alternatives == nil || x.probe {
		return nil
	}
	var responsive, silent []Peer
	for _, p := range x.g.opts.Alternatives(x.r, x.arrival, why, canServe) {
		if !x.g.peers.Ping(p.Node).Unanswered() {
			responsive = append(responsive, p)
		} else if !why.Optional() || x.conn.Pinned() { // the peer may hold the client's login
			silent = append(silent, p)
		}
	}
	return append(responsive, silent...)
}

// Relay implements record.Relayer.
func (x *exchange) Relay(f record.Failover) bool {
	if read := x.body.size(); read == 0 {
		f.Body = nil
	} else if read != int64(len(f.Body)) {
		return false // the original body is lost
	}
	return x.tryRelay(x.route.Then(BackendFact(f.Optional)), f)
}

// BackendFact returns the fact for a request that the backends offer for relaying. optional is
// record.Failover.Optional.
func BackendFact(optional bool) disposition.Facts {
	if optional {
		return disposition.DistantBackend
	}
	return disposition.NoBackend
}

// tryRelay relays a request if d prefers that, and stores the result in x.failover. It returns
// false, and leaves the request unchanged, if no peer accepts a connection.
func (x *exchange) tryRelay(d disposition.Decision, f record.Failover) bool {
	return d.Action == disposition.PreferRelay && x.relayTo(x.alternatives(d.Reason, f.CanServe), d, f)
}

// relayTo is tryRelay with given peers.
func (x *exchange) relayTo(peers []Peer, d disposition.Decision, f record.Failover) bool {
	if len(peers) == 0 || !x.acquireRelay() {
		return false
	}
	relayer := x.record.Relayer
	x.record.Relayer = nil
	out, target := *x.r, *x.r.URL
	out.URL, target.Scheme, target.Host = &target, "http", peerlink.Host
	if f.Body != nil {
		out.Body = io.NopCloser(bytes.NewReader(f.Body))
	}
	x.setRelayHeaders(f.Counted)
	before := x.route.Decision
	x.route.Decision = d
	res, err := (&relayTransport{x, peers}).RoundTrip(&out) //nolint:bodyclose // forward closes it
	if _, unreachable := errors.AsType[*unreachableError](err); unreachable {
		if x.route.Decision = before; d.Reason.FollowsActive() { // this gateway may become active
			x.record.Relayer = relayer
		}
		x.releaseRelay()
		headers.StripInternal(x.r.Header)
		return false
	}
	x.outcome, x.failover = stats.OutcomeRelayed, &relayResult{res, err}
	return true
}

// FirstResponsive returns a list with the first of peers that responds to a ping, or nil.
// It takes at most a second, and does not wait for a peer that has just failed to respond.
func (g *Gateway) FirstResponsive(peers []Peer) []Peer {
	pings := make([]*peerlink.Ping, len(peers))
	for i, p := range peers {
		pings[i] = g.peers.Ping(p.Node)
	}
	if i := slices.IndexFunc(pings, (*peerlink.Ping).Succeeded); i >= 0 {
		return peers[i : i+1]
	}
	return nil
}
