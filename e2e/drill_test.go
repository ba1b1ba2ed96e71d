//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// settleTime is slightly longer than the period that a drill still measures after its end.
const settleTime = 6500 * time.Millisecond

// timestamp is a time in a drill report.
type timestamp struct {
	Known bool
	At    int64 // ms since 1970
	After time.Duration
	Node  string
}

func (m timestamp) time() time.Time { return time.UnixMilli(m.At) }

// fraction is a count N out of a total Of.
type fraction struct{ N, Of uint64 }

// quantile is a quantile estimated from histogram buckets.
type quantile struct {
	N         uint64
	Low, High float64
	Open      bool
}

// fetchDrillReport holds the fields of a report that the tests read.
type drillReport struct {
	Outcome struct{ State, Cause, By, Text string }

	Decided, FirstApplied, LastApplied, FirstChanged, LastOld, FirstRestored, LastRestored timestamp

	Nodes []struct {
		Node, Location  string
		Applied, Lifted timestamp
	}
	Shares []struct {
		Location          string
		Answers, Arrivals [3]fraction
	}
	Late struct {
		N, Relayed, Refused uint64
		T50, T95            quantile
		Networks, Cut       int
	}
	Failures struct{ Requests, Errors, Refused uint64 }
	Verdict  string
}

// drillEnds waits until a region says that a drill has ended, and returns it.
func drillEnds(t *testing.T, r *harness.Region, within time.Duration, id string) (d api.Drill) {
	t.Helper()
	hosttest.Eventually(t, within, fmt.Sprintf("drill %s having ended at %s", id, r.Name), func() (bool, string) {
		var err error
		d, err = r.API.Drill(t.Context(), id)
		return err == nil && d.State == "ended", fmt.Sprintf("%v %+v", err, d)
	})
	return d
}

func fetchDrillReport(t *testing.T, r *harness.Region, id string) (out drillReport) {
	t.Helper()
	got, err := r.API.DrillReport(t.Context(), id, "json")
	if err == nil {
		err = json.Unmarshal(got.Body, &out)
	}
	if err != nil {
		t.Fatalf("report of drill %s at %s: %v", id, r.Name, err)
	}
	return out
}

// drillCluster is a cluster of three regions with clients that record their results.
type drillCluster struct {
	*harness.Cluster
	drillClients *drillClients
}

// TestDrill runs a drill in each mode under load from clients that never look a
// name up again, and compares its report with what the clients saw.
func TestDrill(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{TTL: 1})
	t.Run("drain", func(t *testing.T) {
		w := drillCluster{c, startDrillClients(c.Regions)}
		id, got := w.conduct(t, "drain", c.Regions[1], c.Regions[0])
		if n := got.Failures.Errors + got.Failures.Refused; n > 0 || got.Verdict != "met" {
			t.Errorf("%d failures, hypothesis %q, want none and met", n, got.Verdict)
		}
		if n := w.refused(); n > 0 {
			t.Errorf("%d requests refused, want none", n)
		}
		w.checkLate(t, c.Regions[1], got)
		w.documents(t, id, got)
	})
	t.Run("loss", func(t *testing.T) {
		w := drillCluster{c, startDrillClients(c.Regions)}
		id, got := w.conduct(t, "loss", c.Regions[2], c.Regions[1])
		refused := w.refused()
		if n := got.Failures.Errors + got.Failures.Refused; n != refused || refused == 0 {
			t.Errorf("the report has %d failures, the clients %d: want the same, and some", n, refused)
		}
		if got.Late.Refused != refused || got.Late.Relayed != 0 || got.Late.Cut != len(sources()) {
			t.Errorf("got %+v, want %d refused from %d networks, none relayed", got.Late, refused, len(sources()))
		}
		if got.Verdict != "not met" {
			t.Errorf("hypothesis of no failures: got %q, want not met", got.Verdict)
		}
		hosttest.Eventually(t, harness.StartTime, fmt.Sprintf("%d errors in the curve", refused), func() (bool, string) {
			d, err := c.Regions[0].API.Drill(t.Context(), id)
			var sum uint64
			for _, p := range d.Curve {
				if p.Second > 0 {
					sum += p.Errors
				}
			}
			return sum == refused && d.FailedRequests != nil && *d.FailedRequests == refused, fmt.Sprint(sum, err)
		})
	})
}

