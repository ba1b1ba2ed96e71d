package plans

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs/nodefile"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/node/declare/plans/canary"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// slowCanary takes 6 s to return its evidence.
type slowCanary struct{ evidence string }

func (slowCanary) End(context.Context, bool) {}

func (slowCanary) Progress() string { return "" }

func (c slowCanary) Prepare(_ context.Context, s canary.Services, _ map[cluster.NodeID]bool) canary.Trial {
	if len(s) == 0 {
		return nil
	}
	return func(ctx context.Context, _ *snapshot.Generation) string {
		backoff.Sleep(ctx.Done(), 6*time.Second)
		return c.evidence
	}
}

func withAPI(host string) string {
	return nodetest.Header + "locations: [{name: westus2, gateways: [{name: w, addresses: [192.0.2.10]}]}]\n" +
		"apis: [{name: all, path: /, backend: b, subscriptionRequired: false}]\n" +
		"backends: [{name: b, url: 'http://" + host + "', credentials: {header: {x-key: [{secret: key}]}}}]\n"
}

func withTrials(o *Options) {
	o.Source, o.Canary, o.Compiler.Node = "api", slowCanary{}, &nodefile.Node{SecretsKeyFile: "keys"}
	o.Compiler.Secret = func(string) (string, bool) { return "one", true }
}

func (n *testNode) put(t *testing.T, host string, bypass ...string) (api.Change, error) {
	o := terms()
	o.Bypass = bypass
	return n.Editor.PutPlan(t.Context(), api.Bundle{Document: withAPI(host)}, "", o)
}

func TestUrgentChangesDoNotWaitForTrials(t *testing.T) {
	for action, serial := range map[string]uint32{api.PreviousPlan: 3, "1": 4, "99": 4, "secret": 4} {
		clocktest.Bubble(t, func(t *testing.T) {
			var secret atomic.Value
			secret.Store("one")
			n := startNode(t, t.TempDir(), withAPI("a.test"), withTrials)
			n.o.Compiler.Secret = func(string) (string, bool) { return secret.Load().(string), true }
			n.put(t, "b.test")
			var changes sync.WaitGroup
			var running, err error
			changes.Go(func() { _, running = n.put(t, "running.test") })
			time.Sleep(time.Second)
			changes.Go(func() { n.put(t, "queued.test") })
			time.Sleep(time.Second)
			start := time.Now()
			switch action {
			case "secret":
				secret.Store("two")
				n.Recompiler.SyncSecrets(t.Context())
			default:
				_, err = n.Editor.RollbackPlan(t.Context(), action, terms())
			}
			if took := time.Since(start); took > time.Second || (err != nil) != (action == "99") {
				t.Errorf("%s: got %v after %v", action, err, took)
			}
			if changes.Wait(); (running == nil) != (action == "99" || action == "secret") {
				t.Errorf("%s: the running change got %v", action, running)
			}
			n.wantActive(t, serial, "")
		})
	}
}

// The plan in the trial is the first to use the secret, so the active plan stays up to date.
func TestSecretChangesDuringTrial(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		var secret atomic.Value
		secret.Store("one")
		withoutSecret := strings.Replace(withAPI("a.test"), "{secret: key}", "plain", 1)
		n := startNode(t, t.TempDir(), withoutSecret, withTrials)
		n.o.Compiler.Secret = func(string) (string, bool) { return secret.Load().(string), true }
		time.AfterFunc(time.Second, func() {
			secret.Store("two")
			n.Recompiler.FollowSecrets()
		})
		if _, err := n.put(t, "b.test"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		n.wantActive(t, 2, "b.test")
		if !n.o.Compiler.SecretsUpToDate(n.publisher.Load().Generation) {
			t.Error("the new plan uses the secret's previous value")
		}
	})
}

func TestFileInTrial(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n, keys := startNode(t, t.TempDir(), withAPI("a.test"), withTrials), &fakeDNSSEC{}
		n.o.Canary, n.o.DNSSEC = slowCanary{"requests fail"}, keys
		time.AfterFunc(1100*time.Millisecond, func() { n.writeFile(t, withAPI("a.test")) })
		n.mustLoad(t, withAPI("bad.test")) // restored before it fails
		n.writeFile(t, withAPI("bad.test"))
		if _, err := n.Loader.Reload(t.Context()); err == nil || keys.accepted > 0 {
			t.Errorf("got %v and %d DNSSEC updates, want a held plan and none", err, keys.accepted)
		}
		n.Stop(t)
		startNode(t, n.dir, withAPI("bad.test"), withTrials).wantActive(t, 1, "a.test")
	})
}

func TestOnlyARollbackIsAnUndo(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), withAPI("stale.test"), withTrials)
		n.put(t, "forced.test", catalogue.CheckTrial)
		n.put(t, "c.test")
		time.Sleep(2 * time.Hour)
		holdEveryPlan(n.o)
		for _, host := range []string{"stale.test", "forced.test"} {
			_, err := n.put(t, host)
			wantError(t, err, api.Conflict, "it removes traffic")
		}
		c, err := n.put(t, "forced.test", catalogue.CheckLiveTraffic)
		if err != nil || len(c.Findings) != 1 || c.Findings[0].Rule != "trial_skipped" {
			t.Errorf("got %+v, %v, want trial_skipped", c.Findings, err)
		}
		if _, err := n.Editor.RollbackPlan(t.Context(), "1", terms()); err != nil {
			t.Error(err)
		}
		_, err = n.Editor.RollbackPlan(t.Context(), "3", terms())
		wantError(t, err, api.Conflict, "To roll back anyway, add --bypass liveTraffic")
		n.o.CheckTraffic = n.o.DNSSEC.Accept // passes
		if _, err := n.Editor.RollbackPlan(t.Context(), "3", terms()); err != nil {
			t.Error(err)
		}
	})
}

func TestPreviousDocumentIsNoUndoHoursLater(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), withAPI("stale.test"), withTrials)
		n.put(t, "new.test")
		time.Sleep(2 * time.Hour)
		holdEveryPlan(n.o)
		_, err := n.put(t, "stale.test")
		wantError(t, err, api.Conflict, "meridian plan rollback 1.1.")
		if _, err := n.Editor.RollbackPlan(t.Context(), "1", terms()); err != nil {
			t.Error(err)
		}
	})
}

func TestRollbackAfterAFailedTrialKeepsTheGoodChange(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), withAPI("a.test"), withTrials)
		n.put(t, "good.test")
		n.o.Canary = slowCanary{"requests fail"}
		n.put(t, "bad.test")
		_, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
		wantError(t, err, api.Conflict, "needs no undo")
		n.wantActive(t, 2, "good.test")
	})
}

func TestRollbackAfterAnInterruptedTrialKeepsTheGoodChange(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), withAPI("a.test"), withTrials)
		n.mustLoad(t, withAPI("good.test"))
		time.AfterFunc(1100*time.Millisecond, func() { n.writeFile(t, withAPI("good.test")) })
		n.mustLoad(t, withAPI("bad.test"))
		_, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
		wantError(t, err, api.Conflict, "needs no undo")
		n.wantActive(t, 2, "good.test")
	})
}
