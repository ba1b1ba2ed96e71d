package members

import (
	"slices"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/routing"
)

// directory is the registry in the forms that its readers need. It is read many times a
// second and rarely changes, so it is shared, and readers must not modify it.
type directory struct {
	revision          revision
	registry          intent.Registry
	known, registered []Registration
	peers             []cluster.Peer
	voters            map[cluster.NodeID]routing.LocationName
}

// revision identifies the inputs of a directory.
type revision struct{ registrations, overrides, membership uint64 }

// Directory returns the registry, leaving out the nodes that an operator has forgotten.
func (reg *Registry) Directory() intent.Registry { return reg.currentDirectory().registry }

// Registered lists the nodes that have not left.
func (reg *Registry) Registered() []Registration {
	return slices.Clone(reg.currentDirectory().registered)
}

// Known is like Registered, but includes the nodes that have left and may return. The result must not
// be modified.
func (reg *Registry) Known() []Registration { return reg.currentDirectory().known }

// Voters returns the nodes that vote on health, with their locations. The result must not
// be modified.
func (reg *Registry) Voters() map[cluster.NodeID]routing.LocationName {
	return reg.currentDirectory().voters
}

// peers lists the registered nodes for the transport.
func (reg *Registry) peers() []cluster.Peer { return reg.currentDirectory().peers }

func (reg *Registry) currentDirectory() *directory {
	now := revision{registrations: reg.o.Registrations.Ledger.Revision(), overrides: reg.o.Overrides.Ledger.Revision()}
	if c := reg.transport.Cluster(); c != nil {
		now.membership = c.Revision()
	}
	if d := reg.directory.Load(); d != nil && d.revision == now {
		return d
	}
	d := &directory{revision: now, registry: reg.buildRegistry(), voters: map[cluster.NodeID]routing.LocationName{}}
	for _, n := range d.registry.Nodes() {
		r := Registration{ID: cluster.NodeID(n.ID), Place: routing.LocationName(n.Location), Node: n}
		d.peers = append(d.peers, cluster.Peer{
			ID: r.ID, Name: r.Name, Gossip: r.Gossip, Streams: r.Streams, LoadBalancer: r.LoadBalancer,
			Location: r.Location, PrivateStreams: r.PrivateStreams,
		})
		if d.known = append(d.known, r); r.State != intent.Left {
			d.registered = append(d.registered, r)
		}
		if r.State == intent.Active && r.Has(intent.RoleProbe) {
			d.voters[r.ID] = r.Place
		}
	}
	reg.directory.Store(d)
	return d
}

func (reg *Registry) buildRegistry() intent.Registry {
	var nodes []intent.Node
	var unreachable, forgotten []intent.NodeID
	c := reg.transport.Cluster()
	for _, e := range reg.o.Registrations.Entries() {
		nodes = append(nodes, e.Value.Node)
		if id := cluster.NodeID(e.Value.ID); id != reg.transport.ID() && (c == nil || !c.Reaches(id)) {
			unreachable = append(unreachable, e.Value.ID)
		}
	}
	for _, h := range reg.o.Overrides.Held() {
		if h.Property == intent.Forgotten && !h.Clear && h.Text == "true" {
			forgotten = append(forgotten, intent.NodeID(h.Object.Name()))
		}
	}
	return intent.NewRegistry(nodes, forgotten, unreachable)
}
