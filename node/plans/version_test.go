package plans

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base"
	"meridian/node/members"
	"meridian/node/replica"
)

// node is one that has written plan 2 of term 1.
func node(t *testing.T, seed byte) *Plans {
	t.Helper()
	self, err := cluster.NewIdentity([]byte(strings.Repeat(string(seed), 32)))
	if err != nil {
		t.Fatal(err)
	}
	b := &base.Base{Config: &configs.Node{Name: "n" + string(seed)}}
	return &Plans{
		Base: b, last: intent.PlanVersion{Term: 1, Seq: 2},
		members: &members.Members{Base: b, Replicas: replica.New("test", self, 1, false)},
	}
}

// wrote has a node write the head of a plan.
func (pl *Plans) wrote(t *testing.T, term, seq uint64) []byte {
	t.Helper()
	r := pl.members.Replicas
	h := replica.Head{Term: term, Seq: seq, Hash: strings.Repeat("a", 64), Writer: r.Id(), At: time.Now()}
	body, err := json.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	message, _, err := r.Plans.Write(r.Self, replica.HeadKey, cluster.Version{Major: term, Minor: seq}, body)
	if err != nil {
		t.Fatal(err)
	}
	return message
}

// TestVersionToCommit: a node that another one has replaced as the writer
// commits no plan, unless it is promoted.
func TestVersionToCommit(t *testing.T) {
	one, two := node(t, '1'), node(t, '2')
	one.wrote(t, 1, 2)
	if v, err := one.versionToCommit(0); err != nil || v != (intent.PlanVersion{Term: 1, Seq: 3}) {
		t.Errorf("the writer: got %+v, %v, want 1.3", v, err)
	}
	if _, err := one.members.Replicas.Plans.Merge(two.wrote(t, 2, 7)); err != nil {
		t.Fatal(err)
	}
	if v, err := one.versionToCommit(0); err == nil || !strings.Contains(err.Error(), "node n1 is not the primary") {
		t.Errorf("after a promotion: got %+v, %v, want a refusal", v, err)
	}
	if v, err := one.versionToCommit(3); err != nil || v.Term != 3 || v.Seq/roundSize != 3 {
		t.Errorf("promoted again: got %+v, %v, want term 3 and a number in the third million", v, err)
	}
}
