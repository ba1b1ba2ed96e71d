package primary

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/planhead"
	"meridian/node/nodetest"
)

type testNode struct {
	*Role
	*nodetest.Fixture
}

// nodeAtPlan2 returns a node whose last plan is number 2 of term 1.
func nodeAtPlan2(t *testing.T) testNode {
	t.Helper()
	f := nodetest.Open(t, t.TempDir())
	highest := func() intent.PlanVersion { return intent.PlanVersion{Term: 1, Seq: 2} }
	return testNode{New(Options{Node: nodetest.Name, Heads: f.Heads, Members: f.Members, Highest: highest}), f}
}

// writeTestHead writes the head of a plan and returns it as a message for other nodes.
func (n testNode) writeTestHead(t *testing.T, term, seq uint64) []byte {
	t.Helper()
	r := n.Heads
	h := planhead.Head{Term: term, Seq: seq, Hash: strings.Repeat("a", 64), Writer: r.Any.ID(), At: time.Now()}
	body, err := json.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	message, err := nodetest.Write(r.Ledger, nodetest.IdentityIn(t, n.State), planhead.Key, cluster.Version{Major: term, Minor: seq}, body)
	if err != nil {
		t.Fatal(err)
	}
	return message
}

// TestVersionToCommit: a former primary commits no plan unless it is promoted again.
func TestVersionToCommit(t *testing.T) {
	one, two := nodeAtPlan2(t), nodeAtPlan2(t)
	one.writeTestHead(t, 1, 2)
	if v, err := one.VersionToCommit(0); err != nil || v != (intent.PlanVersion{Term: 1, Seq: 3}) {
		t.Errorf("the primary: got %+v, %v, want 1.3", v, err)
	}
	if _, err := one.Heads.Ledger.Merge(two.writeTestHead(t, 2, 7)); err != nil {
		t.Fatal(err)
	}
	if v, err := one.VersionToCommit(0); err == nil || !strings.Contains(err.Error(), "node node-1 is not the primary") {
		t.Errorf("after a promotion: got %+v, %v, want a refusal", v, err)
	}
	if v, err := one.VersionToCommit(3); err != nil || v.Term != 3 || v.Seq/roundSize != 3 {
		t.Errorf("promoted again: got %+v, %v, want term 3 and a number in the third million", v, err)
	}
}
