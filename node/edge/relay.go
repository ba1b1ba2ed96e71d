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

// relays implements gateway.Peers over the cluster's streams.
type relays struct {
	*Edge
	mu         sync.Mutex
	transports map[cluster.NodeID]*http.Transport
}

// RelayTransport returns the transport to a node, by name; nil if no node of
// that name is registered.
func (r *relays) RelayTransport(node string) http.RoundTripper {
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

// peerOf names the node at the other end of a relay connection.
func (ed *Edge) peerOf(c net.Conn) string {
	if p, proved := c.(interface{ Peer() cluster.NodeID }); proved {
		return ed.members.NameOf(p.Peer())
	}
	return ""
}

// Relayable refuses to disable a location if no relay of another location
// responds: the requests of late clients could not be served.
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
	return api.Errorf(api.Conflict, "no relay of another location answers: late clients of %s would be refused (%s); say --bypass %s with a reason to disable it all the same",
		off, strings.Join(errs, "; "), overrides.RuleRelay)
}

// dialRelays connects to relays and returns the errors so far as soon as one
// responds, else the errors of all.
func (ed *Edge) dialRelays(ctx context.Context, relays []members.Registration) (errs []string) {
	ctx, cancel := context.WithTimeout(ctx, delivery.NodeTime)
	defer cancel()
	outcomes := make(chan error, len(relays))
	for _, r := range relays {
		ed.Spawn(func() {
			c, err := ed.members.Cluster.Load().DialRelay(ctx, r.ID)
			if err == nil {
				_ = c.Close() // it has responded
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

// hasGatewayOutside reports whether this node's own gateway can serve the
// requests of a disabled location.
func (ed *Edge) hasGatewayOutside(off routing.LocationName) bool {
	return ed.Gateway != nil && ed.Config.Location != off
}
