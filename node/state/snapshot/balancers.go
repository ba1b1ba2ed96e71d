package snapshot

import (
	"slices"

	"meridian/routing"
)

// BalancedWith returns the nodes behind the same load balancer as the given one, including
// itself. It returns nil if there is no load balancer. The result must not be modified.
func (g *Generation) BalancedWith(location routing.LocationName, node string) []string {
	var behind []string // nodes with addresses of their own
	declared := false
	for _, gw := range g.Index.Gateways[location] {
		if slices.Contains(gw.Nodes, node) {
			return gw.Nodes
		}
		if gw.Behind {
			behind = append(behind, gw.Name)
		}
		declared = declared || gw.Balancer
	}
	if declared && slices.Contains(behind, node) {
		return behind
	}
	return nil
}

// Leaving reports whether a node is leaving, has left or stands aside. For a load balancer,
// it reports whether the last running node behind it is leaving. Crashes alone never
// withdraw a load balancer, because its probes decide that.
func (f *Folding) Leaving(gateway string) bool {
	if nodes := f.Index.balancers[gateway]; len(nodes) > 0 {
		return f.staying(nodes) == 0 && slices.ContainsFunc(nodes, func(node string) bool { return f.leaving[node] })
	}
	return f.leaving[gateway]
}

// OutOfService reports whether a node behind a load balancer is leaving or has crashed.
func (f *Folding) OutOfService(node string) bool { return f.leaving[node] || f.Crashed[node] }

// staying counts the nodes that are in service.
func (f *Folding) staying(nodes []string) (n int) {
	for _, node := range nodes {
		if !f.OutOfService(node) {
			n++
		}
	}
	return n
}

// isCapacity reports whether an address stands for gateway nodes. A load balancer does not
// if the nodes behind it have registered addresses of their own.
func (g *gatewayAddr) isCapacity() bool { return !g.Balancer && g.Host == "" || len(g.Nodes) > 0 }

// IsBalancer reports whether nodes advertise the named gateway as their load balancer.
func (x *index) IsBalancer(gateway string) bool { return len(x.balancers[gateway]) > 0 }
