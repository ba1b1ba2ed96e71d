//go:build linux

package disaster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/hosttest"
)

const (
	// movedLimit is the number of requests that may fail when a route moves without warning. That is
	// two for each client.
	movedLimit = 2 * clientsPerRegion
	// rerouteLimit is the time after which no request may fail, and the longest silence of the anycast name server.
	rerouteLimit = 5 * time.Second
)

// bgpRow is a sequence of faults in the first region, whose backup is the second.
type bgpRow struct {
	setup setup
	name  string
	real  bool // the real clients run too
	steps []func(*bgpTrial, *testing.T)
}

func (r bgpRow) title() string { return r.setup.name + "/" + r.name }

// bgpRows returns the rows with BGP. With -short, there is only one, which ends before the repair.
func bgpRows() []bgpRow {
	type steps = []func(*bgpTrial, *testing.T)
	two := setup{name: "bgp-2", nodes: []int{1, 1}, bgp: true}
	three := setup{name: "bgp-3", nodes: []int{1, 1, 1}, bgp: true}
	if testing.Short() {
		return []bgpRow{{two, "dark", false, steps{(*bgpTrial).goDark}}}
	}
	return []bgpRow{
		{three, "dark", true, steps{(*bgpTrial).checkZone, (*bgpTrial).goDark, (*bgpTrial).failBack}},
		{two, "dark", false, steps{(*bgpTrial).goDark, (*bgpTrial).failBack}},
		{three, "planned", true, steps{(*bgpTrial).restart, (*bgpTrial).disable}},
		{two, "node-fails", false, steps{(*bgpTrial).pause, (*bgpTrial).freeze, (*bgpTrial).crash}},
		{three, "bird-fails", false, steps{(*bgpTrial).loseSession, (*bgpTrial).restartSpeaker}},
	}
}

func runBGPRows(t *testing.T) {
	light := slices.DeleteFunc(bgpRows(), func(r bgpRow) bool { return r.real })
	runRows(t, light, *clusters, runBGPTrial)
	heavy := slices.DeleteFunc(bgpRows(), func(r bgpRow) bool { return !r.real })
	runRows(t, heavy, 1, runBGPTrial) // browsers need too much CPU to run beside other rows
}

type bgpTrial struct {
	trial
	home, backup *region
	node         *node // of home
	clients      []*runningClient
}

