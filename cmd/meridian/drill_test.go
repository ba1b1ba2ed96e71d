package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"meridian/admin/api"
)

// TestWriteDrill checks that only measurements taken since the start of the drill are
// shown.
func TestWriteDrill(t *testing.T) {
	before := api.DrillPoint{Second: 0, Answers: 1, Arrivals: 1, Errors: 7}
	for want, curve := range map[string][]api.DrillPoint{
		"no measurements yet": {before},
		"after 2 s: 0.0 % of answers, 25.0 % of arrivals, 3 errors since the start": {before, {Second: 1, Errors: 2}, {Second: 2, Arrivals: .25, Errors: 1}},
	} {
		var b strings.Builder
		writeDrill(&b, &api.Drill{ID: "d1", State: "running", Curve: curve, FailedRequests: new(uint64(3))})
		if got := b.String(); !strings.HasSuffix(got, "\n"+want+"\n") {
			t.Errorf("got\n%swant %q last", got, want)
		}
	}
}

// TestWriteDrillMissing checks that a result is shown together with the nodes whose
// measurements it omits.
func TestWriteDrillMissing(t *testing.T) {
	var b strings.Builder
	writeDrill(&b, &api.Drill{ID: "d1", State: "ended", Verdict: "met", Missing: []string{"eu-1", "jp-1"}})
	if got, want := b.String(), "limits: met\nwarning: the measurements of eu-1, jp-1 could not be read"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q", got, want)
	}
}

// TestWriteDrillIncomplete checks that an error count is not shown as exact if requests
// were not counted.
func TestWriteDrillIncomplete(t *testing.T) {
	for failed, want := range []string{"number of errors unknown", "at least 1 error"} {
		var b strings.Builder
		writeDrill(&b, &api.Drill{
			Curve: []api.DrillPoint{{Second: 1}}, FailedRequests: new(uint64(failed)),
			Incomplete: []string{"the log of gateway us-1 is unavailable"},
		})
		if got := b.String(); !strings.Contains(got, want) || !strings.Contains(got, "us-1") {
			t.Errorf("got\n%swant %q and the reason", got, want)
		}
	}
}

// TestDrillResultAndCheck checks the column of drill list and the exit code of drill
// report --check.
func TestDrillResultAndCheck(t *testing.T) {
	for _, c := range []struct {
		state, verdict, listed string
		code                   int
	}{
		{"ended", "met", "  met", exitOK},
		{"ended", "not_met", " not met", exitRefused},
		{"ended", "not_measurable", " not measurable", exitRefused},
		{"ended", "", " pending", exitRefused},
		{"running", "", " pending", exitRefused},
	} {
		d := api.Drill{ID: "d1", State: c.state, Verdict: c.verdict, Hypothesis: &api.DrillHypothesis{}}
		var list strings.Builder
		if writeDrills(&list, &api.Drills{Drills: []api.Drill{d}}); !strings.Contains(list.String(), c.listed) {
			t.Errorf("got\n%swant %q", &list, c.listed)
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/report") {
				fmt.Fprint(w, "# Drill d1")
				return
			}
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(d)
		}))
		var stdout, stderr strings.Builder
		code := run([]string{"--server", server.URL, "drill", "report", "d1", "--check"}, strings.NewReader(""), &stdout, &stderr)
		server.Close()
		if code != c.code || stdout.String() != "# Drill d1" || (stderr.Len() == 0) != (code == exitOK) {
			t.Errorf("%s, %q: got exit code %d, output %q and %q, want %d and the report", c.state, c.verdict, code, &stdout, &stderr, c.code)
		}
	}
}

// TestWriteDrillArrivals checks that the current counts of the gateways, which are zero
// while they are down, are not shown as a result of an ended drill.
func TestWriteDrillArrivals(t *testing.T) {
	for state, want := range map[string]bool{"running": true, "ended": false} {
		var b strings.Builder
		writeDrill(&b, &api.Drill{ID: "d1", State: state, Arrivals: &api.Arrivals{Text: "0 requests served"}})
		if strings.Contains(b.String(), "0 requests served") != want {
			t.Errorf("%s: got\n%swant the counts: %t", state, &b, want)
		}
	}
}
