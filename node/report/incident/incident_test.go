package incident

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/storage/segmentlog"
	"meridian/internal/testing/longtest"
	"meridian/node/base/history"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// cluster has one node in each of the locations r0, r1 and so on. The nodes write to one directory.
type cluster struct {
	testing.TB
	dir    string
	start  time.Time
	nodes  []*Recorder
	events []api.Event
}

func newCluster(t testing.TB, size int, age time.Duration) *cluster {
	c := &cluster{TB: t, dir: t.TempDir(), start: time.Now().Add(-age).Truncate(time.Second)}
	for i := range size {
		r := NewRecorder(RecorderOptions{Location: routing.LocationName(fmt.Sprint("r", i)), HasGateway: true, Store: c.store(fmt.Sprint("n", i))})
		r.header.TTL = 10
		r.opts.Store.Maintain(c.start) // lists the directory while it is empty
		c.nodes = append(c.nodes, r)
	}
	for _, r := range c.nodes {
		r.opts.Store.Start()
		t.Cleanup(func() { r.opts.Store.Stop(context.Background()) })
		r.begin(c.start, true)
		r.opts.Store.Flush(t.Context())
	}
	return c
}

func (c *cluster) store(node string) *history.Store {
	return history.New(history.Options{Node: node, Dir: c.dir, MaxBytes: 180 << 20, Retention: 30 * 24 * time.Hour, Logger: slog.New(slog.DiscardHandler)})
}

func (c *cluster) at(second int) time.Time { return c.start.Add(time.Duration(second) * time.Second) }

func (c *cluster) add(node, second int, increase counts) {
	c.nodes[node].add(c.at(second), increase)
	c.nodes[node].opts.Store.Flush(c.Context())
}

// serve records a second in which shop has three quarters of the requests and all failures.
func (c *cluster) serve(node, second int, total, errors uint64) {
	var n counts
	n.add(totalTable, "", started, total)
	n.add(totalTable, "", requests, total)
	n.add(totalTable, "", failed, errors)
	n.add(latencyTable, "", "9", total)
	n.add(profileTable, "pay", requests, total/4)
	n.add(profileTable, "shop", requests, total-total/4)
	n.add(failureTable, "shop", failed, errors)
	c.add(node, second, n)
}

func (c *cluster) health(second int, kind, location, by string) {
	c.events = append(c.events, api.Event{At: c.at(second), Kind: kind, Subject: location, Text: location + " changed", Locations: []string{location}, Nodes: []string{by}})
}

func (c *cluster) reader(s *history.Store) *Reader {
	return NewReader(ReaderOptions{
		Refresh: func(_ context.Context, name history.Stream, _, _ time.Time) (*segmentlog.Log, bool) {
			return s.Log(name), true
		},
		Events: func(context.Context, api.EventQuery) (api.Events, error) { return api.Events{Events: c.events}, nil },
		Live:   func() *snapshot.Live { return nil },
	})
}

func (c *cluster) report(q api.TrafficQuery) (report drill.IncidentReport, markdown string) {
	bodies := map[string][]byte{}
	for _, format := range []string{"json", "markdown", "html"} {
		out, err := c.reader(c.store("reader")).IncidentReport(c.Context(), q, format)
		if err != nil {
			c.Fatal(err)
		}
		bodies[format] = out.Body
	}
	if err := json.Unmarshal(bodies["json"], &report); err != nil {
		c.Fatal(err)
	}
	return report, string(bodies["markdown"])
}

