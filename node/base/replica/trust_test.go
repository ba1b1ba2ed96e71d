package replica

import (
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
)

func TestRetireAndDiscard(t *testing.T) {
	for _, policy := range []Policy{{File: "texts"}, {File: "texts", Large: true}} {
		dir := t.TempDir()
		n, other := open(t, dir, true, policy), open(t, t.TempDir(), false, policy)
		restart := func() {
			n.stop()
			if n = open(t, dir, true, policy); len(n.problems.All()) > 0 {
				t.Errorf("got problems %v after a restart", n.problems.All())
			}
		}
		message := other.put("a", "1")
		n.texts.Ledger.MergeVouched(message)
		n.want(t, "never listed", "")
		n.SetNodeKeys([]cluster.NodeID{other.ID()})
		n.texts.Ledger.Merge(message)
		n.want(t, "listed", "a1")
		n.SetNodeKeys(nil)
		n.texts.Ledger.Merge(other.put("a", "2"))
		n.want(t, "retired", "a1")
		restart()
		n.want(t, "retired and restarted", "a1")
		if n.Trusted(other.PublicKey()) == nil {
			t.Error("a retired node may open streams")
		}

		records, _ := n.WrittenBy(t.Context(), other.ID())
		must(n.Discard(t.Context(), other.ID(), records, api.Change{}, nil))
		n.want(t, "discarded", "")
		restart()
		n.SetNodeKeys([]cluster.NodeID{other.ID()})
		n.texts.Ledger.MergeVouched(message)
		n.want(t, "discarded and listed again", "")
		if len(records) != 1 || !n.texts.Any.Discarded("text") || n.texts.Any.Discarded("token") {
			t.Errorf("got %v, want one discarded text", records)
		}
	}
}

// The records of a node that was removed long ago survive when trust is pinned later.
func TestPinningKeepsRecords(t *testing.T) {
	dir, policy := t.TempDir(), Policy{File: "texts"}
	n := open(t, dir, false, policy)
	n.texts.Ledger.Merge(open(t, t.TempDir(), false, policy).put("a", "1"))
	n.SetNodeKeys([]cluster.NodeID{n.ID()})
	n.stop()
	open(t, dir, true, policy).want(t, "pinned", "a1")
}

// Trust is pinned before this node has seen a list that leaves the author out.
func TestPinningWithoutListKeepsRecords(t *testing.T) {
	for _, policy := range []Policy{{File: "texts"}, {File: "texts", Large: true}} {
		dir := t.TempDir()
		n, other := open(t, dir, false, policy), open(t, t.TempDir(), false, policy)
		n.texts.Ledger.Merge(other.put("a", "1"))
		n.stop()
		n = open(t, dir, true, policy)
		n.SetNodeKeys([]cluster.NodeID{n.ID()})
		n.texts.Ledger.Merge(other.put("a", "2"))
		n.texts.Ledger.MergeVouched(open(t, t.TempDir(), false, policy).put("b", "1"))
		if n.want(t, "pinned", "a1"); len(n.problems.All()) > 0 {
			t.Errorf("got problems %v", n.problems.All())
		}
	}
}

// An earlier release has removed a node, which may have been compromised, and has not saved
// the table since.
func TestUpgradeDoesNotReviveDroppedRecords(t *testing.T) {
	dir, policy := t.TempDir(), Policy{File: "texts"}
	n := open(t, dir, false, policy)
	n.texts.Ledger.Merge(open(t, t.TempDir(), false, policy).put("a", "1"))
	must(0, n.o.State.SaveJSON(pinsFile, []cluster.NodeID{n.ID()}))
	n.stop()
	open(t, dir, true, policy).want(t, "upgraded", "")
}