// conduct runs a drill of 6 s from beginning to end, stops the load and returns
// the report, compared with what the clients saw.
func (w drillCluster) conduct(t *testing.T, mode string, of, at *harness.Region) (string, drillReport) {
	t.Helper()
	harness.Pause(t, 2*time.Second)
	none := int64(0)
	id := at.StartDrill(t, api.DrillOrder{Location: of.ID, Mode: mode, For: "6s", Hypothesis: &api.DrillHypothesis{MaxErrors: &none}})
	for _, r := range w.Regions {
		drillEnds(t, r, 30*time.Second, id)
	}
	harness.Pause(t, 3*time.Second) // collects answers after the drill
	w.drillClients.Stop()
	harness.Pause(t, settleTime)
	if n, examples := w.drillClients.Failed(); n > 0 {
		t.Errorf("%d requests failed:\n%s", n, examples)
	}
	got := fetchDrillReport(t, w.Regions[0], id)
	t.Logf("%s: %+v", mode, got)
	if got.Outcome.State != "ended" || got.Outcome.Cause != "expired" {
		t.Errorf("got %+v, want a drill that expired", got.Outcome)
	}
	w.checkTimeline(t, of, at, got)
	w.checkShares(t, of, got)
	return id, got
}

// refused is how many requests the clients saw refused.
func (w drillCluster) refused() (n uint64) {
	for _, list := range w.drillClients.requests {
		for _, s := range list {
			if refused(s) {
				n++
			}
		}
	}
	return n
}

// checkTimeline compares a report's timestamps with the observed DNS answers.
func (w drillCluster) checkTimeline(t *testing.T, of, at *harness.Region, got drillReport) {
	t.Helper()
	in := span{got.LastApplied.time(), got.FirstRestored.time()}
	for _, r := range w.Regions {
		if n := countObservations(w.drillClients.answers[r], in, leads(of)); n.least > 0 {
			t.Errorf("%s answered the location %v times while every node had the drill", r.Name, n)
		}
		if n := countObservations(w.drillClients.answers[r], span{got.LastRestored.time(), got.LastRestored.time().Add(time.Hour)}, leads(of)); n.least == 0 {
			t.Errorf("%s never answered the location after it was restored", r.Name)
		}
	}
	ordered := []timestamp{got.Decided, got.FirstApplied, got.LastApplied, got.FirstRestored, got.LastRestored}
	order := func(a, b timestamp) int {
		if a.At < b.At-(20*time.Millisecond).Milliseconds() {
			return -1
		}
		return 0
	}
	if !slices.IsSortedFunc(ordered, order) || slices.ContainsFunc(ordered, func(m timestamp) bool { return !m.Known }) {
		t.Errorf("moments %+v, want all known and in this order", ordered)
	}
	if got.Decided.Node != at.Name || got.LastApplied.After > harness.ConvergeTime {
		t.Errorf("decided %+v, last applied %+v: want %s and %v at most", got.Decided, got.LastApplied, at.Name,
			harness.ConvergeTime)
	}
	for _, m := range ordered[3:] {
		if off := m.After - 6*time.Second; off < -2*time.Second || off > 2*time.Second {
			t.Errorf("restored %v after the decision, want 6 s ± 2 s", m.After)
		}
	}
}