func TestEstimates(t *testing.T) {
	longtest.MarkUnlessRace(t)
	const silent = -1 // the node records nothing
	// phases holds the request rates of two regions from each second on.
	type phases map[int][2]int
	for _, tt := range []struct {
		name        string
		rates       phases
		down        bool // r1 is down from second 65 to 150
		want        float64
		unconfirmed bool
	}{
		{"dark", phases{0: {40, 40}, 60: {40, 0}, 70: {60, 0}, 75: {80, 0}}, true, 500, false},
		{"dead", phases{0: {40, 40}, 60: {40, silent}, 70: {80, silent}}, true, 380, false},
		{"restarted", phases{0: {40, 40}, 60: {40, silent}, 70: {80, silent}, 150: {40, 40}}, true, 380, false},
		{"standby", phases{0: {0, 40}, 60: {0, silent}, 70: {40, silent}}, true, 380, false},
		{"short load", phases{52: {40, 40}, 60: {40, silent}, 70: {80, silent}, 78: {0, silent}}, true, 380, false},
		{"all dead", phases{0: {40, 40}, 60: {silent, silent}, 100: {40, 40}}, false, 3160, false},
		{"clients never come back", phases{0: {40, 40}, 60: {40, 0}}, true, 1200, false},
		{"healed partition", phases{0: {40, 40}, 70: {60, 20}}, true, 0, false},
		{"lasting partition", phases{0: {40, 40}, 60: {40, silent}, 70: {60, silent}}, true, 0, true},
		{"toggle", phases{0: {40, 40}, 60: {80, 0}}, false, 0, false},
		{"toggle and shutdown", phases{0: {40, 40}, 40: {80, 0}, 60: {80, silent}}, true, 0, false},
		{"toggle and partition", phases{0: {40, 40}, 40: {80, 0}}, true, 0, false},
		{"end of one region's load", phases{0: {40, 40}, 60: {40, 0}}, false, 0, false},
		{"pause in a partition", phases{0: {40, 40}, 60: {0, 0}, 80: {40, 40}}, true, 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, 2, time.Hour)
			var rates [2]int
			for second := range 180 {
				before := rates
				if next, ok := tt.rates[second]; ok {
					rates = next
				}
				for node, rate := range rates {
					if rate == silent {
						continue
					}
					if before[node] == silent {
						c.nodes[node].begin(c.at(second), true)
					}
					c.serve(node, second+1, uint64(rate), 0)
				}
			}
			if tt.down {
				c.health(65, "target_down", "r1", "n0")
				c.health(66, "target_down", "r0", "n1")
				c.health(150, "target_up", "r1", "n0")
			}
			for _, q := range []api.TrafficQuery{{Since: c.at(55), Until: c.at(180)}, {Since: c.at(-86400)}} {
				r, text := c.report(q)
				if f := r.Failures; math.Abs(float64(f.Estimated)-tt.want) > tt.want/50 || f.Counted != 0 || (f.Unconfirmed > 0) != tt.unconfirmed {
					t.Fatalf("since %v: got %+v, want %v estimated\n%.900s", q.Since, f, tt.want, text)
				}
				if tt.want == 0 || !tt.down {
					continue
				}
				in := r.Incidents[0]
				if !in.From.Time().Equal(c.at(60)) || in.Detected.After != 5*time.Second || in.Recovered.After != 90*time.Second || fmt.Sprint(in.Locations) != "[r1]" {
					t.Errorf("got %.900s\nwant an incident in r1 at %v, detected after 5 s and recovered after 90 s", text, c.at(60))
				}
				q.Profile = "pay"
				if r, text = c.report(q); math.Abs(float64(r.Failures.Estimated)-tt.want/4) > tt.want/50 || strings.Contains(text, "shop") {
					t.Errorf("got %s\nwant only pay, with %v estimated", text, tt.want/4)
				}
			}
		})
	}
}

func TestCountedFailures(t *testing.T) {
	c := newCluster(t, 2, time.Hour)
	for second := range 700 {
		for node, from := range []int{100, 400} {
			var errors uint64
			if second >= from && second < from+20 {
				errors = 10
			}
			c.serve(node, second+1, 40, errors)
		}
	}
	for _, tt := range []struct {
		query     api.TrafficQuery
		incidents int
		failed    uint64
		text      string
	}{
		{api.TrafficQuery{Since: c.start}, 2, 400, "Incident 2: Times"},
		{api.TrafficQuery{Since: c.at(-86400)}, 2, 400, "out of 56000"},
		{api.TrafficQuery{Since: c.at(-30 * 86400), Until: c.at(700)}, 2, 400, "out of 56000"},
		{api.TrafficQuery{Since: c.start, Location: "r1"}, 1, 200, "in r1: requests failed"},
		{api.TrafficQuery{Since: c.at(110), Until: c.at(200), Profile: "shop"}, 1, 100, "resolution of 1 s"},
		{api.TrafficQuery{Since: c.start, Profile: "pay"}, 0, 0, "No incident"},
		{api.TrafficQuery{Since: c.at(200), Until: c.at(300)}, 0, 0, "0 failed requests out of 8000"},
		{api.TrafficQuery{Until: c.at(-86400)}, 0, 0, "No traffic counts are stored"},
	} {
		if r, text := c.report(tt.query); len(r.Incidents) != tt.incidents || r.Failures.Failed != tt.failed || !strings.Contains(text, tt.text) {
			t.Errorf("got %.1200s\nwant %+v", text, tt)
		}
	}

	s := c.store("reader")
	for _, resolution := range []float64{2, 300} {
		got, err := c.reader(s).PastTraffic(t.Context(), api.TrafficQuery{Since: c.at(-20), Until: c.at(600)})
		if err != nil {
			t.Fatal(err)
		}
		if r0 := got.Locations[0]; fmt.Sprint(got.Profiles) != "[{pay 0 12000 0} {shop 0 36000 400}]" || len(got.Missing) != 10 ||
			got.ResolutionSeconds != resolution || r0.Requests[50] != 80 || *r0.Latency[50] != 9 {
			t.Errorf("got %v, missing %v, resolution %v, %d requests in a step; want all traffic at resolution %v", got.Profiles, got.Missing, got.ResolutionSeconds, r0.Requests[50], resolution)
		}
		s.Log(history.Traffic).Maintain(time.Now().AddDate(1, 0, 0)) // leaves only the summary
	}
}

