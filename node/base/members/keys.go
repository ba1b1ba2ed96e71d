package members

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members/rpc"
)

// GossipKeys lists and changes the gossip keys of all nodes.
type GossipKeys struct {
	node       string
	standalone bool
	registry   *Registry
	transport  *Transport
	event      func(kind, subject, format string, args ...any)
	ownKey     []byte // replaces the gossip keys in the signatures of a node without a cluster
}

// NewGossipKeys returns the GossipKeys of a node, and registers its handler.
func NewGossipKeys(m *Members, event func(kind, subject, format string, args ...any)) *GossipKeys {
	g := &GossipKeys{node: m.o.Self.Name, standalone: m.o.Cluster == nil, registry: m.Registry, transport: m.Transport, event: event}
	g.ownKey = []byte(rand.Text())
	methodKeys.Handle(m, g.handleKeys)
	return g
}

// keyRequest asks a node to list its gossip keys, optionally after changing them.
type keyRequest struct {
	Do          string `json:"do,omitempty"` // "add", "use", "remove", or empty to only list the keys
	Key         []byte `json:"key,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
}

// methodKeys is the cluster method that receives a keyRequest.
const methodKeys rpc.Method[keyRequest, []string] = "keys"

// handleKeys executes a keyRequest. It returns the fingerprints of this node's keys,
// starting with the key in use.
func (g *GossipKeys) handleKeys(_ context.Context, from cluster.NodeID, o keyRequest) ([]string, error) {
	if g.transport.Cluster() == nil {
		return nil, cluster.ErrStopped
	}
	ring := g.transport.Cluster().Keys()
	var err error
	switch o.Do {
	case "add":
		_, err = ring.AddKey(o.Key)
	case "use":
		err = ring.UseKey(o.Fingerprint)
	case "remove":
		err = ring.RemoveKey(o.Fingerprint)
	}
	if err != nil {
		return nil, err
	}
	if o.Do != "" {
		g.event(catalogue.GossipKey, "cluster", "gossip key %s: %s, requested by node %s", cmp.Or(o.Fingerprint, "new"), o.Do, g.registry.NameOf(from))
	}
	return ring.Fingerprints(), nil
}

// keyTimeout is how long one node may take to change its keys.
const keyTimeout = 3 * time.Second

// requestKeys sends a request to every registered node. It returns their fingerprints
// and the errors of the nodes that failed, both by node name.
func (g *GossipKeys) requestKeys(ctx context.Context, o keyRequest) (held map[string][]string, failed map[string]error) {
	// A node with the wrong key looks dead to gossip, but can still be reached over streams.
	return collect(ctx, g.registry.Registered(), keyTimeout, func(ctx context.Context, id cluster.NodeID) ([]string, error) {
		if id == g.transport.ID() {
			return g.handleKeys(ctx, id, o)
		}
		return methodKeys.Call(ctx, g.transport.Call, id, o)
	})
}

// KeyUse reports which nodes have and use each gossip key.
func (g *GossipKeys) KeyUse(ctx context.Context) []api.KeyUse {
	held, failed := g.requestKeys(ctx, keyRequest{})
	var out []api.KeyUse
	keys := slices.Concat(slices.Collect(maps.Values(held))...)
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		u := api.KeyUse{Fingerprint: key, Unknown: slices.Sorted(maps.Keys(failed))}
		for _, name := range slices.Sorted(maps.Keys(held)) {
			switch at := slices.Index(held[name], key); {
			case at < 0:
				u.Lacking = append(u.Lacking, name)
			case at == 0:
				u.Using = append(u.Using, name)
				fallthrough
			default:
				u.Nodes = append(u.Nodes, name)
			}
		}
		out = append(out, u)
	}
	return out
}

// gossipKeyBytes is the length of a generated gossip key.
const gossipKeyBytes = 32

// ChangeKeys adds, activates, removes or rotates a gossip key on all nodes. Each step
// starts only after every registered node has completed the previous one.
func (g *GossipKeys) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.ChangeOptions) (api.Change, error) {
	out := t.NewChange("cluster", "cluster/keys", g.node)
	out.Value = o.Do
	if g.standalone {
		return out, api.Errorf(api.Conflict, "this node has no gossip keys because its node file has no cluster section")
	}
	if g.transport.Cluster() == nil {
		return out, api.Errorf(api.Unavailable, "the gossip keys were not changed because this node is not connected to its cluster; run \"meridian status\" for details")
	}
	if t.DryRun {
		return out, nil
	}
	notes, err := g.changeKeys(ctx, o)
	out.Notes = notes
	return out, err
}

func (g *GossipKeys) changeKeys(ctx context.Context, o api.KeyOrder) (notes []string, err error) {
	key := o.Key
	if len(key) == 0 && (o.Do == "add" || o.Do == "rotate") {
		key = make([]byte, gossipKeyBytes)
		_, _ = rand.Read(key) // never returns an error
	}
	switch o.Do {
	case "add":
		return g.addKey(ctx, key)
	case "use", "remove":
		return nil, g.keyStep(ctx, keyRequest{Do: o.Do, Fingerprint: o.Fingerprint})
	}
	old := g.transport.Cluster().Keys().Fingerprints()[0]
	if notes, err = g.addKey(ctx, key); err != nil {
		return notes, err
	}
	if err := g.keyStep(ctx, keyRequest{Do: "use", Fingerprint: cluster.Fingerprint(key)}); err != nil {
		return notes, err
	}
	return notes, g.keyStep(ctx, keyRequest{Do: "remove", Fingerprint: old})
}

func (g *GossipKeys) addKey(ctx context.Context, key []byte) (notes []string, err error) {
	if err := g.keyStep(ctx, keyRequest{Do: "add", Key: key, Fingerprint: cluster.Fingerprint(key)}); err != nil {
		return nil, err
	}
	return []string{fmt.Sprintf("add key %s to the key file of every node, and make it the first line once it is in use: %x", cluster.Fingerprint(key), key)}, nil
}

// keyStep executes one step on every registered node. A key can be activated only if
// every node has it, and removed only if no node uses it.
func (g *GossipKeys) keyStep(ctx context.Context, o keyRequest) error {
	held, failed := g.requestKeys(ctx, keyRequest{})
	if len(failed) > 0 {
		return api.Errorf(api.Conflict, "the gossip keys were not changed because some nodes did not respond: %s; restore or forget these nodes first", formatFailures(failed))
	}
	for name, keys := range held {
		switch at := slices.Index(keys, o.Fingerprint); {
		case o.Do == "use" && at < 0:
			return api.Errorf(api.Conflict, "cannot use gossip key %s because node %s does not have it", o.Fingerprint, name)
		case o.Do == "remove" && at == 0:
			return api.Errorf(api.Conflict, "cannot remove gossip key %s because node %s is using it", o.Fingerprint, name)
		}
	}
	if _, failed = g.requestKeys(ctx, o); len(failed) > 0 {
		return api.Errorf(api.Unavailable, "gossip key %s: %s failed on %s", o.Fingerprint, o.Do, formatFailures(failed))
	}
	return nil
}

func formatFailures(failed map[string]error) string {
	var parts []string
	for name, why := range failed {
		parts = append(parts, fmt.Sprintf("node %s (%s)", name, why))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
