//go:build linux

package disaster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// steeringRow is a fault that health checks alone do not handle. Every row also requires
// that the clients return after the repair, without failed requests.
type steeringRow struct {
	row
	refuseAfter time.Duration // see behavior
	check       func(*testing.T, *steeringTrial)
	reported    bool // the incident report must agree with the clients
}

func newRow(s setup, name string, f fault, regions ...int) row {
	return row{setup: s, name: name, fault: f, regions: regions}
}

func steeringRows() []steeringRow {
	var (
		two   = setup{name: "load-2", nodes: []int{1, 1}}
		three = setup{name: "load-3", nodes: []int{1, 1, 1}}
		// The first two regions are each other's nearest, and only the third has room for another's clients.
		limited = setup{name: "capacity-3", nodes: []int{1, 1, 1}, capacity: []int{28, 28, 120}}

		slow = degraded(func(b *behavior) { b.ServiceTime *= 20 })
	)
	everywhere := errorResponses(30)
	everywhere.causes = []string{"requests_failing"}
	return []steeringRow{
		{row: newRow(two, "errors-30", errorResponses(30), 1), check: clientsRecover, reported: true},
		{row: newRow(three, "errors-100", errorResponses(100), 0), check: clientsRecover, reported: true},
		{row: newRow(three, "hang", hangs(), 1), check: clientsRecover, reported: true},
		{row: newRow(three, "slow", slow, 2), check: losesTraffic},
		{
			row: newRow(limited, "dark-refusing", dark(), 1), refuseAfter: 250 * time.Millisecond,
			check: survivorsCope, reported: true,
		},
		{row: newRow(limited, "owner-dark-queueing", dark(), 0), check: survivorsCope, reported: true},
		{row: newRow(three, "errors-30-everywhere", everywhere, 0, 1, 2), check: nobodyMovesForLong},
		{row: newRow(three, "isolated-errors", isolatedErrors(), 1), check: attractsNobody, reported: true},
		{row: newRow(three, "failing-client", failingClient(), 1), check: nobodyMoves},
	}
}

// relayRows have no counterpart among the peers, which do not relay.
func relayRows() []steeringRow {
	three := setup{name: "load-3", nodes: []int{1, 1, 1}}
	return []steeringRow{{row: newRow(three, "errors-relay-blocked", relayBlocked(), 1), check: clientsRecover}}
}

// relayBlocked breaks an application, and drops its gateway's packets to the relay port of the
// first region. Gossip and health checks still work.
func relayBlocked() fault {
	f := errorResponses(100)
	f.inject = func(t *testing.T, c *cluster, r *region) func() {
		unblock := c.internet.Drop(t, fmt.Sprintf("iifname %s ip daddr {%s} tcp dport 7947", r.uplink, strings.Join(c.regions[0].public(), ",")))
		repair := errorResponses(100).inject(t, c, r)
		return func() {
			repair()
			unblock()
		}
	}
	return f
}

// degraded changes the behavior of an application, which still passes its health checks.
func degraded(change func(*behavior)) fault {
	return fault{causes: []string{"location_avoided", "location_returning"}, inject: func(t *testing.T, _ *cluster, r *region) func() {
		b := r.behavior
		change(&b)
		r.setBehavior(t, b)
		return func() { r.setBehavior(t, r.behavior) }
	}}
}

func hangs() fault { return degraded(func(b *behavior) { b.Hang = true }) }

func errorResponses(percent int) fault {
	return degraded(func(b *behavior) { b.ErrorPercent = percent })
}

// isolatedErrors is a partition that also breaks the application, like one that cuts off its database.
func isolatedErrors() fault {
	f := partition()
	f.inject = func(t *testing.T, c *cluster, r *region) func() {
		reconnect, repair := partition().inject(t, c, r), errorResponses(100).inject(t, c, r)
		return func() {
			repair()
			reconnect()
		}
	}
	return f
}

// attractsNobody allows for the change of owner, and for the answers that were given until then.
func attractsNobody(t *testing.T, tr *steeringTrial) {
	others := tr.during(tr.end.Sub(tr.start) - shareWindow).where(func(s sample) bool { return !nearFault(s) })
	tr.wantFailedBelow(t, 3, "of other regions' requests fail at the end", others)
}

