package views

import (
	"fmt"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/routing"
)

func TestLiveCapacity(t *testing.T) {
	var all []members.Registration
	gossip := map[cluster.NodeID]cluster.Member{}
	add := func(location routing.LocationName, role string, state intent.NodeState, m cluster.Member) {
		id := cluster.NodeID(fmt.Sprint("node", len(all)))
		all = append(all, members.Registration{ID: id, Place: location, Roles: []string{role}, State: state})
		gossip[id] = m
	}
	alive := cluster.Member{State: cluster.Alive}
	add("mixed", intent.RoleGateway, intent.Active, alive)
	add("mixed", intent.RoleGateway, intent.Leaving, alive)
	add("crashed", intent.RoleGateway, intent.Active, cluster.Member{State: cluster.Dead})
	for location, want := range map[routing.LocationName]string{"mixed": "1 gateways", "crashed": "0 gateways", "dnsonly": "2 nodes"} {
		add(location, intent.RoleDNS, intent.Active, alive)
		add(location, intent.RoleDNS, intent.Active, alive)
		if n, kind := liveCapacity(location, all, gossip); fmt.Sprint(n, " ", kind) != want {
			t.Errorf("%s: got %d %s, want %s", location, n, kind, want)
		}
	}
}
