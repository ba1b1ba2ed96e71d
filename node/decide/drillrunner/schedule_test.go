package drillrunner

import (
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/nodetest"
)

// TestTwoSchedulesAtOnce checks that two drills that are due together are each retried every few
// seconds, and that the first refusal is reported.
func TestTwoSchedulesAtOnce(t *testing.T) {
	d := Runner{tried: map[string]attempt{}}
	tries, firsts := 0, 0
	for i := range 10 {
		at := time.Unix(0, 0).Add(time.Duration(i) * time.Second)
		for _, s := range []drill.Spec{{ID: "a-1", Schedule: "a"}, {ID: "b-1", Schedule: "b"}} {
			try, first := d.shouldTry(s, at)
			if try {
				tries++
			}
			if first {
				firsts++
			}
		}
	}
	if tries != 4 || firsts != 2 {
		t.Errorf("got %d tries and %d first ones in 10 s, want 4 and 2", tries, firsts)
	}
}

// TestStandIn checks who starts a drill without the primary.
func TestStandIn(t *testing.T) {
	peers := nodetest.New(t).Members
	for name, tt := range map[string]struct {
		senior intent.Node
		plan   string
		want   bool
	}{
		"able":           {intent.Node{State: intent.Active}, "plan", false},
		"leaving":        {intent.Node{State: intent.Leaving}, "plan", true},
		"without a plan": {intent.Node{State: intent.Active}, "", true},
	} {
		d := &Runner{opts: Options{Peers: peers, Primary: func() cluster.NodeID { return "lost" }, Owners: members.Election{
			Nodes: append(peers.Registered(), members.Registration{ID: "senior", Node: tt.senior}),
			Reports: map[cluster.NodeID]members.Report{
				"senior":   {Report: nodereport.Report{Hash: tt.plan}},
				peers.ID(): {Report: nodereport.Report{Hash: "plan", Started: time.Now()}},
			},
		}}}
		if early, got := d.Starts(20*time.Second), d.Starts(StandInAfter); early || got != tt.want {
			t.Errorf("the longest-running node is %s: got %t after 20 s and then %t, want false and %t", name, early, got, tt.want)
		}
	}
}
