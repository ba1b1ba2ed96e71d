package load

import (
	"encoding/json"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/stats"
	"meridian/internal/autoscale"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/routing"
)

const grain = 5 * time.Second

// of returns the series of a metric with the tests' time grain.
func of(metric string) autoscale.Series { return autoscale.Series{Metric: metric, Grain: grain} }

// fleet simulates gateways in westus2 that report every second, and a node that keeps their metrics
// for a minute.
type fleet struct {
	*Tracker
	window  time.Duration
	now     time.Time
	nodes   []members.Registration
	reports map[cluster.NodeID]members.Report
}

func newFleet(metrics ...string) *fleet {
	l := &Tracker{recent: map[cluster.NodeID][]reading{}}
	f := &fleet{Tracker: l, window: time.Minute, now: time.Unix(1_700_000_000, 0), reports: map[cluster.NodeID]members.Report{}}
	f.follow(metrics...)
	for _, id := range []cluster.NodeID{"a", "b"} {
		f.nodes = append(f.nodes, members.Registration{ID: id, Place: "westus2", State: intent.Active, Roles: []string{intent.RoleGateway}})
	}
	return f
}

func (f *fleet) follow(metrics ...string) {
	var p autoscale.Profile
	for _, metric := range metrics {
		p.Rules = append(p.Rules, autoscale.Rule{Series: of(metric), Window: f.window})
	}
	f.Follow(map[routing.LocationName]*configs.Autoscale{"westus2": {Setting: autoscale.Setting{Profiles: []autoscale.Profile{p}}}}, f.now)
}

// report has a gateway send the requests since its start, and its capacity.
func (f *fleet) report(id cluster.NodeID, requests uint64, capacity float64) {
	r := members.Report{
		LastSeen: f.now, Version: cluster.Version{Major: 1, Minor: uint64(f.now.Unix())},
		Arrivals: map[string]uint64{string(stats.OutcomeHere): requests, string(stats.OutcomeStatus): 5 * requests},
		Load:     map[string]float64{autoscale.Capacity: capacity},
	}
	f.reports[id] = r
}

// run advances the time, and calls report for each second.
func (f *fleet) run(seconds int, report func(second int)) {
	for i := range seconds {
		f.now = f.now.Add(time.Second)
		report(i)
		f.collect(f.now, f.nodes, f.reports)
	}
}

// cells are the samples of a metric in the form "start sum min max count", with
// starts in seconds.
func (f *fleet) cells(metric string) [][5]float64 {
	var out [][5]float64
	for _, c := range f.Samples("westus2", f.now)[of(metric)] {
		out = append(out, [5]float64{float64(c.Start.Unix() - 1_700_000_000), c.Sum, c.Min, c.Max, float64(c.Count)})
	}
	return out
}

func (f *fleet) wantSince(t *testing.T, metric string, want int64) {
	t.Helper()
	if got := f.Since("westus2")[of(metric)].Unix() - 1_700_000_000; got != want {
		t.Errorf("%s: complete since second %d, want %d", metric, got, want)
	}
}

func (f *fleet) want(t *testing.T, metric string, want ...[5]float64) {
	t.Helper()
	if diff := cmp.Diff(want, f.cells(metric)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", metric, diff)
	}
}

// TestLatestGrainIsNeverMissing covers rules that are evaluated between the end of a grain and the next collection.
func TestLatestGrainIsNeverMissing(t *testing.T) {
	t.Parallel()
	f, key := newFleet(autoscale.Requests), of(autoscale.Requests)
	f.run(30, func(i int) {
		f.report("a", uint64(10*i), 0)
		cells, want := f.Samples("westus2", f.now)[key], f.now.Truncate(key.Grain).Add(-key.Grain)
		if i > 10 && (len(cells) == 0 || !cells[len(cells)-1].Start.Equal(want)) {
			t.Errorf("second %d: got %v, want a last grain that starts at %v", i, cells, want)
		}
	})
}

// TestSamples checks that a grain has one value per gateway, which is the mean for Capacity and the
// count for requests. The first grain is incomplete.
func TestSamples(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity, autoscale.Requests, autoscale.RequestsPerSecond, autoscale.QueueLength)
	f.run(16, func(i int) {
		f.report("a", uint64(10*i), float64(10*(i%5)))
		f.report("b", uint64(1000+30*i), 50)
	})
	f.want(t, autoscale.Capacity, [5]float64{5, 70, 20, 50, 2}, [5]float64{10, 70, 20, 50, 2})
	f.want(t, autoscale.Requests, [5]float64{5, 200, 50, 150, 2}, [5]float64{10, 200, 50, 150, 2})
	f.want(t, autoscale.RequestsPerSecond, [5]float64{5, 40, 10, 30, 2}, [5]float64{10, 40, 10, 30, 2})
	f.want(t, autoscale.QueueLength)
	f.wantSince(t, autoscale.Capacity, 5)
}

