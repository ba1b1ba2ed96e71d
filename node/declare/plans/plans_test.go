package plans

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/policy/subscription"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/base/problems"
	"meridian/node/declare/plans/canary"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// testNode is a Plans on a node without peers. Its service document is a real file,
// which is read only when a test calls Reload.
type testNode struct {
	*Plans
	*nodetest.Fixture
	publisher *publisher.Publisher
	dir       string
	marks     *atomic.Pointer[[]intent.Held] // overrides in addition to those of the Fixture
}

// document returns a service document whose only profile returns address.
func document(address string) string {
	return nodetest.Header + "profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: " + address + ", alwaysServe: Enabled}]}]\n"
}

// newNode creates a node in dir without opening it. edit may be nil.
func newNode(t *testing.T, dir string, edit func(*Options)) *testNode {
	t.Helper()
	f := nodetest.Open(t, filepath.Join(dir, "data"))
	marks := &atomic.Pointer[[]intent.Held]{}
	marks.Store(new([]intent.Held))
	held := func() []intent.Held { return slices.Concat(f.Overrides.Held(), *marks.Load()) }
	p := f.Publisher(t, "", publisher.Hooks{Overrides: held})
	o := Options{
		Node: nodetest.Name, File: filepath.Join(dir, "service.yaml"), Source: "file",
		Compiler: nodetest.Compiler(), Heads: f.Heads, Held: f.Overrides.Held, State: f.State, Group: f.Group,
		Logger: f.Logger, Registerer: f.Registry, Event: f.Event, Timeline: func(api.Event) {},
		Publisher: p, Members: f.Members, RPC: f.Members, DNSSEC: &fakeDNSSEC{}, Overrides: warningOverrides{},
		Serve: func(g *snapshot.Generation, durable bool, rejected string) { p.Apply(g, durable, rejected, nil) },
		CheckProbes: func(context.Context, *snapshot.Generation, *snapshot.Generation, bool) []safety.Violation {
			return nil
		},
		Canary:            canary.New(canary.Options{Members: f.Members}),
		CheckDependencies: func(context.Context, *snapshot.Generation, *snapshot.Generation, bool) []safety.Violation { return nil },
		CheckTraffic:      func(context.Context, *snapshot.Generation, *snapshot.Generation) []safety.Violation { return nil },

		Subscriptions: func() *subscription.Index { return nil },

		Caller:   func(context.Context) string { return "" },
		LocksOut: func(caller string, _, _ *configs.Service) (string, bool) { return caller, caller != "" },
	}
	o.Crashes = crashloop.Open(crashloop.Options{Disk: f.State.Disk(), Live: p.Load, Group: f.Group, Logger: f.Logger, Event: f.Event})
	o.Compiler.Guard = o.Crashes.Compile
	if edit != nil {
		edit(&o)
	}
	pl, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return &testNode{pl, f, p, dir, marks}
}

// startNode starts a node in dir with the given service document.
func startNode(t *testing.T, dir, text string, edit func(*Options)) *testNode {
	t.Helper()
	n := newNode(t, dir, edit)
	n.writeFile(t, text)
	if err := n.Bootstrap.Open(); err != nil {
		t.Fatal(err)
	}
	first := n.Bootstrap.TakeInitial()
	n.o.Serve(first.Generation, first.Durable, first.Rejected)
	return n
}

func (n *testNode) writeFile(t *testing.T, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, "service.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (n *testNode) wantActive(t *testing.T, serial uint32, address string) {
	t.Helper()
	if l := n.publisher.Load(); l.Serial != serial || !strings.Contains(string(l.Bundle.Document), address) {
		t.Errorf("got plan %d (%s), want plan %d with %s", l.Serial, l.Bundle.Document, serial, address)
	}
}

func (n *testNode) countEvents(kind string) (count int) {
	for _, e := range n.Events() {
		if e.Kind == kind {
			count++
		}
	}
	return count
}

func wantError(t *testing.T, err error, kind api.Kind, text string) {
	t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != kind || !strings.Contains(e.Detail, text) {
		t.Errorf("got %v, want a %s error containing %q", err, kind, text)
	}
}

func fromAPI(o *Options) { o.Source = "api" }

func terms() api.ChangeOptions {
	return api.ChangeOptions{By: "alice", Wait: api.WaitAll, Timeout: time.Minute}
}

func TestSerialAcrossRestarts(t *testing.T) {
	dir := t.TempDir()
	for _, tt := range []struct {
		text     string
		serial   uint32
		address  string
		rejected bool
	}{
		{document("192.0.2.1"), 1, "192.0.2.1", false},
		{"# only a comment is new\n" + document("192.0.2.1"), 1, "192.0.2.1", false},
		{document("192.0.2.2"), 2, "192.0.2.2", false},
		{"name: {", 2, "192.0.2.2", true},
		{document("192.0.2.1"), 3, "192.0.2.1", false},
	} {
		n := startNode(t, dir, tt.text, nil)
		n.wantActive(t, tt.serial, tt.address)
		if got := n.Status.RejectionProblems(n.publisher.Load()); (len(got) > 0) != tt.rejected {
			t.Errorf("plan %d: got problems %+v, want rejected=%t", tt.serial, got, tt.rejected)
		}
		n.Stop(t)
	}
}

