package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/testing/longtest"
	"meridian/node/decide/drillrunner"
	"meridian/node/state/snapshot"
)

// inTime reports whether a drill ended on time. A busy machine may end it late, but never early.
func inTime(d api.Drill) bool {
	late := d.Ended.Sub(d.Until)
	return late > -100*time.Millisecond && late < 5*time.Second
}

// TestDrills runs drills in a cluster of three.
func TestDrills(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *regionSet)
	}{
		{"expiry", testDrillExpires},
		{"abort", testDrillAborted},
		{"signal", testDrillSignal},
		{"refusals", testDrillRefusals},
		{"restart", testDrillRestart},
		{"starter gone", testDrillStarterGone},
		{"yield", testDrillYields},
		{"schedule", testDrillSchedule},
	} {
		c.awaitNoSuspects(t)
		t.Run(test.name, func(t *testing.T) { test.run(t, c) })
	}
}

// startDrill starts a drill and returns its id.
func (r *member) startDrill(t *testing.T, location, length string) string {
	t.Helper()
	r.awaitNoSuspects(t)
	out, err := r.Node.Decide.Drills.StartDrill(t.Context(), api.DrillOrder{Location: location, For: length, Force: true}, operatorTerms())
	if err != nil {
		t.Fatalf("%s: drill of %s: %v", r.name, location, err)
	}
	return strings.TrimPrefix(out.Object, "drill/")
}

// drill returns the node's view of a drill.
func (r *member) drill(t *testing.T, id string) api.Drill {
	t.Helper()
	return must[api.Drill](t)(r.Node.Decide.Drills.Drill(t.Context(), id))
}

// drillReport returns the node's report of a drill.
func (r *member) drillReport(t *testing.T, id string) (out drill.Report) {
	t.Helper()
	if err := json.Unmarshal(must[api.DrillReport](t)(r.Node.Decide.Drills.DrillReport(t.Context(), id, "json", nil)).Body, &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// awaitDrillEnd waits until a drill has ended at a node.
func (r *member) awaitDrillEnd(t *testing.T, id string) api.Drill {
	t.Helper()
	wait(t, "the end of drill "+id+" at "+r.name, func() bool { return r.drill(t, id).State == "ended" })
	return r.drill(t, id)
}

// testDrillExpires checks that all nodes have a drill when the start request returns, end it on
// time, and can return its report.
func testDrillExpires(t *testing.T, c *regionSet) {
	answer := c.list[0].contoso(t)
	location := map[string]string{"192.0.2.10": "westus2", "192.0.2.20": "westeurope", "192.0.2.30": "japaneast"}[answer]
	id := c.list[0].startDrill(t, location, "4s")
	for _, r := range c.list {
		if d := r.drill(t, id); d.State != "running" || d.By != "alice" || d.Location != location {
			t.Errorf("%s: got %+v, want it running", r.name, d)
		}
		if got := r.contoso(t); got == answer {
			t.Errorf("%s still answers %s", r.name, got)
		}
	}
	for _, r := range c.list {
		d := r.awaitDrillEnd(t, id)
		if d.End != "expired" || d.Ended == nil || !inTime(d) {
			t.Errorf("%s: got %+v, want it ended at %v", r.name, d, d.Until)
		}
		if got := r.contoso(t); got != answer {
			t.Errorf("%s: got %s, want %s again", r.name, got, answer)
		}
		report := must[api.DrillReport](t)(r.Node.Decide.Drills.DrillReport(t.Context(), id, "markdown", nil))
		for _, node := range []string{"us-1", "eu-1", "jp-1"} {
			if !strings.Contains(string(report.Body), "| "+node+" |") {
				t.Errorf("report of %s: %s is not in it", r.name, node)
			}
		}
	}
	want := c.list[0].drillReport(t, id)
	for range 20 { // the nodes have one clock, however long a call takes
		for _, r := range c.list {
			if got := r.drillReport(t, id); got.FirstApplied != want.FirstApplied || got.LastApplied != want.LastApplied {
				t.Fatalf("report of %s: applied from %+v to %+v, want %+v to %+v", r.name, got.FirstApplied, got.LastApplied, want.FirstApplied, want.LastApplied)
			}
		}
	}
}

// testDrillAborted checks that another node can abort a drill for the whole cluster, but only once.
func testDrillAborted(t *testing.T, c *regionSet) {
	id := c.list[0].startDrill(t, "westeurope", "1h")
	if out := must[api.Change](t)(c.list[2].Node.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms())); !out.Reached || out.Object != "drill/"+id {
		t.Errorf("got %+v", out)
	}
	for _, r := range c.list {
		if d := r.drill(t, id); d.State != "ended" || d.End != "aborted" || d.AbortedBy != "alice" || d.Why != "test" {
			t.Errorf("%s: got %+v, want it aborted by alice", r.name, d)
		}
	}
	_, err := c.list[1].Node.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms())
	wantRefusal(t, "ended already", err, api.NotFound, id)
}

