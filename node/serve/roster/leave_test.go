package roster

import (
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
)

// TestLeaveRelaysToSuspectedPeer checks that a stopping node relays its clients to any gateway that gossip has not
// declared dead, even a suspected one.
func TestLeaveRelaysToSuspectedPeer(t *testing.T) {
	gateway := intent.Node{State: intent.Active, Roles: []string{intent.RoleGateway}}
	leaving, other := gateway, gateway
	leaving.State, other.Roles = intent.Leaving, nil
	for _, tt := range []struct {
		name  string
		node  intent.Node
		state cluster.MemberState
		want  bool
	}{
		{"alive", gateway, "alive", true},
		{"suspected", gateway, "suspect", true},
		{"dead", gateway, "dead", false},
		{"gone", gateway, "left", false},
		{"never met", gateway, "", false},
		{"leaving itself", leaving, "alive", false},
		{"no gateway", other, "alive", false},
	} {
		got := tt.state.Live() && members.Registration{Node: tt.node}.CanTakeOver()
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
