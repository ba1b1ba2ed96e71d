package drillrunner

import (
	"context"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/history"
	"meridian/node/nodetest"
)

// TestReportsTravelThroughTheHistory checks that a node shares a stored report that the history lacks, as after an
// upgrade or a restore. It must do so only once, and a node that loses the file must get the report back.
func TestReportsTravelThroughTheHistory(t *testing.T) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		f := nodetest.Open(t, dir)
		n := newTestNode(t, f)
		id := n.start(t, api.DrillOrder{Location: "westeurope", For: "10m", Force: true})
		n.run(time.Second)
		if _, err := n.AbortDrill(t.Context(), id, api.ChangeOptions{By: "bob"}); err != nil {
			t.Fatal(err)
		}
		n.run(afterDrill + 5*time.Second)
		want := *n.findLocking(id).Summary
		f.Stop(t)

		f = nodetest.Open(t, dir)
		n = newTestNode(t, f) // with an empty history
		n.run(2 * time.Second)
		shared := n.opts.History
		size := shared.Log(history.Drills).Size()
		f.Stop(t)
		shared.Start()

		for name, dir := range map[string]string{"restarted": dir, "new": t.TempDir()} {
			n := newTestNode(t, nodetest.Open(t, dir))
			n.opts.History = shared
			n.run(2 * time.Second)
			if err := n.opts.State.Disk().Remove(reportFile(id)); err != nil {
				t.Fatal(err)
			}
			n.report(t, id)
			n.run(2 * time.Second)
			if got := n.findLocking(id).Summary; got == nil || got.compare(&want) != 0 {
				t.Errorf("%s node: got %+v, want %+v", name, got, want)
			}
		}
		if got := shared.Log(history.Drills).Size(); got != size {
			t.Errorf("the history grew from %d to %d bytes", size, got)
		}
	})
}

// TestRefreshKeepsItsDeadline checks that a request does not wait behind a refresh that is stuck on an
// unresponsive node.
func TestRefreshKeepsItsDeadline(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		d, r := &Runner{}, &drillRun{}
		d.add(r)
		r.refreshing <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		d.refresh(ctx, r)
	})
}