// testDrillSignal: a drill shows the last reading of its signal.
func testDrillSignal(t *testing.T, c *regionSet) {
	out := must[api.Change](t)(c.list[0].Decide.Drills.StartDrill(t.Context(), api.DrillOrder{
		Location: "westeurope", For: "1h", Force: true,
		Abort: []api.DrillSignal{{Name: "typo", Metric: "meridian_nothing", Op: "<", Limit: new(float64), Failures: 3}},
	}, operatorTerms()))
	id := strings.TrimPrefix(out.Object, "drill/")
	read := false // by the node that aborted it, at least
	for _, r := range c.list {
		s := r.awaitDrillEnd(t, id).Signals[0]
		read = read || !s.Good && s.At != nil && strings.Contains(s.Value, "meridian_nothing")
	}
	if !read {
		t.Errorf("got %+v, want the reading", c.list[0].drill(t, id).Signals)
	}
}

// testDrillRefusals checks that invalid drills are refused, and that a dry run starts none.
func testDrillRefusals(t *testing.T, c *regionSet) {
	start := c.list[0].Node.Decide.Drills.StartDrill
	for _, o := range []api.DrillOrder{
		{Location: "westus2", For: "soon"}, {Location: "westus2", For: "0s"}, {Location: "westus2", For: "10m", Share: "200%"}, {Location: "westus2", For: "10m", Mode: "x"},
	} {
		if _, err := start(t.Context(), o, operatorTerms()); kindOf(err) != api.Invalid {
			t.Errorf("%+v: got %v, want invalid", o, err)
		}
	}
	if _, err := start(t.Context(), api.DrillOrder{Location: "atlantis", For: "10m"}, operatorTerms()); err == nil {
		t.Error("a location that is not there: got no error")
	}
	terms := operatorTerms()
	terms.DryRun = true
	out, err := start(t.Context(), api.DrillOrder{Location: "westus2", For: "10m"}, terms)
	if err != nil || !out.DryRun || len(snapshot.Drills(c.list[0].State.Publisher.Load().Outcome)) != 0 {
		t.Errorf("dry run: got %+v, %v", out, err)
	}
}

// testDrillRestart checks that a node that restarts during a drill resumes it with the same end
// time.
func testDrillRestart(t *testing.T, c *regionSet) {
	jp := c.list[2]
	id := c.list[0].startDrill(t, "westus2", "8s")
	until := jp.drill(t, id).Until
	jp.Decide.Drills.Measure() // saves the drill
	c.down(t, jp)
	c.up(t, jp)
	if d := jp.drill(t, id); time.Now().Before(until) && (d.State != "running" || !d.Until.Equal(until)) {
		t.Errorf("after a restart: got %+v, want it running until %v", d, until)
	}
	if d := jp.awaitDrillEnd(t, id); d.End != "expired" || !inTime(d) {
		t.Errorf("got %+v, want it over by %v", d, until)
	}
	c.list[0].awaitDrillEnd(t, id)
	c.awaitReachable(t)
}

