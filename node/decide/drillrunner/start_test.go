package drillrunner

import (
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
)

// TestGatewaysAt checks that a stopping gateway does not count as capacity for a drill.
func TestGatewaysAt(t *testing.T) {
	serving := intent.Node{Roles: []string{intent.RoleGateway}, State: intent.Active}
	registered := []members.Registration{
		{ID: "serving", Place: "us", Node: serving},
		{ID: "unreachable", Place: "us", Node: serving},
		{ID: "elsewhere", Place: "eu", Node: serving},
		{ID: "stopping", Place: "us", Roles: serving.Roles, State: intent.Leaving},
		{ID: "name server", Place: "us", Roles: []string{intent.RoleDNS}, State: intent.Active},
	}
	gossip := map[cluster.NodeID]cluster.Member{}
	for _, r := range registered {
		gossip[r.ID] = cluster.Member{State: cluster.Alive}
	}
	delete(gossip, "unreachable")
	if got := gatewaysAt("us", registered, gossip); got != 1 {
		t.Errorf("got %d gateways, want 1", got)
	}
}
