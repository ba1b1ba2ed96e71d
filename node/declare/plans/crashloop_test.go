package plans

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/node/base/planhead"
	"meridian/node/base/problems"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/state/snapshot"
)

// fatalAddress marks a document on which a node from fragileNode dies.
const fatalAddress = "192.0.2.66"

// fragileNode starts a node that dies in a stage of loading the document in service.yaml, if that has
// fatalAddress. It calls then after the start, and returns nil if the node has died.
func fragileNode(t *testing.T, dir, stage string, then func(*testNode)) *testNode {
	t.Helper()
	n := newNode(t, dir, nil)
	fatal, err := parseBundle(nil, api.Bundle{Name: "service.yaml", Document: document(fatalAddress)})
	if err != nil {
		t.Fatal(err)
	}
	die := func(now, hash string) {
		if now == stage && hash == fatal.Hash {
			runtime.Goexit()
		}
	}
	guard, serve := n.o.Compiler.Guard, n.o.Serve
	n.o.Compiler.Guard = func(hash string, compile func()) error {
		return guard(hash, func() { die(crashloop.Compiling, hash); compile() })
	}
	n.o.Serve = func(g *snapshot.Generation, durable bool, rejected string) {
		die(crashloop.Applying, g.Version.Hash)
		serve(g, durable, rejected)
	}
	survived := make(chan bool, 1)
	go func() {
		defer close(survived)
		if err := n.Bootstrap.Open(); err != nil {
			t.Error(err)
			return
		}
		first := n.Bootstrap.TakeInitial()
		n.Activator.Serve(first.Generation, first.Durable, first.Rejected)
		if then != nil {
			then(n)
		}
		survived <- true
	}()
	if <-survived {
		return n
	}
	n.Stop(t)
	return nil
}

// problemText returns the codes and texts of the node's problems.
func (n *testNode) problemText() string {
	all := append(n.Status.RejectionProblems(n.publisher.Load()), n.Problems.All()...)
	n.Status.ReportProblems(problems.Collect(&all))
	var out strings.Builder
	for _, p := range all {
		out.WriteString(p.Code + ": " + p.Text + "\n")
	}
	return out.String()
}

// dieOnReload leaves dir with a good plan, and one crash on the document in service.yaml.
func dieOnReload(t *testing.T, stage string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	startNode(t, dir, document("192.0.2.1"), nil).Stop(t)
	if fragileNode(t, dir, stage, func(n *testNode) {
		n.writeFile(t, document(fatalAddress))
		_, _ = n.Loader.Reload(t.Context())
	}) != nil {
		t.Fatal("the node survived the reload")
	}
	return dir
}

func TestNodeStopsDyingOnAPlan(t *testing.T) {
	for _, stage := range []string{crashloop.Compiling, crashloop.Applying} {
		dir := dieOnReload(t, stage)
		if fragileNode(t, dir, stage, nil) != nil {
			t.Fatalf("%s: the plan was not tried a second time", stage)
		}
		var n *testNode
		for range 2 {
			if n != nil {
				n.Stop(t)
			}
			if n = fragileNode(t, dir, stage, nil); n == nil {
				t.Fatalf("%s: the node died a third time", stage)
			}
			n.wantActive(t, 1, "192.0.2.1")
		}
		for _, want := range []string{"plan_crashed", "plan_rejected", "died 2 times while " + stage} {
			if got := n.problemText(); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q in it", got, want)
			}
		}
		n.writeFile(t, document("192.0.2.3"))
		if _, err := n.Loader.Reload(t.Context()); err != nil || n.problemText() != "" {
			t.Errorf("%s: after the repair, got %v and %q, want no problems", stage, err, n.problemText())
		}
	}
}

func TestOneCrashDoesNotCondemnAPlan(t *testing.T) {
	for _, stage := range []string{crashloop.Compiling, crashloop.Applying} {
		n := fragileNode(t, dieOnReload(t, stage), "", nil)
		n.wantActive(t, 2, fatalAddress)
		if got := n.problemText(); got != "" {
			t.Errorf("%s: got %q, want no problems", stage, got)
		}
	}
}

func TestCleanRestartRetriesARefusedPlan(t *testing.T) {
	dir := dieOnReload(t, crashloop.Compiling)
	fragileNode(t, dir, crashloop.Compiling, nil)
	n := fragileNode(t, dir, "", nil)
	n.wantActive(t, 1, "192.0.2.1")
	n.Close(t.Context())
	n.Stop(t)
	fragileNode(t, dir, "", nil).wantActive(t, 2, fatalAddress)
}

func TestOnlyPlanIsAlwaysTried(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "service.yaml"), []byte(document(fatalAddress)), 0o600); err != nil {
		t.Fatal(err)
	}
	for range crashloop.MaxCrashes {
		fragileNode(t, dir, crashloop.Compiling, nil)
	}
	fragileNode(t, dir, "", nil).wantActive(t, 1, fatalAddress)
}

func TestCrashInAPreviewIsReported(t *testing.T) {
	dir := t.TempDir()
	startNode(t, dir, document("192.0.2.1"), nil).Stop(t)
	var err error
	preview := func(n *testNode) {
		_, err = n.Status.CompileDraft(api.Bundle{Name: "draft.yaml", Document: document(fatalAddress)})
	}
	for range crashloop.MaxCrashes {
		fragileNode(t, dir, crashloop.Compiling, preview)
	}
	n := fragileNode(t, dir, crashloop.Compiling, preview)
	wantError(t, err, api.Invalid, "died 2 times")
	if got := n.problemText(); !strings.Contains(got, "plan_crashed") {
		t.Errorf("got %q, want plan_crashed", got)
	}
}

func TestPrimaryWithoutAUsablePlanSaysWhatToDo(t *testing.T) {
	n := newNode(t, t.TempDir(), func(o *Options) { o.File = "" })
	n.Failures.recordApplyFailure(planhead.Head{Term: 1, Seq: 1}, errors.New("it does not compile"))
	if got := n.problemText(); !strings.Contains(got, "add service: FILE") {
		t.Errorf("got %q, want the advice to add service", got)
	}
	_, err := n.Editor.PutPlan(t.Context(), api.Bundle{Name: "service.yaml", Document: document("192.0.2.1")}, "", terms())
	wantError(t, err, api.Unavailable, "add service: FILE")
}