// testDrillStarterGone checks that a drill ends even if the node that started it is down, and that
// the reports name the missing node.
func testDrillStarterGone(t *testing.T, c *regionSet) {
	eu := c.list[1]
	id := eu.startDrill(t, "japaneast", "6s")
	c.down(t, eu)
	for _, r := range []*member{c.list[0], c.list[2]} {
		if d := r.awaitDrillEnd(t, id); d.End != "expired" || !inTime(d) || !slices.Equal(d.Missing, []string{"eu-1"}) {
			t.Errorf("%s: got %+v, want it expired in time, and eu-1 missing", r.name, d)
		}
		if notes := strings.Join(r.drillReport(t, id).Notes, "\n"); !strings.Contains(notes, "node eu-1 could not be read") {
			t.Errorf("%s: got the notes %q, want eu-1 missing", r.name, notes)
		}
	}
	c.up(t, eu)
	wait(t, "the node that was gone", func() bool { return eu.seq() > 0 && len(snapshot.Drills(eu.State.Publisher.Load().Outcome)) == 0 })
	c.awaitReachable(t)
}

// testDrillYields checks that a drill aborts when no other location is up.
func testDrillYields(t *testing.T, c *regionSet) {
	us := c.list[0]
	id := us.startDrill(t, "westus2", "1h")
	for target, m := range us.State.Publisher.Load().Index.Monitor {
		if m.Location != "westus2" {
			must[api.Change](t)(us.Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "target/" + string(target), Property: "verdict", Text: "down"}}, operatorTerms()))
		}
	}
	for _, r := range c.list {
		if d := r.awaitDrillEnd(t, id); d.End != "yielded" {
			t.Errorf("%s: got %+v, want that it yielded", r.name, d)
		}
	}
	for target, m := range us.State.Publisher.Load().Index.Monitor {
		if m.Location != "westus2" {
			must[api.Change](t)(us.Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "target/" + string(target), Property: "verdict", Reset: true}}, operatorTerms()))
		}
	}
}

// testDrillSchedule checks that only the primary starts a scheduled drill, once in its window.
func testDrillSchedule(t *testing.T, c *regionSet) {
	us, eu := c.list[0], c.list[1]
	now := time.Now().UTC()
	text := threePlaces + "drills: [{name: weekly, location: West Europe, for: 5m, mode: drain, window: {days: [" + now.Weekday().String() + "], start: \"" + now.Format("15:04") + "\", duration: 1h, timeZone: UTC}}]\n"
	us.files.write(t, "service.yaml", text)
	wait(t, "the plan with a schedule", func() bool { return len(us.State.Publisher.Load().Schedules()) == 1 })
	if eu.Decide.Drills.Starts(0) || eu.Decide.Drills.Starts(drillrunner.StandInAfter) || !us.Decide.Drills.Starts(0) {
		t.Errorf("got starters us %v, eu %v and %v, want us alone", us.Decide.Drills.Starts(0), eu.Decide.Drills.Starts(0), eu.Decide.Drills.Starts(drillrunner.StandInAfter))
	}
	var all api.Drills
	wait(t, "the drill of the schedule", func() bool {
		all = must[api.Drills](t)(eu.Node.Decide.Drills.Drills(t.Context(), 1))
		return all.Drills[0].Schedule == "weekly" && all.Drills[0].State == "running"
	})
	must[api.Change](t)(eu.Node.Decide.Drills.AbortDrill(t.Context(), all.Drills[0].ID, operatorTerms()))
	count := func() (n int) {
		for _, k := range kinds(us.Node) {
			if k == "drill_blocked" {
				n++
			}
		}
		return n
	}
	us.Decide.Drills.StartDue(time.Now())
	us.Decide.Drills.StartDue(time.Now())
	if got := must[api.Drills](t)(us.Node.Decide.Drills.Drills(t.Context(), 100)); len(snapshot.Drills(us.State.Publisher.Load().Outcome)) != 0 || count() > 1 {
		t.Errorf("a second start in one window: got %+v, blocked %d times", got.Drills[0], count())
	}
}
