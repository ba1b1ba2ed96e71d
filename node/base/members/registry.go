package members

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Registry lists the registered nodes and their reports.
type Registry struct {
	o         Options
	transport *Transport
	directory atomic.Pointer[directory] // see currentDirectory
}

// Find looks up a registered node by ID or name.
func (reg *Registry) Find(node string) (intent.Node, error) {
	dir := reg.Directory()
	if r, known := dir.Node(intent.NodeID(node)); known {
		return r, nil
	}
	if r, known := dir.Named(node); known {
		return r, nil
	}
	if r, known := dir.ReplacedNode(intent.NodeID(node)); known {
		return r, nil
	}
	for _, r := range dir.Refused() {
		if string(r.Node.ID) == node {
			return r.Node, nil
		}
	}
	return intent.Node{}, api.Errorf(api.NotFound, "no node with the ID or name %q is registered", node)
}

// Registration is a registered node, with its ID and location converted to their types.
type Registration struct {
	ID    cluster.NodeID
	Place routing.LocationName
	intent.Node
}

// ContactAddress returns the address at which other locations reach the node. It is not valid if that
// is a host name.
func (r *Registration) ContactAddress() netip.Addr {
	a, _ := netip.ParseAddrPort(cmp.Or(r.LoadBalancer, r.Gossip))
	return a.Addr().Unmap()
}

// Others lists the registered nodes except this one. It is empty if there is no
// transport.
func (reg *Registry) Others() []Registration {
	if reg.transport.Cluster() == nil {
		return nil
	}
	return slices.DeleteFunc(reg.Registered(), func(r Registration) bool { return r.ID == reg.transport.ID() })
}

// Reachable lists the other nodes that gossip reports as alive or suspected.
func (reg *Registry) Reachable() []Registration {
	return slices.DeleteFunc(reg.Others(), func(r Registration) bool { return !reg.transport.Cluster().Reaches(r.ID) })
}

// authorizeStream returns an error if the node with the given key may not open streams
// to this one. The node must be registered, which requires the gossip key. If trust is
// pinned, the plan must also list it.
// A refusal is normal while a node joins, because its streams can arrive before its registration.
func (reg *Registry) authorizeStream(key ed25519.PublicKey) error {
	if err := reg.o.Records.Trusted(key); err != nil {
		return err
	}
	if _, known := reg.Directory().Node(intent.NodeID(cluster.IDOf(key))); !known {
		return errors.New("it is not registered on this node")
	}
	return nil
}

// NameOf returns the name of a node, or its ID if it is not registered.
func (reg *Registry) NameOf(id cluster.NodeID) string {
	if r, known := reg.Directory().Node(intent.NodeID(id)); known {
		return r.Name
	}
	return string(id)
}

// RegisteredGateways lists the gateways of all registered nodes.
func (reg *Registry) RegisteredGateways() []configs.Gateway {
	var out []configs.Gateway
	for _, r := range reg.Registered() {
		if len(r.Gateways) > 0 || r.GatewayHost != "" {
			out = append(out, gatewayOf(r))
		}
	}
	return out
}

func gatewayOf(r Registration) configs.Gateway {
	g := configs.Gateway{
		Location: r.Place, Name: r.Name, Port: uint16(r.GatewayPort), TLS: r.GatewayTLS, //nolint:gosec // validated: a port
		Balancer: r.LoadBalanced, Leaving: r.LoadBalanced && r.State != intent.Active, ALPN: configs.ALPN(r.PrefersHTTP1),
		NoBackend: r.NoBackend, Certified: r.Certified,
	}
	if host, err := dnswire.ParseHostName(r.GatewayHost); err == nil && r.GatewayHost != "" {
		g.Hosts = []dnswire.Name{host}
	}
	for _, text := range r.Gateways {
		if a, err := netip.ParseAddr(text); err == nil {
			g.Addrs = append(g.Addrs, a.Unmap())
		}
	}
	return g
}

// CanTakeOver reports whether the node has an active gateway that can take over the
// clients of another node.
func (r Registration) CanTakeOver() bool {
	return r.State == intent.Active && r.Has(intent.RoleGateway)
}

// BatchInterval returns the least time between two reactions to changes that are not
// urgent, in a cluster of the given size. Without it, n nodes that start together would
// each react n times. It is 0 for fewer than 12 nodes, and at most 5 seconds.
func BatchInterval(nodes int) time.Duration { return time.Duration(min(nodes/12, 5)) * time.Second }

func (reg *Registry) otherNodes() (out []intent.Node) {
	for _, r := range reg.Others() {
		out = append(out, r.Node)
	}
	return out
}