// failingClient adds a client that sends as much as all others of its region together. Its
// requests fail in every region, and are not part of the results.
func failingClient() fault {
	return fault{inject: func(t *testing.T, c *cluster, r *region) func() {
		ctx, cancel := context.WithCancel(t.Context())
		var results recorder
		var running sync.WaitGroup
		running.Go(func() { c.runClient(ctx, r, clientsPerRegion, failingPath, time.Second/clientsPerRegion, &results) })
		return func() {
			cancel()
			running.Wait()
			if !slices.ContainsFunc(results.samples, func(s sample) bool { return s.failed() && s.servedBy == r.name }) {
				t.Error("the failing client got no error from its region's application")
			}
		}
	}}
}

// reactionTime is the time that steering has to avoid a degraded region.
const reactionTime = 20 * time.Second

func clientsRecover(t *testing.T, tr *steeringTrial) {
	tr.wantFailedBelow(t, 3, "of its clients' requests fail", tr.during(reactionTime).where(nearFault))
	if others := tr.during(0).where(func(s sample) bool { return !nearFault(s) && s.away() }); len(others) > 0 {
		t.Errorf("clients of other regions failed or moved: %s", others.describe(tr.start))
	}
}

func losesTraffic(t *testing.T, tr *steeringTrial) {
	kept := tr.during(reactionTime).where(nearFault).percent(func(s sample) bool { return s.servedBy == s.home.name })
	tr.measured(t, kept < 50, "%.1f %% of its clients' requests stay (limit 50)", kept)
	noFailures(t, effect{start: tr.start, failed: tr.during(0).where(sample.failed)})
}

func nobodyMoves(t *testing.T, tr *steeringTrial) {
	failed, moved := tr.during(0).percent(sample.failed), tr.during(0).where(hasMoved)
	tr.measured(t, failed == 0, "%.1f %% fail (limit 0)", failed)
	tr.measured(t, len(moved) == 0, "%d requests move (limit 0)", len(moved))
}

// nobodyMovesForLong is the requirement for 30 % errors in all regions.
func nobodyMovesForLong(t *testing.T, tr *steeringTrial) {
	failed := tr.during(0).percent(sample.failed)
	tr.measured(t, failed <= 32, "%.1f %% fail (limit 32)", failed)
	addsLittleLoad(t, tr)
	writesStay(t, tr)
	if moved := tr.during(0).where(func(s sample) bool { return !s.home.received(s) }); len(moved) > 0 {
		t.Errorf("clients moved to another gateway: %s", moved.describe(tr.start))
	}
	reads := tr.during(0).where(func(s sample) bool { return !s.isPost() && hasMoved(s) })
	repeated := tr.attempts - len(tr.during(0))
	if len(reads) > repeated || slices.ContainsFunc(reads, sample.failed) {
		t.Errorf("got moved GET requests, want only the successful ones of %d second attempts: %s",
			repeated, reads.describe(tr.start))
	}
}

// writesStay allows for the writes that follow a chance run of rescued requests, until the next success.
func writesStay(t *testing.T, tr *steeringTrial) {
	var peak float64
	for _, r := range tr.regions {
		writes := tr.during(0).where(func(s sample) bool { return s.isPost() && s.home == r })
		for end := tr.start.Add(shareWindow); !end.After(tr.end); end = end.Add(time.Second) {
			peak = max(peak, writes.since(end.Add(-shareWindow)).before(end).percent(hasMoved))
		}
	}
	tr.measured(t, peak <= 10, "up to %.1f %% of a region's writes move in 10 s (limit 10)", peak)
}

func addsLittleLoad(t *testing.T, tr *steeringTrial) {
	tr.measured(t, tr.extraLoad() <= 10, "backends get %.1f %% more requests (limit 10)", tr.extraLoad())
}

// hasMoved reports whether a request went to another region, whatever its result.
func hasMoved(s sample) bool {
	s.err = nil
	return s.away()
}

func survivorsCope(t *testing.T, tr *steeringTrial) {
	tr.wantFailedBelow(t, 2, "fail at survivors", tr.during(0).where(tr.reachedSurvivor))
	var swing float64
	for _, r := range tr.regions {
		swing = max(swing, tr.swing(tr.settleTime(), r.received), tr.swing(tr.settleTime(), r.served))
	}
	tr.measured(t, swing <= 10, "shares swing by %.1f points (limit 10)", swing)
}

func nearFault(s sample) bool { return s.home.affected }

// received reports whether a request was sent to a gateway of the region.
func (r *region) received(s sample) bool { return s.uses(r.public()) }

// served reports whether the region's application responded to a request.
func (r *region) served(s sample) bool { return s.servedBy == r.name }
