package gateway

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"meridian/gateway/record"
)

// Headers with which peers keep pinned backend connections tied to the client connection.
const (
	// headerRelayLogin replaces headerRelay on a request with connection-based credentials.
	// A node that cannot pin connections refuses the request with ReasonBadRelay, because
	// it has no headerRelay, instead of sharing the login with other clients.
	headerRelayLogin = "Meridian-Relay-Login"
	// headerPinned tells the relaying node that the client now has a pinned connection.
	headerPinned = "Meridian-Pinned"
	// headerUnpin holds the number of a client connection that has been closed.
	headerUnpin = "Meridian-Unpin"
)

// unpinTimeout limits the request that tells a peer about a closed client connection.
const unpinTimeout = 3 * time.Second

var errCannotPin = errors.New("the node runs an older release that cannot keep an NTLM or Negotiate login private")

// connPins records which nodes have pinned backend connections to a client connection,
// so that those can be closed with it. The zero value is ready to use.
type connPins struct {
	number  atomic.Uint64              // 0 until id is first called
	holders atomic.Pointer[pinHolders] // nil if nothing is pinned
}

// pinHolders is an immutable list of the nodes that hold pinned connections.
type pinHolders struct {
	g     *Gateway
	nodes []string // most recent first; "" is this node
}

// id returns the number that identifies the connection. It is random, so that it is not
// reused after a restart.
func (p *connPins) id() uint64 {
	if p.number.Load() == 0 {
		p.number.CompareAndSwap(0, rand.Uint64()|1)
	}
	return p.number.Load()
}

func (p *connPins) nodes() []string {
	if h := p.holders.Load(); h != nil {
		return h.nodes
	}
	return nil
}

// release closes the pinned connections on all nodes.
func (p *connPins) release() {
	h := p.holders.Swap(nil)
	if h == nil {
		return
	}
	for _, node := range h.nodes {
		if node == "" {
			h.g.unpin(record.ConnID{Number: p.id()})
			continue
		}
		h.g.inFlight.Add(1) // makes Shutdown wait
		go func() {
			defer h.g.inFlight.Add(-1)
			h.g.sendUnpin(node, p.id())
		}()
	}
}

// notePinned records that node has pinned a connection to the client's.
func (x *exchange) notePinned(node string) {
	pins := &x.conn.pins
	for {
		old, next := pins.holders.Load(), &pinHolders{x.g, []string{node}}
		if old != nil {
			next.nodes = append(next.nodes, slices.DeleteFunc(slices.Clone(old.nodes), func(n string) bool { return n == node })...)
		}
		if pins.holders.CompareAndSwap(old, next) {
			break
		}
	}
	if x.conn.closed.Load() { // it was closed during the request
		pins.release()
	}
}

// localTransport passes a request to Options.Local together with the identity of its
// client, and notes whether a backend connection was pinned to that client.
type localTransport struct{ x *exchange }

// RoundTrip implements http.RoundTripper.
func (t localTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	x, rec := t.x, &t.x.record
	if x.divert() {
		return nil, record.ErrRelayed
	}
	if x.admission != nil {
		r = r.WithContext(x.admission.ctx)
	}
	rec.Client.Addr = x.arrival.Client
	switch {
	case !x.arrival.Relayed:
		rec.Client.Conn.Number, rec.Pinned = x.conn.pins.id(), x.conn.pins.holders.Load() != nil
	case x.relayedConn.number != 0:
		rec.Client.Conn, rec.Pinned = record.ConnID{Node: x.arrival.From, Number: x.relayedConn.number}, x.relayedConn.pinned
	}
	res, err := x.g.opts.Local.RoundTrip(r)
	switch {
	case !rec.Pinned, x.failover != nil:
	case !x.arrival.Relayed:
		x.notePinned("")
	case err == nil: // otherwise the relaying node is not told, and the pin expires when it is idle
		if res.Header == nil {
			res.Header = http.Header{}
		}
		res.Header.Set(headerPinned, "1")
	}
	return res, err
}

// relayedConn describes the client connection of a relayed request.
type relayedConn struct {
	number uint64 // 0 if the relaying node runs an older release
	pinned bool   // some node has pinned a backend connection to it
}

// params returns the parameters that describe the connection in the relay header.
func (p *connPins) params() string {
	text := "&conn=" + strconv.FormatUint(p.id(), 16)
	if p.holders.Load() != nil {
		text += "&pinned=1"
	}
	return text
}

// parseRelayedConn reads the parameters that connPins.params wrote.
func parseRelayedConn(query string) (c relayedConn) {
	for param := range strings.SplitSeq(query, "&") {
		switch name, value, _ := strings.Cut(param, "="); name {
		case "conn":
			if number, err := strconv.ParseUint(value, 16, 64); err == nil {
				c.number = number
			}
		case "pinned":
			c.pinned = true
		}
	}
	return c
}

// preferPinned moves the node that the client last logged in through to the front.
func (x *exchange) preferPinned(peers []Peer) []Peer {
	for _, node := range x.conn.pins.nodes() {
		if i := slices.IndexFunc(peers, func(p Peer) bool { return p.Node == node }); i >= 0 {
			return slices.Concat(peers[i:i+1], peers[:i], peers[i+1:])
		}
	}
	return peers
}

// refusedLogin handles the part of a peer's response that concerns pinned connections. It
// returns true, and closes the body, if the peer did not understand headerRelayLogin.
func (x *exchange) refusedLogin(node string, res *http.Response) bool {
	if res.Header[headerPinned] != nil {
		delete(res.Header, headerPinned)
		x.notePinned(node)
	}
	if res.StatusCode != http.StatusBadRequest || x.r.Header[headerRelayLogin] == nil || res.Header.Get(headerReason) != string(ReasonBadRelay) {
		return false
	}
	_ = res.Body.Close()
	return true
}

// sendUnpin tells a peer that a client connection has been closed. If that fails, the
// peer closes the pinned connections when they have been idle for long enough.
func (g *Gateway) sendUnpin(node string, number uint64) {
	t := g.opts.Peers.RelayTransport(node)
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), unpinTimeout)
	defer cancel()
	r := &http.Request{
		Method: http.MethodDelete, URL: &url.URL{Scheme: "http", Host: relayHost, Path: "/"},
		Header: http.Header{headerUnpin: {url.Values{"from": {g.opts.Node}, "conn": {strconv.FormatUint(number, 16)}}.Encode()}},
	}
	res, err := t.RoundTrip(r.WithContext(ctx))
	if err != nil {
		g.log.Debug("peer not told about a closed client connection", "peer", node, "error", err)
		return
	}
	_ = res.Body.Close()
}

// acceptUnpin handles the request that sendUnpin sends.
func (x *exchange) acceptUnpin() bool {
	if !x.arrival.Relayed || x.r.Header[headerUnpin] == nil {
		return false
	}
	query := x.r.Header.Get(headerUnpin)
	v, _ := url.ParseQuery(query) // an invalid header names no connection
	from := cmp.Or(x.peer(), v.Get("from"))
	x.g.unpin(record.ConnID{Node: from, Number: parseRelayedConn(query).number})
	x.outcome = OutcomeStatus // not traffic
	x.w.WriteHeader(http.StatusNoContent)
	return true
}

func (g *Gateway) unpin(id record.ConnID) {
	if g.opts.Unpin != nil {
		g.opts.Unpin(id)
	}
}
