package drillrunner

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/stats"
	"meridian/internal/drill"
	"meridian/internal/storage/segmentlog"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/history"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const twoLocations = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e, addresses: [192.0.2.20]}]}
`

// testNode is a Runner on a standalone node, with the overrides that it has written.
type testNode struct {
	*Runner
	overrides []intent.Held
	served    atomic.Uint64 // the request counter of the node's gateway
	counters  stats.Recorder
}

func newTestNode(t *testing.T, f *nodetest.Fixture) *testNode {
	t.Helper()
	return newTestNodeOf(t, f, twoLocations)
}

func newTestNodeOf(t *testing.T, f *nodetest.Fixture, document string) *testNode {
	t.Helper()
	n := &testNode{}
	store := history.New(history.Options{Node: nodetest.Name, Dir: t.TempDir(), Logger: f.Logger})
	store.Start()
	f.Group.OnStop("history", func(ctx context.Context) error { store.Stop(ctx); return nil })
	t.Cleanup(func() { f.Stop(t) }) // before the history's directory is removed
	p := f.Publisher(t, document, publisher.Hooks{Overrides: func() []intent.Held { return n.overrides }})
	var err error
	n.Runner, err = New(Options{
		Node: nodetest.Name, Location: nodetest.Location, Roles: nodefile.Roles{Gateway: true},
		Snapshots: p, Peers: f.Members, Owners: f.Owners, Primary: f.Members.ID, Gatherer: f.Registry,
		Override: func(_ context.Context, commands []intent.Command, terms api.ChangeOptions) (api.Change, error) {
			c := commands[0]
			if terms.DryRun {
				return api.Change{}, nil
			}
			n.overrides = []intent.Held{{
				Object: c.Object, Property: c.Property, Layer: intent.Drill,
				ID:   intent.ID{Time: f.Overrides.Tick(time.Now()), Node: intent.NodeID(f.Members.ID())},
				Text: c.Text, Clear: c.Reset, For: c.For, By: c.By, Reason: c.Reason, Detail: c.Detail,
			}}
			p.Republish()
			p.Flush()
			n.Follow(p.Load())
			return api.Change{}, nil
		},
		GatewayCounts: func() stats.Counts {
			return stats.Counts{
				Clients:  stats.ClientCounts{Requests: n.served.Load()},
				Outcomes: map[stats.Outcome]stats.OutcomeCounts{stats.OutcomeHere: {Requests: n.served.Load()}},
			}
		},
		Counters:    func() *stats.Recorder { return &n.counters },
		Arrivals:    func(context.Context, *snapshot.Live, routing.LocationName) *api.Arrivals { return nil },
		Forecast:    func(context.Context, *snapshot.Live, *drill.Spec, bool) *drill.Forecast { return nil },
		ClientRates: func() map[routing.LocationName]float64 { return nil },
		Refresh: func(context.Context, history.Stream, time.Time, time.Time) (*segmentlog.Log, bool) {
			return nil, true
		},
		Events:  func(context.Context, api.EventQuery) (api.Events, error) { return api.Events{}, nil },
		History: store, Record: f.Record, Group: f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry,
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// run serves ten requests a second for a time.
func (n *testNode) run(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		n.served.Add(10)
		n.Measure()
		synctest.Wait()
	}
}

// start starts a drill, and returns its ID.
func (n *testNode) start(t *testing.T, o api.DrillOrder) string {
	t.Helper()
	change, err := n.StartDrill(t.Context(), o, api.ChangeOptions{By: "alice"})
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(change.Object, "drill/")
}

func (n *testNode) report(t *testing.T, id string) *drill.Report {
	t.Helper()
	return n.reportOf(t.Context(), n.findLocking(id), true)
}

// TestAbortedDrillSurvivesRestart runs a drill, aborts it, and reads the same report
// after a restart.
func TestAbortedDrillSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		f := nodetest.Open(t, dir)
		n := newTestNode(t, f)
		change, err := n.StartDrill(t.Context(), api.DrillOrder{Location: "westeurope", For: "10m", Force: true}, api.ChangeOptions{By: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		id := strings.TrimPrefix(change.Object, "drill/")
		n.run(5 * time.Second)
		if d, err := n.Drill(t.Context(), id); err != nil || d.State != "running" {
			t.Fatalf("got %+v, %v; want a running drill", d, err)
		}
		if _, err := n.AbortDrill(t.Context(), id, api.ChangeOptions{By: "bob", Reason: "enough"}); err != nil {
			t.Fatal(err)
		}
		if _, err := n.AbortDrill(t.Context(), id, api.ChangeOptions{By: "bob"}); !isNotFound(err) {
			t.Errorf("aborting twice: got %v, want NotFound", err)
		}
		n.run(afterDrill + 5*time.Second)
		before, err := n.DrillReport(t.Context(), id, "json", nil)
		if err != nil {
			t.Fatal(err)
		}
		var events []string
		for _, e := range f.Events() {
			events = append(events, e.Text)
		}
		want := []string{"drain drill of westeurope started for 10m0s by alice", "drain drill of westeurope has ended: aborted: enough"}
		if !slices.Equal(events, want) {
			t.Errorf("got events %q, want %q", events, want)
		}
		f.Stop(t)

		n = newTestNode(t, nodetest.Open(t, dir))
		if d, err := n.Drill(t.Context(), id); err != nil || d.End != "aborted" || d.AbortedBy != "bob" {
			t.Errorf("after a restart: got %+v, %v; want it aborted by bob", d, err)
		}
		if after, err := n.DrillReport(t.Context(), id, "json", nil); err != nil || !bytes.Equal(after.Body, before.Body) {
			t.Errorf("after a restart: got %s, %v; want %s", after.Body, err, before.Body)
		}
	})
}

func TestInvalidDrills(t *testing.T) {
	n := newTestNode(t, nodetest.New(t))
	for want, o := range map[string]api.DrillOrder{
		"invalid drill duration":            {Location: "westeurope", For: "soon"},
		`share "150%" must be a percentage`: {Location: "westeurope", For: "1m", Share: "150%"},
		"cannot start a drill of atlantis":  {Location: "atlantis", For: "1m"},
		"meridian_nothing": {Location: "westeurope", For: "1m", Block: []api.DrillSignal{
			{Name: "errors", Metric: "meridian_nothing", Op: "<", Limit: new(1.0)},
		}},
	} {
		if _, err := n.StartDrill(t.Context(), o, api.ChangeOptions{By: "alice"}); err == nil || !strings.Contains(err.Error(), want) || len(n.overrides) > 0 {
			t.Errorf("%+v: got %v, want %q and no override", o, err, want)
		}
	}
}
