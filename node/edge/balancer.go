package edge

import (
	"math/rand/v2"
	"slices"

	"meridian/node/current"
	"meridian/node/members"
)

// balanced reports whether this gateway is behind a load balancer, and whether another
// gateway behind it is in service.
func (ed *Edge) balanced() (behind, siblings bool) {
	if l := ed.opts.Snapshots.Load(); l != nil {
		if nodes := l.BalancedWith(ed.opts.Location, ed.opts.Node); nodes != nil {
			return true, slices.ContainsFunc(nodes, func(node string) bool { return node != ed.opts.Node && ed.inService(l, node) })
		}
	}
	// A gateway that is starting is not in the compiled plan yet.
	a := ed.advertised.Load()
	siblings = slices.ContainsFunc(ed.opts.Registry.Reachable(), func(r members.Registration) bool {
		return r.Place == ed.opts.Location && r.CanTakeOver() && r.GatewayPort != 0 &&
			(!a.known() || a.host == r.GatewayHost && slices.Equal(a.addrs, r.Gateways))
	})
	return siblings || ed.opts.Config.LoadBalanced, siblings
}

// handsOver reports whether this node is stopping and its clients have to move to another
// address. They do not if its load balancer has other gateways.
func (ed *Edge) handsOver() bool {
	if !ed.opts.Leaving() {
		return false
	}
	_, siblings := ed.balanced()
	return !siblings
}

// inService reports whether another node is reachable and not stopping. It stands in for
// the health status of a node behind a load balancer, which cannot be probed.
func (ed *Edge) inService(l *current.Live, node string) bool {
	id, ok := ed.NodeID(node)
	return ok && !l.Leaving(node) && ed.opts.Reaches(id)
}

// relayNodes divides the other nodes behind a load balancer into those in service and the
// rest. The former are shuffled to spread relayed requests.
func (ed *Edge) relayNodes(l *current.Live, nodes []string) (serving, rest []string) {
	for _, node := range nodes {
		switch {
		case node == ed.opts.Node:
		case ed.inService(l, node):
			serving = append(serving, node)
		default:
			rest = append(rest, node)
		}
	}
	rand.Shuffle(len(serving), func(i, j int) { serving[i], serving[j] = serving[j], serving[i] })
	return serving, rest
}

// NotReady returns why a load balancer must not send clients to this gateway yet, or "".
// A gateway is not ready until it keeps the load balancer in DNS, because a rolling update
// would otherwise replace all those that do.
func (ed *Edge) NotReady(l *current.Live) string {
	switch a := ed.advertised.Load(); {
	case a == nil:
	case ed.ListingServices():
		return "the gateway is still listing the pods of its backends"
	case !ed.opts.Config.LoadBalanced:
	case !a.known():
		return "the gateway is waiting for the address of Service " + ed.opts.Config.ServiceName + ": " + a.err.Error()
	case l.BalancedWith(ed.opts.Location, ed.opts.Node) == nil:
		return "the gateway is not registered in location " + string(ed.opts.Location) + " yet"
	}
	return ""
}
