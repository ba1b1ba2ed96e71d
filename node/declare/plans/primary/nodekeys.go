package primary

import (
	"fmt"
	"slices"

	"meridian/cluster"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/node/state/snapshot"
)

// TrustedNodes returns the nodes that a plan lists under nodeKeys.
func TrustedNodes(s *configs.Service) []cluster.NodeID {
	var out []cluster.NodeID
	for _, k := range s.NodeKeys {
		id := cluster.NodeID(k.ID)
		if k.Key != nil {
			id = cluster.IDOf(k.Key)
		}
		out = append(out, id)
	}
	return out
}

// CheckTrusted rejects a plan that does not list its own primary when trust is
// pinned, because this node could accept no later plan. Without this check, a node that
// has just started could be locked out permanently by an old plan, which gossip may
// deliver late and which does not have the newer keys.
func (ro *Role) CheckTrusted(g *snapshot.Generation, primary cluster.NodeID) error {
	if !ro.o.Pinned || primary == ro.o.Heads.Any.ID() || slices.Contains(TrustedNodes(g.Service), primary) {
		return nil
	}
	return yamldoc.Problems{{File: g.Source, Path: "nodeKeys", Message: fmt.Sprintf(
		"the primary, node %s, is not listed. Node %s trusts only listed nodes (cluster.trust: pinned), so it could not accept any later plan. "+
			"List all nodes, or make a listed node the primary with meridian management promote", ro.o.Members.NameOf(primary), ro.o.Node)}}
}
