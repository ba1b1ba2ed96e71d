package timeline

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/storage/segmentlog"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/history"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

const retention = 30 * 24 * time.Hour

// testCluster has five nodes, a to e. Service N is in eu and, if N is even, in us.
type testCluster struct {
	t     testing.TB
	start time.Time
	nodes map[string]*Timeline
	count int
}

func newTestCluster(t testing.TB, services int) *testCluster {
	document := nodetest.Header + "locations: [{name: westeurope, primary: true}, {name: westus2}]\nprofiles:\n"
	for i := range services {
		endpoints := "{name: eu, target: 192.0.2.1, location: westeurope}"
		if i%2 == 0 {
			endpoints += ", {name: us, target: 192.0.2.2, location: westus2}"
		}
		document += fmt.Sprintf("  - {name: s%d, trafficRoutingMethod: Weighted, monitorConfig: {protocol: TCP, port: 80}, endpoints: [%s]}\n", i, endpoints)
	}
	live := nodetest.Live(t, document)
	c := &testCluster{t: t, start: time.Now().Add(-retention).Truncate(time.Second), nodes: map[string]*Timeline{}}
	for name := range strings.FieldsSeq("a b c d e") {
		store := history.New(history.Options{Node: name, Dir: t.TempDir(), MaxBytes: 180 << 20, Retention: retention, Logger: slog.New(slog.DiscardHandler)})
		store.Start()
		t.Cleanup(func() { store.Stop(context.Background()) })
		c.nodes[name] = New(Options{
			Node: name, Clustered: true, Retention: retention, Store: store,
			Refresh: func(_ context.Context, s history.Stream, _, _ time.Time) (*segmentlog.Log, bool) {
				return store.Log(s), true
			},
			Live: func() *snapshot.Live { return live }, BackendProfiles: func(string) []string { return []string{"s1"} },
			Members: func() []Member { return []Member{{Name: name, Location: "westeurope"}} },
		})
	}
	return c
}

func (c *testCluster) at(seconds float64) time.Time {
	return c.start.Add(time.Duration(seconds * float64(time.Second)))
}

func (c *testCluster) add(node string, seconds float64, e api.Event) {
	c.count++
	e.ID = fmt.Sprintf("18f2c0a1b2c3d4e%s-%d", node, c.count)
	c.nodes[node].Add(c.at(seconds), e)
	if c.count%1001 == 0 {
		c.nodes[node].opts.Store.Flush(c.t.Context())
	}
}

// replicate copies all records to node a, and returns its log.
func (c *testCluster) replicate() *segmentlog.Log {
	to := c.nodes["a"].opts.Store.Log(history.Events)
	for _, n := range c.nodes {
		n.opts.Store.Flush(c.t.Context())
		from := n.opts.Store.Log(history.Events)
		for _, s := range from.Segments(time.Time{}, time.Time{}) {
			if chunk, err := from.Export(s.ID, 0); err != nil || to.Write(chunk) != nil {
				c.t.Fatalf("copying %v: %v", s, err)
			}
		}
	}
	return to
}

// expect compares the result of a query at node a, as "seconds text nodes" for each event.
func (c *testCluster) expect(q api.EventQuery, want string) api.Events {
	c.t.Helper()
	c.replicate()
	out, err := c.nodes["a"].Query(c.t.Context(), q)
	var lines []string
	for _, e := range out.Events {
		lines = append(lines, fmt.Sprintf("%.0f %s %s", e.At.Sub(c.start).Seconds(), e.Text, strings.Join(e.Nodes, "")))
	}
	if got := strings.Join(lines, ", "); err != nil || got != want {
		c.t.Errorf("%+v: got %q, %v, want %q", q, got, err, want)
	}
	return out
}

func health(text string) api.Event {
	state, reason, _ := strings.Cut(text, ":")
	return api.Event{Kind: "target_" + state, Subject: "target/s0/us", Text: text, Reason: reason}
}

func TestMerge(t *testing.T) {
	for name, tt := range map[string]struct{ records, want string }{
		"cause from another node": {"a 0 down, b 1 down:refused, c 2 down", "0 down:refused abc"},
		"flapping":                {"a 0 down, b 0.1 down, a 1 up, b 1.1 up, a 2 down, b 2.1 down", "0 down ab, 1 up ab, 2 down ab"},
		"repeated by one node":    {"a 0 down, a 1 down", "0 down a, 1 down a"},
		"late node":               {"a 0 down, b 0 down, c 20 down", "0 down ab, 20 down c"},
		"opposite views":          {"a 0 down, a 2 up, b 5 down, b 7 up", "0 down a, 2 up a, 5 down b, 7 up b"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t, 1)
			for r := range strings.SplitSeq(tt.records, ", ") {
				var node, text string
				var seconds float64
				fmt.Sscan(r, &node, &seconds, &text)
				c.add(node, seconds, health(text))
			}
			c.expect(api.EventQuery{}, tt.want)
		})
	}
}

func TestEventsWithIdentity(t *testing.T) {
	c := newTestCluster(t, 1)
	e := api.Event{Key: "1", At: c.at(5), Kind: "switched", Subject: "location/westus2", Text: "disabled"}
	c.add("a", 5, e)
	c.add("b", 6, e)
	c.add("a", 30, e) // after a restart
	c.add("c", 9000, e)
	e.Key, e.At = "2", c.at(7)
	c.add("d", 900_000, e) // no node recorded it at the time
	for range 2 {
		c.expect(api.EventQuery{Until: c.at(10)}, "5 disabled ab, 7 disabled d")
		c.expect(api.EventQuery{Since: c.at(10)}, "")
	}
}

