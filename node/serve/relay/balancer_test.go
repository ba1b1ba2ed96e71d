package relay

import (
	"testing"

	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// onePeer is a cluster in which one other node is reachable.
type onePeer struct {
	*members.Members
	peer members.Registration
}

func (p onePeer) Reachable() []members.Registration { return []members.Registration{p.peer} }

// A gateway without a plan passes its probes if it claims that others serve its address.
func TestReplacedNodeIsNoSibling(t *testing.T) {
	for name, want := range map[string]bool{"node-2": true, nodetest.Name: false} {
		peer := members.Registration{
			Place: nodetest.Location,
			Name:  name, State: intent.Active, Roles: []string{intent.RoleGateway}, GatewayPort: 80,
		}
		_, got := New(Options{
			Node: nodetest.Name, Location: nodetest.Location, Config: &nodefile.Gateway{},
			Live: func() *snapshot.Live { return nil }, Peers: onePeer{nodetest.New(t).Members, peer},
			MayShareAddress: func(*intent.Node) bool { return true },
		}).Balanced()
		if got != want {
			t.Errorf("beside %s: got siblings = %t, want %t", name, got, want)
		}
	}
}
