package drillrunner

import (
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/node/base/members"
	"meridian/node/nodetest"
)

// gatewayPeers is a cluster of active gateways in West US 2 with the given states.
type gatewayPeers struct {
	members.Peers
	gossip map[cluster.NodeID]cluster.Member
}

func (p gatewayPeers) Gossip() map[cluster.NodeID]cluster.Member { return p.gossip }

func (p gatewayPeers) Registered() (out []members.Registration) {
	for id := range p.gossip {
		n := intent.Node{Name: string(id), State: intent.Active}
		if id == "joins" || id == "has-no-plan-yet" {
			n.Registered = intent.TimeOf(time.Now())
		}
		out = append(out, members.Registration{ID: id, Place: "westus2", Node: n})
	}
	return out
}

func (gatewayPeers) Reports() map[cluster.NodeID]members.Report {
	var r members.Report
	r.Hash = "plan"
	return map[cluster.NodeID]members.Report{"joins": r}
}

// TestParticipants checks that a drill needs the logs of all nodes that may have served
// requests during it, and no others. The address of gateway w is still in use.
func TestParticipants(t *testing.T) {
	n := newTestNode(t, nodetest.New(t))
	peers := gatewayPeers{n.opts.Peers, map[cluster.NodeID]cluster.Member{
		"crashed-before": {State: cluster.Dead}, "crashes-during": {State: cluster.Alive}, "w": {State: cluster.Dead},
		"has-no-plan-yet": {State: cluster.Alive},
	}}
	n.opts.Peers = peers
	var r drillRun
	n.noteParticipants(&r)
	peers.gossip["crashes-during"], peers.gossip["joins"] = cluster.Member{State: cluster.Dead}, cluster.Member{State: cluster.Alive}
	n.noteParticipants(&r)
	for name, want := range map[string]bool{
		"crashed-before": false, "crashes-during": true, "joins": true, "w": true, "has-no-plan-yet": false,
	} {
		if got := slices.Contains(r.Participants, drill.Participant{Name: name}); got != want {
			t.Errorf("%s takes part: got %v, want %v", name, got, want)
		}
	}
}
