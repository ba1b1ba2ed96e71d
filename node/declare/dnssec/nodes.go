package dnssec

import (
	"context"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

const (
	// methodSync sends a list of records to a node, which applies them and returns a nodeState.
	methodSync  rpc.Method[[][]byte, nodeState] = "dnssec.sync"
	syncTimeout                                 = 5 * time.Second
	// unsigned takes the place of a fingerprint for a zone that is served without signatures.
	unsigned = "unsigned"
)

// nodeState describes the keys that a node has and uses.
type nodeState struct {
	Now         time.Time               `json:"now"`
	SecretsKeys []secret.KeyID          `json:"secretsKeys"`
	Stored      bool                    `json:"stored"`
	Serves      map[dnswire.Name]string `json:"serves"` // fingerprints; absent if the node refuses queries
}

func (k *Keys) handleSync(_ context.Context, _ cluster.NodeID, messages [][]byte) (nodeState, error) {
	if err := k.table.Any.Receive(messages); err != nil {
		return nodeState{}, err
	}
	records := k.load() // before Apply, so that only applied keys are reported
	state := nodeState{Stored: k.Apply() == nil, Now: time.Now(), Serves: map[dnswire.Name]string{}}
	if ring := k.opts.Ring(); ring != nil {
		state.SecretsKeys = ring.IDs()
	}
	if l := k.opts.Publisher.Load(); l != nil {
		for _, origin := range allZones(l.Service) {
			switch keys, signed := l.ZoneKeys[origin]; {
			case !signed:
				state.Serves[origin] = unsigned
			case keys != nil:
				state.Serves[origin] = records[origin].Fingerprint()
			}
		}
	}
	return state, nil
}

// polledNode is a node with its response to methodSync.
type polledNode struct {
	nodeState
	name    string
	failure string // why there is no response
}

// signs reports whether the node answers for a zone with signatures.
func (n *polledNode) signs(origin dnswire.Name) bool {
	return n.Serves[origin] != "" && n.Serves[origin] != unsigned
}

// nameServers returns every registered name server, and this node.
func (k *Keys) nameServers() []members.Registration {
	nodes := slices.DeleteFunc(k.opts.Members.Others(), func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	return append(nodes, members.Registration{ID: k.table.Any.ID(), Name: k.opts.Node})
}

// poll sends records to this node and to every registered name server, and returns their states.
func (k *Keys) poll(ctx context.Context, messages [][]byte) []polledNode {
	nodes := k.nameServers()
	states, failed := members.CallAll(ctx, k.opts.Members, nodes, methodSync, messages, syncTimeout, k.handleSync)
	out := make([]polledNode, len(nodes))
	for i, n := range nodes {
		out[i] = polledNode{nodeState: states[n.Name], name: n.Name}
		if failed[n.Name] != nil {
			out[i].failure = "does not respond"
		}
	}
	return out
}

// obstacle explains why the node cannot keep a record that is encrypted with a secrets
// key. It returns "" if it can.
func (n *polledNode) obstacle(sealedWith secret.KeyID) string {
	switch {
	case n.failure != "":
		return "node " + n.name + " " + n.failure
	case len(n.SecretsKeys) == 0:
		return "node " + n.name + " has no node.secretsKeyFile"
	case !slices.Contains(n.SecretsKeys, sealedWith):
		return "node " + n.name + " has a different key in node.secretsKeyFile"
	case !n.Stored:
		return "node " + n.name + " cannot write to its data directory"
	}
	return ""
}

func obstacles(nodes []polledNode, sealedWith secret.KeyID) (out []string) {
	for i := range nodes {
		if why := nodes[i].obstacle(sealedWith); why != "" {
			out = append(out, why)
		}
	}
	return out
}

// compareNodes compares what the nodes serve with the record of a zone.
func compareNodes(now time.Time, nodes []polledNode, r record) (out dnssec.Servers) {
	for i := range nodes {
		n := &nodes[i]
		serves := n.Serves[r.Origin]
		if why := n.obstacle(r.sealedWith); why != "" {
			out.Behind = append(out.Behind, why)
		} else if serves != r.Fingerprint() {
			out.Behind = append(out.Behind, "node "+n.name+" does not sign with the current keys yet")
		}
		out.Different = out.Different || serves != "" && serves != r.Fingerprint()
		if n.failure == "" && n.Now.Sub(now).Abs() > dnssec.MaxClockSkew {
			out.Skewed = append(out.Skewed, n.name)
		}
	}
	out.Behind, out.Skewed = firstFew(out.Behind), firstFew(out.Skewed)
	return out
}

// firstFew limits a list that becomes part of a record or a message.
func firstFew(list []string) []string { return list[:min(len(list), 16)] }
