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

func TestRestoredFileIsAnUndo(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	n.mustLoad(t, document("192.0.2.2"))
	n.mustLoad(t, document("192.0.2.3"))
	holdEveryPlan(n.o)
	n.mustLoad(t, document("192.0.2.2"))
	n.Stop(t)
	startNode(t, n.dir, document("192.0.2.1"), holdEveryPlan).wantActive(t, 5, "192.0.2.1")
}

func TestUndoReportsRemovedAuthentication(t *testing.T) {
	open := document("192.0.2.1") + "apis:\n- name: all\n  path: /\n  serviceUrl: http://192.0.2.9\n"
	for added, want := range map[string]string{
		"  jwt: {issuer: 'https://login.test', audience: a}":                                    "from API all",
		"- {name: pay, path: /pay, serviceUrl: 'http://192.0.2.9', subscriptionRequired: true}": "from API pay",
		"  rateLimit: {calls: 1, period: 1m}":                                                   "",
	} {
		n := startNode(t, t.TempDir(), open, fromAPI)
		n.mustLoad(t, open+added+"\n")
		c, err := n.Editor.RollbackPlan(t.Context(), "1", terms())
		if err != nil || (len(c.Findings) > 0) != (want != "") || want != "" && !strings.Contains(c.Findings[0].Text, want) {
			t.Errorf("%s: got %+v, %v, want %q", added, c.Findings, err, want)
		}
	}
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

func TestRollbackMentionsTheHeldChange(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	n.mustLoad(t, document("192.0.2.2"))
	holdEveryPlan(n.o)
	n.writeFile(t, document("192.0.2.3"))
	n.Loader.Reload(t.Context())
	c, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
	if err != nil || !strings.Contains(strings.Join(c.Notes, "\n"), "held change was never active") {
		t.Errorf("got %q, %v, want a note about the held change", c.Notes, err)
	}
}