func TestBacklogOfSuspendedNodeIsNotCounted(t *testing.T) {
	c := newCluster(t, 1, time.Hour)
	abandon := func(second int, number uint64) {
		var n counts
		for _, column := range []string{failed, abandoned} {
			n.add(totalTable, "", column, number)
			n.add(failureTable, "shop", column, number)
		}
		c.add(0, second, n)
	}
	abandon(1, 1)
	c.nodes[0].begin(c.at(30), true)
	abandon(31, 100)
	abandon(40, 2)
	if r, text := c.report(api.TrafficQuery{Since: c.start}); r.Failures.Counted != 3 || r.Profiles[0].Counted != 3 {
		t.Errorf("got %.900s\nwant 3 counted failures", text)
	}
}

func TestDNSOnlyService(t *testing.T) {
	c := newCluster(t, 1, time.Hour)
	for second := range 100 {
		var n counts
		n.add(totalTable, "", fmt.Sprint("@r", second/50), 3)
		n.add(profileTable, "web", fmt.Sprint("@r", second/50), 3)
		c.add(0, second+1, n)
	}
	c.health(50, "target_down", "r0", "n0")
	r, text := c.report(api.TrafficQuery{Since: c.start})
	unknown := strings.Contains(text, "| web | 300 |\n") && strings.Contains(text, "not known whether any failed")
	if len(r.Incidents) != 1 || r.Incidents[0].ClientsMoved.After != 10*time.Second || !unknown {
		t.Errorf("got %s\nwant one incident with unknown failures, and clients that moved after the TTL", text)
	}
	if _, text = c.report(api.TrafficQuery{Since: c.start, Visible: func(*api.Event) bool { return false }}); strings.Contains(text, "r0 changed") {
		t.Errorf("the report shows a hidden event: %s", text)
	}
}

func TestServiceWithoutAlternative(t *testing.T) {
	for profiles, want := range map[string]bool{"web": true, "other": false, "web parent": false} {
		c := newCluster(t, 1, time.Hour)
		c.health(50, "target_down", "r0", "n0")
		c.events[0].Services = []string{"web"}
		c.events = append(c.events, api.Event{At: c.at(50), Kind: "profile_bestEffort", Profiles: strings.Fields(profiles)})
		if r, text := c.report(api.TrafficQuery{Since: c.start}); r.Incidents[0].NoAlternative != want {
			t.Errorf("%s: got %s\nwant no alternative: %t", profiles, text, want)
		}
	}
}

func TestIdleNodeWritesOnceAMinute(t *testing.T) {
	c, writes := newCluster(t, 1, time.Hour), 0
	for second := range 600 {
		if c.nodes[0].add(c.at(second+1), counts{}) && second > 0 { // the first record says that the node is idle
			writes++
		}
		c.nodes[0].opts.Store.Flush(t.Context())
	}
	if r, _ := c.report(api.TrafficQuery{Since: c.start, Until: c.at(600)}); writes > 10 || len(r.Notes) > 0 {
		t.Errorf("got %d writes and the notes %q, want at most 10 and none", writes, r.Notes)
	}
}

func TestDamagedRecordsAreSkipped(t *testing.T) {
	c := newCluster(t, 1, time.Hour)
	for _, total := range []string{`7`, `{"ms":-1}`, `{"ms":9,"columns":"failed","rows":" 1 2; x; 99999999999999999999999"}`, `{"columns":"failed","rows":" 1"}`} {
		c.nodes[0].opts.Store.Append(history.Traffic, c.at(1), func(bool) any { return json.RawMessage(`{"location":"r0","total":` + total + `}`) })
	}
	c.serve(0, 1, 40, 3)
	if r, text := c.report(api.TrafficQuery{Since: c.start}); r.Failures.Failed != 3 || !strings.Contains(text, "damaged") {
		t.Errorf("got %s\nwant 3 failures and a note", text)
	}
}

// noisyTraffic returns the counts of some seconds, in which each service has about 10 requests a
// second at this node. One request in 10,000 fails.
func noisyTraffic(random *rand.Rand, seconds int, services []string) (n counts) {
	about := func(rate float64) uint64 {
		return uint64(rate*float64(seconds)*(.5+random.Float64()) + random.Float64())
	}
	answers := []string{"@r0", "@r1", "@r2", "@r3", "@r4"}
	for _, name := range services {
		n.add(profileTable, name, requests, about(10))
		n.add(failureTable, name, failed, about(.001))
		for _, column := range answers {
			n.add(profileTable, name, column, about(.2))
		}
	}
	if services == nil {
		n.add(totalTable, "", requests, about(5000))
		n.add(totalTable, "", started, about(5000))
		n.add(totalTable, "", failed, about(.5))
		for _, column := range answers {
			n.add(totalTable, "", column, about(100))
		}
		for i := range 12 {
			n.add(latencyTable, "", fmt.Sprint(2<<i), about(400))
		}
	}
	return n
}

