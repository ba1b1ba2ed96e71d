//go:build linux

package disaster

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// comparisonTime is the period from the start of a fault in which requests are counted.
const comparisonTime = 2 * time.Minute

// contender is a system that the comparison runs.
type contender string

const (
	meridianNodes      contender = "meridian"
	haproxy            contender = "haproxy"
	haproxyWithRetries contender = "haproxy-retry"
	nginx              contender = "nginx"
)

func (c contender) title() string { return string(c) }

func (c contender) start(t *testing.T, s setup) *cluster {
	if c == meridianNodes {
		return startCluster(t, s)
	}
	return startPeers(t, s, c)
}

// comparison holds the trials of one row, in the order of the table's columns.
type comparison [3]*steeringTrial

// compareFaults runs the faults of the steering rows, and the loss of a region with enough
// room next to it, against Meridian and against gdnsd with HAProxy.
func compareFaults(t *testing.T) {
	hosttest.Need(t, "gdnsd", "haproxy")
	loss := row{setup: setup{name: "load-3", nodes: []int{1, 1, 1}}, name: "dark", fault: dark(), regions: []int{1}}
	// A row runs three clusters, but those of the peers cost little.
	all := append(steeringRows(), steeringRow{row: loss})
	publish(t, runRows(t, all, *clusters, func(t *testing.T, r steeringRow) *comparison {
		return compareRow(t, r, 10*time.Second, comparisonTime, haproxy, haproxyWithRetries)
	}), comparisonTable)
}

// compareRow runs a row's fault against Meridian and two other contenders at the same time.
func compareRow(t *testing.T, r steeringRow, warmUp, period time.Duration, second, third contender) *comparison {
	contenders := []contender{meridianNodes, second, third}
	// The fault begins at a random point of the probe interval.
	warmUp += rand.N(10*time.Second) - 5*time.Second
	var trials comparison
	for i, o := range runRows(t, contenders, len(contenders), func(t *testing.T, c contender) *steeringTrial {
		tr := newSteeringTrial(t, c.start(t, r.setup), r)
		<-time.After(warmUp)
		tr.runFault(t, period)
		tr.endFault()
		tr.logTimeline(t)
		return tr
	}) {
		if trials[i] = o.result; o.result == nil {
			return nil
		}
	}
	return &trials
}

func comparisonTable(outcomes []outcome[comparison]) string {
	var text strings.Builder
	text.WriteString("| fault | requests | Meridian | gdnsd and HAProxy | with `retry-on` |\n|---|--:|--:|--:|--:|\n")
	var totals [len(comparison{})]int
	for _, o := range outcomes {
		first := o.result[0]
		fmt.Fprintf(&text, "| %s | %d |", o.label(first.row.name), len(first.regions)*clientsPerRegion*int(comparisonTime.Seconds()))
		for i, tr := range o.result {
			fmt.Fprintf(&text, " %s |", tr.comparisonCell())
			if cleanLoss := tr.row.fault.silent && tr.capacity == nil; len(tr.row.regions) == 1 && !cleanLoss && !tr.row.fault.mutual {
				totals[i] += len(tr.during(0).where(sample.failed))
			}
		}
		text.WriteString("\n")
	}
	fmt.Fprintf(&text, "| total without errors-30-everywhere, isolated-errors and dark | | %d | %d | %d |\n", totals[0], totals[1], totals[2])
	fmt.Fprintf(&text, "| Meridian's total as a share of theirs | | | %.0f %% | %.0f %% |\n",
		100*float64(totals[0])/float64(totals[1]), 100*float64(totals[0])/float64(totals[2]))
	return text.String()
}

// comparisonCell returns the number of failed requests, with the details that apply to the row.
func (tr *steeringTrial) comparisonCell() string {
	failed := tr.during(0).where(sample.failed)
	if tr.row.fault.silent {
		return fmt.Sprintf("%d (%d at survivors)", len(failed), len(failed.where(tr.reachedSurvivor)))
	}
	if slow := tr.during(0).where(func(s sample) bool { return !s.failed() && s.took >= time.Second }); len(slow) > 0 {
		return fmt.Sprintf("%d (and %d slow)", len(failed), len(slow))
	}
	return fmt.Sprint(len(failed))
}
