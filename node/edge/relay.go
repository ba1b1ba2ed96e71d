package edge

import (
	"context"
	"net"
	"net/http"
	"sync"

	"meridian/cluster"
	"meridian/gateway"
)

// relayTransports implements gateway.Peers on top of the cluster's streams.
type relayTransports struct {
	edge       *Edge
	mu         sync.Mutex
	transports map[cluster.NodeID]*http.Transport
}

// RelayTransport returns the transport to the named node, or nil if the node is not
// registered.
func (r *relayTransports) RelayTransport(node string) http.RoundTripper {
	id, ok := r.edge.NodeID(node)
	if !ok {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.transports[id]
	if t == nil {
		t = gateway.NewTransport(func(ctx context.Context) (net.Conn, error) {
			conn, err := r.edge.opts.Transport.DialRelay(ctx, id)
			if err == nil {
				cluster.OnRetire(conn, func() { r.retire(id, t) })
			}
			return conn, err
		})
		r.transports[id] = t
	}
	return t
}

// retire makes later requests to a node use new connections. Those of t are closed as they
// become idle.
func (r *relayTransports) retire(id cluster.NodeID, t *http.Transport) {
	r.mu.Lock()
	if r.transports[id] == t {
		delete(r.transports, id)
	}
	r.mu.Unlock()
	t.CloseIdleConnections()
}

// peerOf returns the name of the node at the other end of a relay connection.
func (ed *Edge) peerOf(c net.Conn) string {
	if p, proved := c.(interface{ Peer() cluster.NodeID }); proved {
		return ed.opts.Registry.NameOf(p.Peer())
	}
	return ""
}
