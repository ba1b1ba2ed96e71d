package relay

import (
	"slices"

	"meridian/internal/random"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
)

// Balanced reports whether this gateway is behind a load balancer, and whether another
// gateway behind it is in service.
func (rt *Router) Balanced() (behind, siblings bool) {
	if l := rt.opts.Live(); l != nil {
		if nodes := l.BalancedWith(rt.opts.Location, rt.opts.Node); nodes != nil {
			return true, slices.ContainsFunc(nodes, func(node string) bool { return node != rt.opts.Node && rt.inService(l, node) })
		}
	}
	// A gateway that is starting is not in the compiled plan yet. A registration with its own name
	// belongs to the node that it replaces, whose address now leads here.
	siblings = slices.ContainsFunc(rt.opts.Peers.Reachable(), func(r members.Registration) bool {
		neighbor := r.Place == rt.opts.Location && r.Name != rt.opts.Node
		return neighbor && r.CanTakeOver() && r.GatewayPort != 0 && rt.opts.MayShareAddress(&r.Node)
	})
	return siblings || rt.opts.Config.LoadBalanced, siblings
}

// handsOver reports whether this node is stopping and its clients have to move to another
// address. They do not if its load balancer has other gateways.
func (rt *Router) handsOver() bool {
	if !rt.opts.Leaving() {
		return false
	}
	_, siblings := rt.Balanced()
	return !siblings
}

// inService reports whether another node is reachable and not stopping. It stands in for
// the health status of a node behind a load balancer, which cannot be probed.
func (rt *Router) inService(l *snapshot.Live, node string) bool {
	id, ok := rt.NodeID(node)
	return ok && !l.Leaving(node) && rt.opts.Peers.Reaches(id)
}

// relayNodes divides the other nodes behind a load balancer into those in service and the
// rest. The former are shuffled to spread relayed requests.
// Those requests go to the nodes' relay listeners, and not through the load balancer's public address.
func (rt *Router) relayNodes(l *snapshot.Live, nodes []string) (serving, rest []string) {
	for _, node := range nodes {
		switch {
		case node == rt.opts.Node:
		case rt.inService(l, node):
			serving = append(serving, node)
		default:
			rest = append(rest, node)
		}
	}
	random.Shuffle(rt.opts.Random, serving)
	return serving, rest
}
