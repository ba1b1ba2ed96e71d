package views

import (
	"slices"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/routing"
)

// liveCapacity counts the running nodes that make up a location's sku.capacity, and names
// their kind. These are its gateways or, if no node there has that role, all its nodes.
func liveCapacity(location routing.LocationName, all []members.Registration, gossip map[cluster.NodeID]cluster.Member) (n int, kind string) {
	hasGateways := slices.ContainsFunc(all, func(r members.Registration) bool { return r.Place == location && r.Has(intent.RoleGateway) })
	for _, r := range all {
		if r.Place == location && r.State == intent.Active && gossip[r.ID].State == cluster.Alive && (!hasGateways || r.Has(intent.RoleGateway)) {
			n++
		}
	}
	if hasGateways {
		return n, "gateways"
	}
	return n, "nodes"
}