// BenchmarkThirtyDays samples every second only in the last two hours, from which it extrapolates
// how long the detailed stream lasts.
func BenchmarkThirtyDays(b *testing.B) {
	const end, recent = 30 * 86400, 7200
	c, random := newCluster(b, 5, end*time.Second), rand.New(rand.NewPCG(1, 2))
	var services []string
	for i := range 500 {
		services = append(services, fmt.Sprint("service-", i))
	}
	run := func(from, to, step, profileStep int) *history.Store {
		for second := from + step; second <= to; second += step {
			for node := range c.nodes {
				n := noisyTraffic(random, step, nil)
				if second%profileStep == 0 {
					p := noisyTraffic(random, profileStep, services)
					n[profileTable], n[failureTable] = p[profileTable], p[failureTable]
				}
				c.add(node, second, n)
			}
		}
		s := c.store("reader")
		s.Maintain(c.at(to + 3601)) // compresses all segments
		return s
	}
	run(0, end-recent, 300, 3600).Log(history.Traffic).Maintain(c.at(3 * end))
	for i, r := range c.nodes {
		r.opts.Store = c.store(fmt.Sprint("n", i))
		r.opts.Store.Maintain(c.at(end - recent))
		r.opts.Store.Start()
	}
	s := run(end-recent, end, 1, 10)
	summary := s.Log(history.TrafficSummary)
	b.ReportMetric(float64(summary.Size())/1e6, "summary-MB")
	b.ReportMetric(c.at(end).Sub(time.UnixMicro(summary.Segments(time.Time{}, time.Time{})[0].Start)).Hours()/24, "summary-days")
	b.ReportMetric(float64(s.Log(history.Traffic).Size())/1e6*86400/recent, "detailed-MB/day")
	c.health(end-1800, "target_down", "r1", "n0")
	for name, q := range map[string]api.TrafficQuery{"hour": {}, "old-day": {Since: c.at(86400), Until: c.at(2 * 86400)}, "month": {Since: c.start}} {
		began := time.Now()
		if got, err := c.reader(s).PastTraffic(b.Context(), q); err != nil || len(got.Profiles) != len(services) {
			b.Fatalf("%s: got %d profiles (error %v), want all", name, len(got.Profiles), err)
		}
		b.ReportMetric(time.Since(began).Seconds(), "s/traffic-"+name)
		began = time.Now()
		if _, err := c.reader(s).IncidentReport(b.Context(), q, "html"); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(time.Since(began).Seconds(), "s/report-"+name)
	}
}

func TestSlowStartIsNoFault(t *testing.T) {
	start := time.Now()
	event := func(second int, kind, subject, text string) api.Event {
		return api.Event{At: start.Add(time.Duration(second) * time.Second), Kind: kind, Subject: subject, Text: text}
	}
	var h drill.History
	addEvents(&h, []api.Event{
		event(0, "target_down", "killed", api.FirstHealthCheck),
		event(0, "target_down", "late", api.FirstHealthCheck),
		event(0, "target_down", "never", api.FirstHealthCheck),
		event(3, "target_up", "killed", ""),
		event(10, "target_down", "killed", ""),
		event(15, "target_up", "killed", ""),
		event(90, "target_up", "late", ""),
	}, nil)
	var got []string
	for _, f := range h.Faults {
		got = append(got, fmt.Sprint(f.Subject, " ", f.At.Since(drill.StampOf(start))))
	}
	if want := "late 0s, never 0s, killed 10s"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestRemovalEndsFaults(t *testing.T) {
	var events []api.Event
	add := func(kind, subject string, nodes ...string) {
		events = append(events, api.Event{At: time.Unix(int64(1+len(events)), 0), Kind: kind, Subject: subject, Nodes: nodes})
	}
	add("backend_outlier", "backend/canary", "a")
	add("backend_down", "backend/seen-by-one", "a")
	add("backend_down", "backend/seen-by-two", "a", "b")
	add("target_down", "target/shop/us", "a")
	add("removed_from_plan", "backend/canary")
	add("removed_from_plan", "node/a")
	add("removed_from_plan", "node/b")
	add("backend_outlier", "backend/canary", "c")
	var h drill.History
	addEvents(&h, events, nil)
	var got []drill.Stamp
	for _, f := range h.Faults {
		got = append(got, f.Ended)
	}
	if want := []drill.Stamp{5000, 6000, 7000, 0, 0}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got the ends %v, want %v", got, want)
	}
}
