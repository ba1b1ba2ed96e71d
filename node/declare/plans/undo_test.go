package plans

import (
	"context"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/node/declare/plans/plansync"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

func holdEveryPlan(o *Options) {
	o.CheckTraffic = func(context.Context, *snapshot.Generation, *snapshot.Generation) []safety.Violation {
		return []safety.Violation{{Rule: catalogue.CheckLiveTraffic, Text: "it removes traffic"}}
	}
}

func (n *testNode) mustLoad(t *testing.T, text string) {
	t.Helper()
	n.writeFile(t, text)
	if _, err := n.Loader.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestRollbackOutlastsUnchangedFile(t *testing.T) {
	for _, source := range []string{"file", "api"} {
		setSource, bad := func(o *Options) { o.Source = source }, document("192.0.2.2")
		n := startNode(t, t.TempDir(), document("192.0.2.1"), setSource)
		n.mustLoad(t, bad)
		holdEveryPlan(n.o)
		if _, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms()); err != nil {
			t.Fatal(err)
		}
		_, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
		wantError(t, err, api.Conflict, "itself an undo")
		_, err = n.Editor.RollbackPlan(t.Context(), "2", terms())
		wantError(t, err, api.Conflict, "it removes traffic")
		n.Stop(t)

		n = startNode(t, n.dir, bad, setSource)
		n.mustLoad(t, bad)
		n.wantActive(t, 3, "192.0.2.1")
		n.mustLoad(t, document("192.0.2.3"))
		n.wantActive(t, 4, "192.0.2.3")
	}
}

func TestRestoredFileIsChecked(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	n.mustLoad(t, document("192.0.2.2"))
	holdEveryPlan(n.o)
	n.writeFile(t, document("192.0.2.1"))
	if _, err := n.Loader.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "meridian plan rollback") {
		t.Errorf("got %v, want the plan held, with the command that undoes a change", err)
	}
	n.Stop(t)
	startNode(t, n.dir, document("192.0.2.1"), holdEveryPlan).wantActive(t, 2, "192.0.2.2")
}

// silentRPC reaches no node, although gossip does.
type silentRPC struct {
	plansync.RPC
	calls int
}

func (s *silentRPC) CallAlive(ctx context.Context, _ cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	s.calls++
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSilentPeerDelaysPlanOnce(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n, _ := startWithPeer(t)
		silent := &silentRPC{RPC: n.o.RPC}
		n.o.RPC = silent
		if n.mustLoad(t, document("192.0.2.2")); silent.calls != 1 {
			t.Errorf("got %d calls, want 1", silent.calls)
		}
	})
}

func TestRollbackAfterAHeldChangeUndoesNothing(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	n.mustLoad(t, document("192.0.2.2"))
	holdEveryPlan(n.o)
	n.writeFile(t, document("192.0.2.3"))
	n.Loader.Reload(t.Context())
	_, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
	wantError(t, err, api.Conflict, "needs no undo")
	n.wantActive(t, 2, "192.0.2.2")
}