// checkShares compares what the report counted during the drill with what the
// clients saw.
func (w drillCluster) checkShares(t *testing.T, of *harness.Region, got drillReport) {
	t.Helper()
	var answers, arrivals countRange
	during := w.spans(got)
	for _, r := range w.Regions {
		answers = answers.plus(countObservations(w.drillClients.answers[r], during[r.Name], anything))
		arrivals = arrivals.plus(countObservations(w.drillClients.requests[r], during[r.Name], anything))
	}
	for _, s := range got.Shares {
		i := slices.IndexFunc(w.Regions, func(r *harness.Region) bool { return r.ID == s.Location })
		to := w.Regions[i]
		arrived := countObservations(w.drillClients.requests[to], during[to.Name], anything)
		var led countRange
		for _, r := range w.Regions {
			led = led.plus(countObservations(w.drillClients.answers[r], during[r.Name], leads(to)))
		}
		if !led.holds(s.Answers[1].N) || !answers.holds(s.Answers[1].Of) {
			t.Errorf("%s: got %+v answers, want %v of %v", s.Location, s.Answers[1], led, answers)
		}
		if !arrived.holds(s.Arrivals[1].N) || !arrivals.holds(s.Arrivals[1].Of) {
			t.Errorf("%s: got %+v arrivals, want %v of %v", s.Location, s.Arrivals[1], arrived, arrivals)
		}
	}
	if len(got.Shares) != len(w.Regions) || answers.least == 0 || arrivals.least == 0 {
		t.Errorf("%d locations, %v answers, %v arrivals, want 3 and some", len(got.Shares), answers, arrivals)
	}
}

// spans returns the period in which each node applied the drill.
func (w drillCluster) spans(got drillReport) map[string]span {
	out := map[string]span{}
	for _, n := range got.Nodes {
		out[n.Node] = span{n.Applied.time(), n.Lifted.time()}
	}
	return out
}

// checkLate compares the reported late requests with those that clients sent to the disabled
// location.
func (w drillCluster) checkLate(t *testing.T, of *harness.Region, got drillReport) {
	t.Helper()
	list := w.drillClients.requests[of]
	in := w.spans(got)[of.Name]
	late := countObservations(list, in, anything)
	if !late.holds(got.Late.N) || !late.holds(got.Late.Relayed) || got.Late.Refused != 0 || got.Late.Networks != len(sources()) {
		t.Errorf("got %+v, want %v relayed from %d networks", got.Late, late, len(sources()))
	}
	var ages []float64
	for _, s := range list {
		if s.from.After(in.from) && s.from.Before(in.to) {
			ages = append(ages, s.from.Sub(got.Decided.time()).Seconds())
		}
	}
	slices.Sort(ages)
	for q, said := range map[float64]quantile{.5: got.Late.T50, .95: got.Late.T95} {
		was := ages[int(math.Ceil(q*float64(len(ages))))-1]
		if said.Open || was < said.Low-.5 || was > said.High+.5 {
			t.Errorf("late requests, quantile %v: got %+v, want %.2f s ± 0.5 s", q, said, was)
		}
	}
}

// documents checks the human-readable forms of the report.
func (w drillCluster) documents(t *testing.T, id string, got drillReport) {
	t.Helper()
	want := []string{
		fmt.Sprintf("Relayed %d requests from %d networks, which would have failed in a real loss of the location.", got.Late.Relayed, got.Late.Networks),
		"Result: met",
	}
	for _, r := range w.Regions {
		out := hosttest.Run(t, "meridian", "--server", r.Server(), "drill", "report", id)
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("report at %s: no %q in\n%s", r.Name, text, out)
			}
		}
	}
	page, err := w.Regions[2].API.DrillReport(t.Context(), id, "html")
	if err != nil {
		t.Fatal(err)
	}
	if mime := http.DetectContentType(page.Body); !strings.HasPrefix(mime, "text/html") || !strings.Contains(string(page.Body), "<svg") {
		t.Errorf("got %s without plots, want HTML with plots: %.200s", mime, page.Body)
	}
}
