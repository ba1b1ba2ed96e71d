package drillrunner

import (
	"slices"
	"testing"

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

// Reports omits the nodes "unreported" and "w", and marks the node "starting" as starting.
func (p gatewayPeers) Reports() map[cluster.NodeID]members.Report {
	out := map[cluster.NodeID]members.Report{}
	for id := range p.gossip {
		var r members.Report
		r.Readiness.Starting = id == "starting"
		out[id] = r
	}
	delete(out, "unreported")
	delete(out, "w")
	return out
}

func (p gatewayPeers) Registered() (out []members.Registration) {
	for id := range p.gossip {
		out = append(out, members.Registration{ID: id, Place: "westus2", Node: intent.Node{Name: string(id), State: intent.Active}})
	}
	return out
}

// TestParticipants checks that a drill needs the logs of all nodes that may have served
// requests during it, and no others. The address of gateway w is still in use.
func TestParticipants(t *testing.T) {
	n := newTestNode(t, nodetest.New(t))
	peers := gatewayPeers{n.opts.Peers, map[cluster.NodeID]cluster.Member{
		"crashed-before": {State: cluster.Dead}, "crashes-during": {State: cluster.Alive}, "w": {State: cluster.Dead},
		"unreported": {State: cluster.Alive}, "starting": {State: cluster.Alive},
	}}
	n.opts.Peers = peers
	var r drillRun
	n.noteParticipants(&r)
	peers.gossip["crashes-during"], peers.gossip["joins"] = cluster.Member{State: cluster.Dead}, cluster.Member{State: cluster.Alive}
	n.noteParticipants(&r)
	for name, want := range map[string]bool{
		"crashed-before": false, "crashes-during": true, "joins": true, "w": true, "unreported": false, "starting": false,
	} {
		if got := slices.Contains(r.participants, drill.Participant{Name: name}); got != want {
			t.Errorf("%s takes part: got %v, want %v", name, got, want)
		}
	}
}