// TestGatewayWithoutReports checks that a silent gateway has no samples, and that its backlog of
// counts causes no spike when it returns.
func TestGatewayWithoutReports(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity, autoscale.Requests, autoscale.RequestsPerSecond)
	f.run(41, func(i int) {
		f.report("a", uint64(10*i), 20)
		if i < 10 || i >= 30 {
			f.report("b", uint64(10*i), 80)
		}
	})
	alone, both := [5]float64{0, 20, 20, 20, 1}, [5]float64{0, 100, 20, 80, 2}
	var want [][5]float64
	for i, c := range [][5]float64{both, alone, alone, alone, alone, both, both} {
		c[0] = float64(5 * (i + 1))
		want = append(want, c)
	}
	f.want(t, autoscale.Capacity, want...)
	for _, c := range f.cells(autoscale.RequestsPerSecond) {
		if c[3] != 10 {
			t.Errorf("requests per second: got %v, want 10 of each gateway", c)
		}
	}
	for _, c := range f.cells(autoscale.Requests) {
		if c[3] != 50 {
			t.Errorf("requests: got %v, want 50 of each gateway at most", c)
		}
	}
}

// TestRestartedGateway checks that a counter that was reset still adds to the grain.
func TestRestartedGateway(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Requests)
	f.run(11, func(i int) {
		f.report("a", map[bool]uint64{true: uint64(1000 + 10*i), false: uint64(10 * (i - 6))}[i < 7], 0)
	})
	f.want(t, autoscale.Requests, [5]float64{5, 50, 50, 50, 1})
	if got := f.clientRates(f.nodes); got["westus2"] != 10 {
		t.Errorf("requests per second: got %v, want 10", got)
	}
}

// TestLeavingGateway: a gateway that leaves does not count from then on.
func TestLeavingGateway(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity)
	f.run(21, func(i int) {
		if i == 10 {
			f.nodes[1].State = intent.Leaving
		}
		f.report("a", 0, 20)
		f.report("b", 0, 80)
	})
	f.want(t, autoscale.Capacity, [5]float64{5, 100, 20, 80, 2}, [5]float64{10, 20, 20, 20, 1}, [5]float64{15, 20, 20, 20, 1})
}

// A gateway that has measured no load still has its requests counted.
func TestReportWithoutLoad(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity, autoscale.Requests)
	f.run(11, func(i int) {
		f.report("a", uint64(10*i), 0)
		r := f.reports["a"]
		r.Load = nil
		f.reports["a"] = r
	})
	f.want(t, autoscale.Capacity)
	f.want(t, autoscale.Requests, [5]float64{5, 50, 50, 50, 1})
}

// TestFollow: a new plan keeps the series that it still names, within the window.
func TestFollow(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity, autoscale.Requests)
	report := func(i int) { f.report("a", uint64(10*i), 20) }
	f.run(100, report)
	f.follow(autoscale.Capacity, autoscale.RequestsPerSecond)
	if got := f.cells(autoscale.Capacity); len(got) != 12 || got[0][0] != 40 || got[11][0] != 95 {
		t.Errorf("got %v, want the 12 grains of the last minute", got)
	}
	f.want(t, autoscale.Requests)
	f.wantSince(t, autoscale.Capacity, 5)
	f.wantSince(t, autoscale.RequestsPerSecond, 105)
	f.window = 2 * time.Minute
	f.follow(autoscale.Capacity)
	f.wantSince(t, autoscale.Capacity, 40)
	f.run(60, report)
	if got := f.cells(autoscale.Capacity); len(got) != 24 || got[0][0] != 40 {
		t.Errorf("got %v, want all grains since second 40", got)
	}
	f.Follow(nil, f.now)
	if got := f.Samples("westus2", f.now); len(got) != 0 {
		t.Errorf("got %v without settings, want nothing", got)
	}
}

// TestClockSetBack checks that grains that now lie in the future are dropped.
func TestClockSetBack(t *testing.T) {
	t.Parallel()
	f := newFleet(autoscale.Capacity)
	report := func(int) { f.report("a", 0, 20) }
	f.run(21, report)
	f.now = f.now.Add(-10 * time.Second)
	f.run(10, report)
	f.want(t, autoscale.Capacity, [5]float64{5, 20, 20, 20, 1}, [5]float64{10, 20, 20, 20, 1}, [5]float64{15, 20, 20, 20, 1})
}

