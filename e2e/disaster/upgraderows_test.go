//go:build linux

package disaster

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

const (
	// oldQuorumRelease is the last release in which a location's oldest node breaks a tie between its nodes.
	oldQuorumRelease = "aa206356"
	// takeoverTime is longer than a majority needs to replace a location whose application is down.
	takeoverTime = 25 * time.Second
)

// runUpgradeRows upgrades two regions with two nodes each, and a witness, while the network fails.
func runUpgradeRows(t *testing.T) {
	hosttest.Release(t, root, oldQuorumRelease) // before any times are measured
	s := setup{name: "single-active", nodes: []int{2, 2}, singleActive: true, witness: true, release: oldQuorumRelease}
	small := s
	small.nodes = []int{1, 1}
	runRows(t, []activeRow{
		{row{setup: s, name: "old-majority-first"}, func(t *testing.T, tr *activeTrial) {
			oldMajority, newMajority := tr.majorities()
			tr.upgrade(t, oldMajority, newMajority)
		}, []int{0, 1, 0}},
		{row{setup: s, name: "new-majority-first"}, func(t *testing.T, tr *activeTrial) {
			oldMajority, newMajority := tr.majorities()
			tr.upgrade(t, newMajority, oldMajority)
		}, []int{0, 1, 0}},
		{row{setup: small, name: "activation-on-new-node"}, func(t *testing.T, tr *activeTrial) {
			tr.activateWithMixedReleases(t, 1)
		}, []int{0, 1, 0, 1, 0}},
		{row{setup: small, name: "activation-on-old-node"}, func(t *testing.T, tr *activeTrial) {
			tr.activateWithMixedReleases(t, 0, 2)
		}, []int{0, 1, 0, 1, 0}},
	}, *clusters, runActiveTrial)
}

// majorities divides the nodes into a majority by the rule of oldQuorumRelease, and one by the current rule.
func (tr *activeTrial) majorities() (oldMajority, newMajority []*node) {
	us, eu, witness := tr.regions[0].nodes, tr.regions[1].nodes, tr.regions[2].nodes[0]
	return []*node{us[0], eu[0]}, []*node{us[1], eu[1], witness}
}

// upgrade upgrades the early nodes, and then the late ones while the two groups cannot reach each other.
func (tr *activeTrial) upgrade(t *testing.T, early, late []*node) {
	oldMajority, newMajority := tr.majorities()
	for _, n := range early {
		tr.restart(t, n)
	}

	t.Log("cutting off the active region, with mixed releases")
	repair := separate(t, tr.regions[0].nodes, slices.Concat(tr.regions[1].nodes, tr.regions[2].nodes))
	tr.awaitActive(t, 1, takeoverTime)
	repair()
	tr.awaitRecovery(t)
	tr.awaitActive(t, 0, failbackTime) // the document has no edition, so failback is automatic

	t.Log("separating the two majorities, with mixed releases")
	repair = separate(t, oldMajority, newMajority)
	// Both sides would choose the first region, unless one of them finds its application down.
	repairBackend := newMajority[0].machine.Drop(t, "ip saddr "+tr.regions[0].backend.Addr().String())
	tr.wantStandby(t, 1, takeoverTime)
	tr.awaitServed(t, oldMajority, time.Now())

	t.Log("upgrading the remaining nodes during the partition")
	for _, n := range late {
		tr.stopAndStart(t, n)
	}
	tr.wantStandby(t, 1, takeoverTime)
	repairBackend()
	repair()
	t.Logf("all gateways serve %s after the partition", seconds(tr.awaitServed(t, tr.gateways(), time.Now())))
	tr.awaitRecovery(t)
	start := time.Now()
	tr.wantStandby(t, 1, 10*time.Second)
	tr.wantNoFailures(t, tr.endedRequests(t, start))

	t.Log("separating the two majorities after the upgrade")
	separate(t, oldMajority, newMajority)
	tr.wantStandby(t, 1, takeoverTime)
	tr.awaitServed(t, newMajority[:2], time.Now())
}

// activateWithMixedReleases upgrades some regions, and follows the runbook for a lost majority.
// It then activates the standby again, while all nodes are in contact.
func (tr *activeTrial) activateWithMixedReleases(t *testing.T, upgraded ...int) {
	for _, region := range upgraded {
		tr.restart(t, tr.regions[region].nodes[0])
	}
	activate := func(at int, location string) {
		t.Log(tr.regions[at].nodes[0].run(t, "profile", "activate", "www", location))
	}
	standby := tr.regions[1]

	restoreActive := powerCut().inject(t, tr.cluster, tr.regions[0])
	restoreWitness := powerCut().inject(t, tr.cluster, tr.regions[2])
	tr.wantStandby(t, 1, takeoverTime)
	activate(1, standby.name)
	tr.awaitActive(t, 1, 5*time.Second)
	start := time.Now()
	restoreActive()
	restoreWitness()
	tr.awaitServed(t, tr.gateways(), time.Now())
	tr.wantStandby(t, 0, takeoverTime)
	tr.wantNoFailures(t, tr.endedRequests(t, start).through(standby.nodes...))
	activate(0, "auto")
	tr.awaitRecovery(t)
	tr.awaitActive(t, 0, failbackTime)

	start = time.Now()
	activate(0, standby.name)
	tr.awaitActive(t, 1, 5*time.Second)
	activate(1, "auto")
	tr.awaitActive(t, 0, failbackTime)
	tr.wantNoFailures(t, tr.endedRequests(t, start))
}

// awaitRecovery waits until no node reports a problem. Repeated partitions count as flapping, so it
// ends the hold-downs as status suggests.
func (tr *activeTrial) awaitRecovery(t *testing.T) {
	t.Helper()
	suggestion := regexp.MustCompile(`meridian health release (\S+)`)
	for _, n := range tr.nodes {
		admin := n.admin(t)
		hosttest.Eventually(t, startTime, "recovering at "+n.address, func() (bool, string) {
			<-time.After(time.Second)
			status, err := admin.Status(t.Context())
			for _, p := range status.Problems {
				if match := suggestion.FindStringSubmatch(p.Text); match != nil {
					admin.Release(t.Context(), match[1]) // the next poll retries
				}
			}
			return err == nil && status.OK, fmt.Sprint(err, status.Problems)
		})
	}
}

// separate drops the packets between two groups of nodes, also within a region. Clients reach both groups.
func separate(t *testing.T, left, right []*node) (repair func()) {
	var repairs []func()
	ignore := func(receivers, senders []*node) {
		var matches []string
		for _, n := range senders {
			matches = append(matches, "ip saddr "+n.address)
		}
		for _, n := range receivers {
			repairs = append(repairs, n.machine.Drop(t, matches...))
		}
	}
	ignore(left, right)
	ignore(right, left)
	return func() {
		for _, repair := range repairs {
			repair()
		}
	}
}
