package relay

import (
	"context"
	"net"
	"net/http"

	"meridian/cluster"
	"meridian/gateway/peerlink"
	"meridian/gateway/wire/h1"
)

// RelayTransport returns the transport to the named node, or nil if the node is not
// registered.
func (rt *Router) RelayTransport(node string) http.RoundTripper {
	id, ok := rt.NodeID(node)
	if !ok {
		return nil
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	t := rt.transports[id]
	if t == nil {
		t = peerlink.NewTransport(func(ctx context.Context) (net.Conn, error) {
			conn, err := rt.opts.Peers.DialRelay(ctx, id)
			if err == nil {
				cluster.OnRetire(conn, func() { rt.retire(id, t) })
			}
			return conn, err
		})
		rt.transports[id] = t
	}
	return t
}

// retire makes later requests to a node use new connections. Those of t are closed as they
// become idle.
func (rt *Router) retire(id cluster.NodeID, t *h1.Transport) {
	rt.mu.Lock()
	if rt.transports[id] == t {
		delete(rt.transports, id)
	}
	rt.mu.Unlock()
	t.CloseIdleConnections()
}

// PeerOf returns the name of the node at the other end of a relay connection.
func (rt *Router) PeerOf(c net.Conn) string {
	if p, proved := c.(interface{ Peer() cluster.NodeID }); proved {
		return rt.opts.Peers.NameOf(p.Peer())
	}
	return ""
}
