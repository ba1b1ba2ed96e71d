//go:build linux

package disaster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// deployWarmUp is added to the two quiet times of a trial's start, for about 30 s of normal traffic.
const deployWarmUp = 30*time.Second - 2*quietTime

// deployRows are bad deploys that pass their health checks. Their checks apply only to Meridian.
func deployRows() []steeringRow {
	var (
		busy  = setup{name: "rate-20", nodes: []int{1, 1}, getPercent: 80}
		quiet = setup{name: "rate-1", nodes: []int{1, 1}, getPercent: 80, interval: clientsPerRegion * time.Second}
	)
	all := []steeringRow{
		{row: newRow(busy, "errors-100", errorResponses(100), 0), check: failsAtMost(10)},
		{row: newRow(quiet, "errors-100", errorResponses(100), 0), check: failsAtMost(4)},
		{row: newRow(busy, "hang", hangs(), 0), check: failsAtMost(30)},
		{row: newRow(quiet, "hang", hangs(), 0), check: failsAtMost(8)},
	}
	everywhere := func(name string, f fault) {
		for _, s := range []setup{busy, quiet} {
			all = append(all, steeringRow{row: newRow(s, name+"-everywhere", f, 0, 1), check: addsLittleLoad})
		}
	}
	everywhere("errors-30", errorResponses(30))
	everywhere("errors-100", errorResponses(100))
	everywhere("hang", hangs())
	return all
}

func failsAtMost(limit int) func(*testing.T, *steeringTrial) {
	return func(t *testing.T, tr *steeringTrial) {
		failed := tr.during(0).where(sample.failed)
		tr.measured(t, len(failed) <= limit, "%d fail (limit %d)", len(failed), limit)
		t.Logf("failed requests: %s", failed.describe(tr.start))
	}
}

// compareDeploys runs the deploy rows against Meridian, HAProxy and nginx.
func compareDeploys(t *testing.T) {
	hosttest.Need(t, "gdnsd", "haproxy", "nginx")
	publish(t, runRows(t, deployRows(), *clusters, func(t *testing.T, r steeringRow) *comparison {
		trials := compareRow(t, r, deployWarmUp, time.Minute, haproxyWithRetries, nginx)
		if trials != nil {
			r.check(t, trials[0])
		}
		return trials
	}), deployTable)
}

func deployTable(outcomes []outcome[comparison]) string {
	var text strings.Builder
	text.WriteString("| setup | fault | Meridian | HAProxy | nginx | requirement |\n|---|---|--:|--:|--:|---|\n")
	for _, o := range outcomes {
		first := o.result[0]
		fmt.Fprintf(&text, "| %s | %s |", first.name, o.label(first.row.name))
		for _, tr := range o.result {
			fmt.Fprintf(&text, " %d (%+.0f %%) |", len(tr.during(0).where(sample.failed)), tr.extraLoad())
		}
		fmt.Fprintf(&text, " %s |\n", strings.Join(first.measurements, ", "))
	}
	return text.String()
}