func TestRejectedDocumentIsReportedOnce(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	n.writeFile(t, document("192.0.2.2")+"nonsense: 1\n")
	for range 2 {
		if _, err := n.Loader.Reload(t.Context()); err == nil {
			t.Fatal("an invalid document was accepted")
		}
	}
	n.wantActive(t, 1, "192.0.2.1")
	if got := n.countEvents("plan_rejected"); got != 1 {
		t.Errorf("got %d plan_rejected events, want 1", got)
	}
	n.writeFile(t, document("192.0.2.1"))
	if _, err := n.Loader.Reload(t.Context()); err != nil || n.publisher.Load().Rejected != "" || n.countEvents("plan_accepted") != 1 {
		t.Errorf("after reverting the file: got %v and events %+v, want the rejection cleared", err, n.Events())
	}
}

func TestSafetyCheckHoldsPlan(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) {
		fromAPI(o)
		o.CheckTraffic = func(context.Context, *snapshot.Generation, *snapshot.Generation) []safety.Violation {
			return []safety.Violation{{Rule: catalogue.CheckLiveTraffic, Text: "it removes traffic"}}
		}
	})
	next := api.Bundle{Document: document("192.0.2.2")}
	_, err := n.Editor.PutPlan(t.Context(), next, "", terms())
	wantError(t, err, api.Conflict, "it removes traffic (liveTraffic)")
	n.wantActive(t, 1, "192.0.2.1")
	var found []api.Problem
	if n.Status.ReportProblems(problems.Collect(&found)); len(found) != 1 || found[0].Code != "plan_held" {
		t.Errorf("got problems %+v, want plan_held", found)
	}

	bypass := terms()
	bypass.Bypass = []string{catalogue.CheckLiveTraffic}
	if _, err := n.Editor.PutPlan(t.Context(), next, "", bypass); err != nil {
		t.Fatal(err)
	}
	n.wantActive(t, 2, "192.0.2.2")
	if state, err := n.Status.Plan(t.Context()); err != nil || state.Held != nil || len(state.Nodes) != 1 || !state.Nodes[0].Current {
		t.Errorf("got %+v, %v, want nothing held and this node up to date", state, err)
	}
}

func TestPreconditionDryRunAndRollback(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), fromAPI)
	put := func(address, ifMatch string, terms api.ChangeOptions) (api.Change, error) {
		return n.Editor.PutPlan(t.Context(), api.Bundle{Document: document(address)}, ifMatch, terms)
	}
	first := planhead.ShowVersion(n.publisher.Load().Version).Text
	second, err := put("192.0.2.2", first, terms())
	if err != nil {
		t.Fatal(err)
	}
	_, err = put("192.0.2.3", first, terms())
	wantError(t, err, api.Precondition, "the active plan is now "+second.Value)
	dry := terms()
	dry.DryRun = true
	if c, err := put("192.0.2.3", "", dry); err != nil || len(c.Answers.Profiles) != 1 {
		t.Errorf("dry run: got %+v, %v, want one changed profile", c, err)
	}
	n.wantActive(t, 2, "192.0.2.2")

	if _, err := put("192.0.2.3", "", terms()); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Editor.RollbackPlan(t.Context(), second.Value, terms()); err != nil {
		t.Fatal(err)
	}
	n.wantActive(t, 4, "192.0.2.2")
	_, err = n.Editor.RollbackPlan(t.Context(), "99", terms())
	wantError(t, err, api.NotFound, "is not in the history")
}

func TestFileAndAPIShareThePlan(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), nil)
	if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Document: document("192.0.2.2")}, "", terms()); err != nil {
		t.Fatal(err)
	}
	n.mustLoad(t, document("192.0.2.1")+"nameServerTTL: 2h\n")
	n.wantActive(t, 3, "192.0.2.2")
	n.writeFile(t, document("192.0.2.3"))
	_, err := n.Loader.Reload(t.Context())
	wantError(t, err, api.Conflict, "endpoint/shop/a was changed by alice")
	overwrite := api.Bundle{Document: document("192.0.2.3"), Overwrite: []string{"endpoint/shop/a"}}
	if _, err := n.Editor.PutPlan(t.Context(), overwrite, "", terms()); err != nil || n.publisher.Load().Rejected != "" {
		t.Errorf("got %v and the rejection %q, want neither", err, n.publisher.Load().Rejected)
	}
	n.wantActive(t, 4, "192.0.2.3")
}

// A secret value that the plan cannot use is tried only once, and is reported for as
// long as the plan references it.
func TestUnusableSecretIsTriedOnce(t *testing.T) {
	value := "one"
	text := document("192.0.2.1") + `backends: [{name: b, url: "http://192.0.2.40", credentials: {header: {x-key: [{secret: partner}]}}}]` + "\n"
	n := startNode(t, t.TempDir(), text, func(o *Options) {
		o.Compiler.Node = &nodefile.Node{SecretsKeyFile: "keys"}
		o.Compiler.Secret = func(string) (string, bool) { return value, true }
	})
	value = "two\nlines"
	wantError(t, n.Recompiler.CheckSecret("partner", value), api.Invalid, "cannot use this value")
	if n.Recompiler.SyncSecrets(t.Context()) || n.Recompiler.RecompileError() == "" {
		t.Fatal("a header value with a line break was accepted")
	}
	failure := n.Recompiler.recompileErr.Load()
	if n.Recompiler.SyncSecrets(t.Context()) || n.Recompiler.recompileErr.Load() != failure {
		t.Error("the same value was tried again")
	}
	value = "three"
	if !n.Recompiler.SyncSecrets(t.Context()) || n.Recompiler.RecompileError() != "" {
		t.Errorf("with a valid value: got %q, want the plan recompiled", n.Recompiler.RecompileError())
	}
}
