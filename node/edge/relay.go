package edge

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/overrides"
	"meridian/routing"
)

// relayTransports implements gateway.Peers on top of the cluster's streams.
type relayTransports struct {
	*Edge
	mu         sync.Mutex
	transports map[cluster.NodeID]*http.Transport
}

// RelayTransport returns the transport to the named node, or nil if the node is not
// registered.
func (r *relayTransports) RelayTransport(node string) http.RoundTripper {
	m, known := (*r.NodeIDs.Load())[node]
	if !known || r.members.Cluster.Load() == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.transports[m]
	if t == nil {
		t = gateway.NewTransport(func(ctx context.Context) (net.Conn, error) { return r.members.Cluster.Load().DialRelay(ctx, m) })
		r.transports[m] = t
	}
	return t
}

// peerOf returns the name of the node at the other end of a relay connection.
func (ed *Edge) peerOf(c net.Conn) string {
	if p, proved := c.(interface{ Peer() cluster.NodeID }); proved {
		return ed.members.NameOf(p.Peer())
	}
	return ""
}

// Relayable returns an error if location off must not be disabled because no gateway in
// another location accepts relay connections. Requests from clients that still have the
// old DNS answer could not be served then.
func (ed *Edge) Relayable(ctx context.Context, l *current.Live, off routing.LocationName) error {
	if ed.members.Cluster.Load() == nil {
		return nil
	}
	relays := slices.DeleteFunc(ed.members.Others(), func(r members.Registration) bool {
		return r.Place == off || !r.Has(intent.RoleGateway) || l.Off(r.Place)
	})
	if len(relays) == 0 || ed.hasGatewayOutside(off) {
		return nil
	}
	errs := ed.dialRelays(ctx, relays)
	if len(errs) < len(relays) {
		return nil
	}
	return api.Errorf(api.Conflict, "cannot disable %s: no gateway in another location accepts relayed requests (%s), so clients that still have the old DNS answer would be refused; to disable it anyway, add --bypass %s and a reason",
		off, strings.Join(errs, "; "), overrides.RuleRelay)
}

// dialRelays connects to all relays concurrently and returns as soon as one accepts. It
// returns the errors seen until then, so there is one error per relay only if all of
// them failed.
func (ed *Edge) dialRelays(ctx context.Context, relays []members.Registration) (errs []string) {
	ctx, cancel := context.WithTimeout(ctx, delivery.NodeTime)
	defer cancel()
	outcomes := make(chan error, len(relays))
	for _, r := range relays {
		ed.Spawn(func() {
			c, err := ed.members.Cluster.Load().DialRelay(ctx, r.ID)
			if err == nil {
				_ = c.Close() // the connection was only a test
			} else {
				err = fmt.Errorf("%s: %w", r.Name, err)
			}
			outcomes <- err
		})
	}
	for range relays {
		err := <-outcomes
		if err == nil {
			return errs
		}
		errs = append(errs, err.Error())
	}
	return errs
}

// hasGatewayOutside reports whether this node runs a gateway outside location off, and
// so can serve that location's requests.
func (ed *Edge) hasGatewayOutside(off routing.LocationName) bool {
	return ed.Gateway != nil && ed.Config.Location != off
}
