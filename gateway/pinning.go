package gateway

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"meridian/gateway/clientconn"
	"meridian/gateway/record"
	"meridian/gateway/stats"
)

// Headers with which peers keep pinned backend connections tied to the client connection.
const (
	// headerRelayLogin replaces headerRelay if release 0.6.0 relays a request with connection-based credentials.
	headerRelayLogin = "Meridian-Relay-Login"
	// headerPinned tells the relaying node that the client now has a pinned connection.
	headerPinned = "Meridian-Pinned"
	// headerUnpin holds the number of a client connection that has been closed.
	headerUnpin = "Meridian-Unpin"
)

// relayedConn describes the client connection of a relayed request.
type relayedConn struct {
	number uint64 // 0 if the relay header names none
	pinned bool   // some node has pinned a backend connection to it
}

// connParams returns the parameters that describe the connection in the relay header.
func connParams(c *clientconn.Conn) string {
	text := "&conn=" + strconv.FormatUint(c.ID(), 16)
	if c.Pinned() {
		text += "&pinned=1"
	}
	return text
}

// parseRelayedConn reads the parameters that connParams wrote.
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
func preferPinned(c *clientconn.Conn, peers []Peer) []Peer {
	for _, node := range c.PinnedNodes() {
		if i := slices.IndexFunc(peers, func(p Peer) bool { return p.Node == node }); i >= 0 {
			return slices.Concat(peers[i:i+1], peers[:i], peers[i+1:])
		}
	}
	return peers
}

// notePinned records that a peer has pinned a backend connection to the client, if its response says so.
func (x *exchange) notePinned(node string, res *http.Response) {
	if res.Header[headerPinned] != nil {
		delete(res.Header, headerPinned)
		x.conn.Pin(node)
	}
}

// unpinAt tells a peer, or this node if node is "", that a client connection has been closed. If that
// fails, the peer closes the pinned connections when they have been idle for long enough.
func (g *Gateway) unpinAt(node string, number uint64) {
	if node == "" {
		g.unpin(record.ConnID{Number: number})
		return
	}
	h := http.Header{headerUnpin: {url.Values{"from": {g.opts.Node}, "conn": {strconv.FormatUint(number, 16)}}.Encode()}}
	g.background(func() {
		if err := g.peers.Notify(context.Background(), node, http.MethodDelete, "/", h); err != nil {
			g.log.Debug("peer not told about a closed client connection", "peer", node, "error", err)
		}
	})
}

// acceptUnpin handles the request that unpinAt sends.
func (x *exchange) acceptUnpin() bool {
	if x.r.Header[headerUnpin] == nil {
		return false
	}
	query := x.r.Header.Get(headerUnpin)
	v, _ := url.ParseQuery(query) // an invalid header names no connection
	from := cmp.Or(x.peer(), v.Get("from"))
	x.g.unpin(record.ConnID{Node: from, Number: parseRelayedConn(query).number})
	x.outcome = stats.OutcomeStatus // not traffic
	x.w.WriteHeader(http.StatusNoContent)
	return true
}

func (g *Gateway) unpin(id record.ConnID) {
	if g.opts.Unpin != nil {
		g.opts.Unpin(id)
	}
}