func runBGPTrial(t *testing.T, r bgpRow) *bgpTrial {
	c := startCluster(t, r.setup)
	tr := &bgpTrial{cluster: c, home: c.regions[0], backup: c.regions[1], node: c.nodes[0]}
	for _, region := range c.regions {
		c.awaitRoute(t, region, region)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	t.Cleanup(func() { cancel(); watchers.Wait() })
	for _, n := range append(slices.Clone(c.nodes), &node{address: anycastAddress}) {
		watchers.Go(func() { c.watch(ctx, tr.home, n) })
	}
	c.startLoad(t)
	c.awaitHealthy(t)
	if r.real {
		tr.clients = c.startRealClients(t, tr.home, realClients())
		c.settle(t)
	}
	for _, step := range r.steps {
		step(tr, t)
	}
	return tr
}

// wantFailed checks the requests that have failed since start, including those that were under way.
// It returns the time after which all clients were served again.
func (tr *bgpTrial) wantFailed(t *testing.T, event string, start time.Time, limit int) (servedAgain time.Duration) {
	t.Helper()
	failed := tr.requests.since(start.Add(-time.Second)).where(sample.failed)
	var silence time.Duration
	last := start
	for _, a := range tr.answers.since(start).where(func(a sample) bool { return a.source == anycastAddress }) {
		silence, last = max(silence, a.sent.Sub(last)), a.sent
	}
	silence = max(silence, time.Since(last))
	t.Logf("%s: %d requests failed, the last after %s; anycast answers were at most %s apart",
		event, len(failed), seconds(failed.last(start)), seconds(silence))
	if len(failed) > limit {
		t.Errorf("%s: got failed requests, want at most %d: %s", event, limit, failed.describe(start))
	}
	// A query that is lost takes a second to time out.
	if silence > rerouteLimit+2*time.Second {
		t.Errorf("%s: the anycast name server was silent for %s", event, seconds(silence))
	}
	end, servedAgain := time.Now(), failed.last(start)
	for _, client := range tr.clients {
		e := client.effectBetween(t, start, end)
		t.Logf("%s: %s: %d of %d failed, served again after %s",
			event, client.name, len(e.failed), e.sent, seconds(e.servedAgain))
		if servedAgain = max(servedAgain, e.servedAgain); len(e.failed) > limit {
			t.Errorf("%s: %s: got failed requests: %s", event, client.name, e.failed.describe(start))
		}
	}
	return servedAgain
}

// awaitProblem waits until a node reports a problem.
func (tr *bgpTrial) awaitProblem(t *testing.T, n *node, code, text string) {
	t.Helper()
	hosttest.Eventually(t, startTime, "reporting "+code, func() (bool, string) {
		status, err := n.admin(t).Status(t.Context())
		return slices.ContainsFunc(status.Problems, func(p api.Problem) bool {
			return p.Code == code && strings.Contains(p.Subject+p.Text, text)
		}), fmt.Sprintf("%v %+v", err, status.Problems)
	})
}

// recover waits until everything is back to normal.
func (tr *bgpTrial) recover(t *testing.T) {
	tr.awaitRoute(t, tr.home, tr.home)
	tr.settle(t)
	tr.awaitHealthy(t)
}

func (tr *bgpTrial) checkZone(t *testing.T) { tr.nodes[1].run(t, "zone", "check") }

func (tr *bgpTrial) goDark(t *testing.T) {
	const outOfDNSLimit = 10 * time.Second // as without BGP
	tr.row.fault = dark()
	start := tr.inject(t, []int{0})
	<-time.After(outOfDNSLimit + 3*time.Second)
	out := tr.outOfDNS(stage{start, time.Now(), tr.broken})
	if t.Logf("out of DNS after %s", seconds(out)); out > outOfDNSLimit {
		t.Errorf("the region left DNS after %s, want at most %v", seconds(out), outOfDNSLimit)
	}
	for _, n := range tr.nodes[1:] {
		tr.awaitProblem(t, n, "location_lost", "useast1")
		tr.awaitProblem(t, n, "bgp_backup_in_use", "of node useast1-1 is served by its backup euwest1-1")
	}
	if !testing.Short() {
		<-time.After(time.Until(start.Add(faultTime + 2*tr.ttl)))
	}
	if took := tr.wantFailed(t, "dark", start, movedLimit); took > rerouteLimit {
		t.Errorf("all clients were served again after %s, want at most %v", seconds(took), rerouteLimit)
	}
}

func (tr *bgpTrial) failBack(t *testing.T) {
	start := time.Now()
	tr.endFault()
	tr.recover(t)
	tr.wantFailed(t, "failback", start, clientsPerRegion/4) // DNS can return a moment before the route does
}

func (tr *bgpTrial) restart(t *testing.T) {
	start := time.Now()
	tr.node.Signal(t, syscall.SIGTERM)
	hosttest.Eventually(t, startTime, "withdrawing all but the gateway's own route", func() (bool, string) {
		routes := tr.node.birdc(t, "show", "route")
		return strings.Count(routes, "[meridian_") == 1 && strings.Contains(routes, "[meridian_gateway"), routes
	})
	tr.awaitRoute(t, tr.home, tr.backup)
	if !tr.node.Alive() {
		t.Error("the node has exited before its address has moved")
	}
	<-tr.node.Ended
	tr.startNode(t, tr.node)
	tr.recover(t)
	tr.wantFailed(t, "restart", start, 0)
}

func (tr *bgpTrial) disable(t *testing.T) {
	start := time.Now()
	enable := disabled().inject(t, tr.cluster, tr.home)
	<-time.After(faultTime + tr.ttl)
	routes := tr.node.birdc(t, "show", "route")
	if strings.Contains(routes, "[meridian_backup") || strings.Count(routes, "[meridian_") != 2 {
		t.Errorf("got these routes in a disabled location, want all but the backup:\n%s", routes)
	}
	enable()
	tr.recover(t)
	tr.wantFailed(t, "disable", start, 0)
}

func (tr *bgpTrial) pause(t *testing.T) {
	start, resume := time.Now(), suspend(t, tr.node.Process)
	<-time.After(3 * time.Second)
	resume()
	tr.recover(t)
	tr.wantFailed(t, "pause", start, 0)
}

func (tr *bgpTrial) freeze(t *testing.T) {
	start, resume := time.Now(), suspend(t, tr.node.Process)
	tr.awaitRoute(t, tr.home, tr.backup)
	<-time.After(faultTime + 2*tr.ttl)
	resume()
	tr.recover(t)
	tr.wantFailed(t, "freeze", start, 6*clientsPerRegion) // those of the 4 s before the route moves are lost too
}

// crash restarts the node immediately, as systemd does.
func (tr *bgpTrial) crash(t *testing.T) {
	start := time.Now()
	tr.node.Kill()
	tr.awaitRoute(t, tr.home, tr.backup)
	tr.startNode(t, tr.node)
	tr.recover(t)
	tr.wantFailed(t, "crash", start, movedLimit)
}

// loseSession ends the BGP session of a node that keeps working.
func (tr *bgpTrial) loseSession(t *testing.T) {
	start := time.Now()
	tr.node.birdc(t, "disable", "upstream")
	for _, n := range tr.nodes {
		tr.awaitProblem(t, n, "bgp_backup_in_use", "check its BGP sessions")
	}
	tr.wantFailed(t, "session lost", start, movedLimit)
	start = time.Now()
	tr.node.birdc(t, "enable", "upstream")
	tr.recover(t)
	tr.wantFailed(t, "session back", start, movedLimit)
}

// restartSpeaker checks that the routes return after each program that announces them has lost its state.
func (tr *bgpTrial) restartSpeaker(t *testing.T) {
	start := time.Now()
	if err := tr.node.bgp.announcer.Stop(t, syscall.SIGTERM); err != nil {
		t.Errorf("stopping the announcer: %v", err)
	}
	tr.awaitProblem(t, tr.node, "bgp_not_followed", "useast1-1")
	tr.node.startAnnouncer(t)
	tr.recover(t)
	tr.wantFailed(t, "announcer restarted", start, 0)

	start = time.Now()
	tr.node.birdc(t, "configure")
	tr.recover(t)
	tr.wantFailed(t, "BIRD reconfigured", start, movedLimit)

	start = time.Now()
	tr.node.bgp.bird.Kill()
	tr.awaitRoute(t, tr.home, tr.backup)
	tr.node.startBIRD(t)
	tr.recover(t)
	tr.wantFailed(t, "BIRD restarted", start, 2*movedLimit) // the route moves twice
}
