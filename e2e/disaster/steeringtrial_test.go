//go:build linux

package disaster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// serviceTime is the time that a healthy application takes for a request. One with a
	// capacity takes limitedServiceTime, so that it has a useful number of workers.
	serviceTime        = 50 * time.Millisecond
	limitedServiceTime = 500 * time.Millisecond
	// shareWindow is the period over which a region's share of the requests is measured.
	shareWindow = 10 * time.Second
)

// steeringTrial is a steeringRow that is running, and then its result.
type steeringTrial struct {
	trial
	start, end   time.Time // of the fault
	attempts     int       // requests of that period that the applications received
	measurements []string
	back         time.Duration
}

// workers returns the number of requests that a region's application handles at a time, or 0 if it has no limit.
func (s setup) workers(region int) int {
	if s.capacity == nil {
		return 0
	}
	return int(float64(s.capacity[region]) * limitedServiceTime.Seconds())
}

// newSteeringTrial starts the clients and configures the applications.
func newSteeringTrial(t *testing.T, c *cluster, r steeringRow) *steeringTrial {
	c.startLoad(t)
	for i, region := range c.regions {
		region.behavior = behavior{ServiceTime: serviceTime}
		if c.capacity != nil {
			region.behavior = behavior{ServiceTime: limitedServiceTime, Workers: c.workers(i), RefuseAfter: r.refuseAfter}
		}
		region.setBehavior(t, region.behavior)
	}
	<-time.After(quietTime) // the service time becomes the normal latency
	return &steeringTrial{cluster: c, row: r.row}
}

func runSteeringTrial(t *testing.T, r steeringRow) *steeringTrial {
	tr := newSteeringTrial(t, startCluster(t, r.setup), r)
	tr.awaitHealthy(t)
	period := tr.settleTime() + 3*shareWindow
	if !testing.Short() {
		period = max(period, comparisonTime)
	}
	tr.runFault(t, period)
	tr.checkStatus(t)
	r.check(t, tr)
	tr.awaitReturn(t)
	tr.awaitHealthy(t)
	if r.reported {
		tr.checkIncidentReport(t)
	}
	tr.logTimeline(t)
	return tr
}

// runFault injects the fault, and returns when the requests of the period have ended.
func (tr *steeringTrial) runFault(t *testing.T, period time.Duration) {
	tr.start = tr.inject(t, tr.row.regions)
	tr.end = tr.start.Add(period)
	<-time.After(time.Until(tr.end) + quietTime)
	tr.attempts = 0
	for _, r := range tr.regions {
		tr.attempts += r.countReceived(t, tr.start, tr.end)
	}
}

// extraLoad returns by how many percent the applications received more requests than the clients sent.
func (tr *steeringTrial) extraLoad() float64 {
	sent := len(tr.during(0))
	return 100 * float64(tr.attempts-sent) / float64(sent)
}

// awaitReturn repairs the fault, and waits until every client is served by its own region.
func (tr *steeringTrial) awaitReturn(t *testing.T) {
	tr.endFault()
	repaired := time.Now()
	t.Logf("repair after %s", seconds(repaired.Sub(tr.start)))
	limit := returnLimit + 6*tr.ttl // steering returns clients in steps
	for time.Since(repaired) < min(tr.back, limit)+quietTime {
		<-time.After(time.Second)
		tr.back = max(tr.back, tr.notReturned().last(repaired))
	}
	if tr.back > limit {
		t.Errorf("clients were not back %v after the repair", limit)
		tr.back = never
	}
	if failed := tr.requests.since(repaired).where(sample.failed); len(failed) > 0 {
		tr.measured(t, false, "%d fail after the repair (limit 0)", len(failed))
		t.Logf("failed requests: %s", failed.describe(repaired))
	}
}

// notReturned returns the recent requests that were not served by their own region.
func (tr *steeringTrial) notReturned() samples {
	recent := tr.requests.since(time.Now().Add(-quietTime))
	if tr.capacity != nil && recent.percent(sample.away) < 3 {
		// A gateway with a capacity relays short bursts even in normal operation.
		return recent.where(func(s sample) bool { return !s.home.received(s) })
	}
	return recent.where(sample.away)
}

// settleTime is the time after a fault from which DNS must be stable.
func (tr *steeringTrial) settleTime() time.Duration {
	// A short TTL does not speed up health checks, the change of owner or the estimate of demand.
	return 3*tr.ttl + 10*time.Second
}

// during returns the requests that were sent during the fault, from an offset on.
func (tr *steeringTrial) during(offset time.Duration) samples {
	return tr.requests.since(tr.start.Add(offset)).before(tr.end)
}

// reachedSurvivor reports whether a request was sent to a gateway that is reachable.
func (tr *steeringTrial) reachedSurvivor(s sample) bool {
	return !tr.row.fault.silent || !s.uses(tr.broken)
}

// measured adds a figure to the table, and fails the row unless it is within its limit.
func (tr *steeringTrial) measured(t *testing.T, ok bool, format string, args ...any) {
	t.Helper()
	tr.measurements = append(tr.measurements, fmt.Sprintf(format, args...))
	if !ok {
		t.Errorf(format, args...)
	}
}

func (tr *steeringTrial) wantFailedBelow(t *testing.T, limit float64, what string, requests samples) {
	t.Helper()
	got := requests.percent(sample.failed)
	tr.measured(t, got < limit, "%.1f %% %s (limit %v)", got, what, limit)
	if got >= limit {
		t.Logf("failed requests: %s", requests.where(sample.failed).describe(tr.start))
	}
}

// swing returns the difference between the highest and the lowest share of matching requests.
func (tr *steeringTrial) swing(offset time.Duration, match func(sample) bool) float64 {
	var shares []float64
	for ; offset+shareWindow <= tr.end.Sub(tr.start); offset += shareWindow {
		shares = append(shares, tr.during(offset).before(tr.start.Add(offset+shareWindow)).percent(match))
	}
	return slices.Max(shares) - slices.Min(shares)
}

// logTimeline logs where the requests went, if the row has failed or -timeline is set.
func (tr *steeringTrial) logTimeline(t *testing.T) {
	if !t.Failed() && !*timeline {
		return
	}
	const step = 5 * time.Second
	var text strings.Builder
	for at := tr.start; time.Since(at) > step; at = at.Add(step) {
		requests := tr.requests.since(at).before(at.Add(step))
		fmt.Fprintf(&text, "\n%8s", seconds(at.Sub(tr.start)))
		for _, r := range tr.regions {
			received := requests.where(r.received)
			fmt.Fprintf(&text, "  %s %3d/%3d/%3d", r.name, len(received), len(received.where(sample.failed)), len(requests.where(r.served)))
		}
	}
	t.Logf("requests sent to the gateway/failed there/answered by the application:%s", &text)
}

func steeringTable(outcomes []outcome[steeringTrial]) string {
	var text strings.Builder
	text.WriteString("| setup | fault | failed requests | requirement | clients back |\n|---|---|--:|---|--:|\n")
	for _, o := range outcomes {
		tr := o.result
		fmt.Fprintf(&text, "| %s | %s | %d of %d | %s | %s |\n", tr.name, o.label(tr.row.name), len(tr.during(0).where(sample.failed)),
			len(tr.during(0)), strings.Join(tr.measurements, ", "), cellIf(tr.back > 0, seconds(tr.back)))
	}
	return text.String()
}