// TestAdopt: a node that starts in the middle of a grain continues the series of
// another one, whose clock is an hour behind.
func TestAdopt(t *testing.T) {
	t.Parallel()
	old, young := newFleet(autoscale.Capacity, autoscale.Requests), newFleet(autoscale.Capacity, autoscale.Requests)
	report := func(f *fleet) func(int) {
		return func(int) { f.report("a", uint64(10*(f.now.Unix()-1_700_000_000)), 20) }
	}
	old.run(28, report(old))
	young.now = young.now.Add(27 * time.Second)
	young.follow()
	young.follow(autoscale.Capacity, autoscale.Requests)
	young.run(1, report(young))

	history := old.history("westus2", old.now.Add(-time.Hour))
	for i := range history.Series {
		s := history.Series[i].Held
		s.Since, s.Open = s.Since.Add(-time.Hour), s.Open.Add(-time.Hour)
		for j := range s.Cells {
			s.Cells[j].Start = s.Cells[j].Start.Add(-time.Hour)
		}
	}
	young.adopt("westus2", history, young.now)
	if got := young.unfetched(); got != nil {
		t.Errorf("still lacks series of %v", got)
	}
	old.run(10, report(old))
	young.run(10, report(young))
	for _, metric := range []string{autoscale.Capacity, autoscale.Requests} {
		if diff := cmp.Diff(old.cells(metric), young.cells(metric)); diff != "" {
			t.Errorf("%s (-old +young):\n%s", metric, diff)
		}
	}
	young.wantSince(t, autoscale.Capacity, 5)
}

// TestInvalidHistory checks that a node keeps working whatever history a peer sends.
func TestInvalidHistory(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{}`, `{"Series":[{}]}`, `{"Series":[{"Key":{"Metric":"Capacity","Grain":5000000000}}]}`,
		`{"Now":"2023-11-14T22:13:20Z","Series":[{"Key":{"Metric":"Capacity","Grain":5000000000},
			"Held":{"Since":"2023-11-14T20:00:00Z","Open":"2023-11-14T22:13:20Z","Units":null,"Cells":[{"Start":"2100-01-01T00:00:00Z"},{}]}}]}`,
	} {
		var h history
		if err := json.Unmarshal([]byte(text), &h); err != nil {
			t.Fatal(err)
		}
		f := newFleet(autoscale.Capacity)
		f.adopt("westus2", h, f.now)
		f.run(11, func(int) { f.report("a", 0, 20) })
		if got := f.cells(autoscale.Capacity); len(got) == 0 || got[len(got)-1] != [5]float64{5, 20, 20, 20, 1} {
			t.Errorf("after %s: got %v", text, got)
		}
	}
}

// TestGauge checks the gateway's measurements of the last second.
func TestGauge(t *testing.T) {
	t.Parallel()
	g, now := newGauge(t.TempDir()), time.Now()
	g.meter.time = func() (time.Duration, bool) { return 0, false }
	slow := make([]uint64, stats.BucketOf(100*time.Millisecond)+1)
	c := stats.Counts{ConnectionShare: 0.25, Outcomes: map[stats.Outcome]stats.OutcomeCounts{}}
	took := func(n uint64) {
		slow[len(slow)-1] = n
		c.Outcomes[stats.OutcomeHere] = stats.OutcomeCounts{Latency: stats.Histogram{Buckets: slow}}
	}
	took(100)
	if got := g.read(now, c); got != nil {
		t.Errorf("got %v from the first reading, want nothing", got)
	}
	got := g.read(now.Add(time.Second), c)
	delete(got, autoscale.QueueLength)
	if diff := cmp.Diff(map[string]float64{autoscale.Capacity: 25, autoscale.ConnectionsPercent: 25}, got); diff != "" {
		t.Errorf("without requests (-want +got):\n%s", diff)
	}
	slow = append([]uint64{}, slow...)
	took(110)
	if ms := g.read(now.Add(2*time.Second), c)[autoscale.Latency95]; ms < 90 || ms > 115 {
		t.Errorf("got %v ms, want about 100", ms)
	}
}

// TestRunQueue checks that runnable goroutines are measured.
func TestRunQueue(t *testing.T) {
	t.Parallel()
	var done atomic.Bool
	defer done.Store(true)
	for range 50 * runtime.GOMAXPROCS(0) {
		go func() {
			for !done.Load() {
			}
		}()
	}
	for range 1000 {
		if runnableGoroutines() >= 10 {
			return
		}
		runtime.Gosched()
	}
	t.Error("got fewer than 10 waiting goroutines, want most")
}

// TestReportIsShort: nodereport.Report has the load in few bytes.
func TestReportIsShort(t *testing.T) {
	t.Parallel()
	load := map[string]float64{}
	for _, metric := range autoscale.Metrics() {
		load[metric] = 99.9
	}
	body, err := json.Marshal(nodereport.Report{Load: load})
	if err != nil || len(body) > 300 {
		t.Errorf("got %d bytes, %v, want at most 300", len(body), err)
	}
}

// TestMetricsAreDocumented checks that the manual lists every metric.
func TestMetricsAreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operate/scaling.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, metric := range autoscale.Metrics() {
		if !strings.Contains(string(page), "`"+metric+"`") {
			t.Errorf("%s is not in docs/operate/scaling.md", metric)
		}
	}
}