func TestFilters(t *testing.T) {
	c := newTestCluster(t, 2)
	for i, subject := range strings.Fields("target/s0/us location/westus2 location/westeurope backend/x profileLocation/s1/westeurope plan state/x") {
		c.add("b", float64(i), api.Event{Kind: "k", Subject: subject, Text: "-"})
	}
	c.add("a", 7, api.Event{Kind: "k", Subject: "plan", Text: "+", Profiles: []string{"s1"}})
	c.expect(api.EventQuery{Profile: "s0"}, "0 - b, 1 - b, 2 - b, 5 - b")
	c.expect(api.EventQuery{Profile: "s1"}, "2 - b, 3 - b, 4 - b, 5 - b, 7 + a")
	c.expect(api.EventQuery{Location: "westus2"}, "0 - b, 1 - b, 5 - b, 7 + a")
	c.expect(api.EventQuery{Limit: 1, Visible: func(e *api.Event) bool { return e.Subject == "backend/x" }}, "3 - b")
}

func TestLimitAcrossSegments(t *testing.T) {
	c := newTestCluster(t, 1)
	for i := range 100 {
		for j, node := range []string{"c", "b", "a"} {
			c.add(node, float64(10_000*i+j), health([]string{"down", "up"}[i%2]))
		}
	}
	if !c.expect(api.EventQuery{Limit: 2, Until: c.at(500_000)}, "490000 up abc, 500000 down abc").More {
		t.Error("got no More, want it for a truncated list")
	}
	if c.expect(api.EventQuery{Limit: 2, Since: c.at(970_001)}, "980000 down abc, 990000 up abc").More {
		t.Error("got More for a complete list")
	}
}

func TestBadRecordIsReported(t *testing.T) {
	c := newTestCluster(t, 1)
	c.nodes["b"].opts.Store.Append(history.Events, c.start, func(bool) any { return []int{1} })
	c.add("b", 1, health("down"))
	if got := c.expect(api.EventQuery{}, "1 down b").Notes; !slices.Equal(got, []string{"some stored events of node b could not be read"}) {
		t.Errorf("got notes %q, want one about node b", got)
	}
}

func TestStalledDisk(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c, release := newTestCluster(t, 1), make(chan struct{})
		defer close(release)
		log := c.replicate()
		c.nodes["a"].opts.Refresh = func(context.Context, history.Stream, time.Time, time.Time) (*segmentlog.Log, bool) {
			<-release
			return log, true
		}
		c.add("a", 1, health("down"))
		for range maxReaders + 1 {
			if got := c.expect(api.EventQuery{Profile: "s0"}, "1 down a").Notes; len(got) != 1 {
				t.Errorf("got notes %q, want one", got)
			}
		}
	})
}

// BenchmarkThirtyDays has 500 services and five nodes. One endpoint fails and recovers every minute.
func BenchmarkThirtyDays(b *testing.B) {
	c, random := newTestCluster(b, 500), rand.New(rand.NewPCG(1, 2))
	for i := range 2 * int(retention.Minutes()) {
		e := health([]string{"down:dial tcp 192.0.2.2:80: connect: connection refused", "up:status 200"}[i%2])
		e.Text = "s0/us is " + e.Text
		for _, node := range []string{"a", "b", "c", "d", "e"} {
			c.add(node, 30*float64(i)+random.Float64(), e)
		}
	}
	log, a := c.replicate(), c.nodes["a"]
	a.opts.Store.Maintain(c.start.Add(retention))
	for name, tt := range map[string]struct {
		query api.EventQuery
		want  int
	}{
		"latest":        {api.EventQuery{}, defaultLimit},
		"latest 10000":  {api.EventQuery{Limit: 10_000}, 10_000},
		"first hour":    {api.EventQuery{Since: c.start, Until: c.at(3599)}, 120},
		"quiet profile": {api.EventQuery{Profile: "s499"}, 0},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				a.earliest = nil
				if got, err := a.Query(b.Context(), tt.query); err != nil || len(got.Events) != tt.want || strings.Contains(fmt.Sprint(got.Notes), "in time") {
					b.Fatalf("got %d events, %v, %q, want %d", len(got.Events), err, got.Notes, tt.want)
				}
			}
			b.ReportMetric(float64(log.Size())/1e6, "MB")
			b.ReportMetric(time.Since(time.UnixMicro(log.Segments(time.Time{}, time.Time{})[0].Start)).Hours()/24, "days")
		})
	}
}

func TestTypesAndPlaybookSteps(t *testing.T) {
	c := newTestCluster(t, 2)
	planned := health("down:planned")
	planned.Planned = true
	c.add("a", 0, planned)
	c.add("a", 20, health("down:real"))
	c.add("a", 40, api.Event{
		Kind: "playbook_step", Subject: "drill/1", Text: "step", Locations: []string{"westeurope"}, Services: []string{"s1"},
	})
	c.expect(api.EventQuery{Type: "failure"}, "20 down:real a")
	c.expect(api.EventQuery{Type: "change", Profile: "s1"}, "40 step a")
	c.expect(api.EventQuery{Type: "change", Profile: "s0"}, "")
}
