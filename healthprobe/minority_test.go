package healthprobe

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// stopQueries lets queries keep arriving only at the first n locations.
func (c *testCluster) stopQueries(n int) {
	stopped := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queries = func(node int) arrivals.Times {
		if node < n {
			return arrivals.Times{Remote: time.Now(), Public: [2]time.Time{time.Now()}}
		}
		return arrivals.Times{Remote: stopped, Public: [2]time.Time{stopped}}
	}
}

// darken isolates each location after the first n, and returns the status that the first
// n should reach.
func (c *testCluster) darken(n int) string {
	for i := n; i < len(c.nodes); i++ {
		c.isolate(i)
	}
	return strings.Repeat("u", n) + strings.Repeat("d", len(c.nodes)-n)
}

// eachLoss runs a test for several numbers of survivors and locations, without references. See
// sweepPhases for repeats.
func eachLoss(t *testing.T, repeats int, check Check, test func(c *testCluster, survivors int)) {
	t.Helper()
	for _, of := range [][2]int{{1, 2}, {1, 3}, {2, 3}, {2, 4}, {2, 5}, {1, 5}} {
		t.Run(fmt.Sprintf("%d of %d survive", of[0], of[1]), func(t *testing.T) {
			sweepPhases(t, repeats, of[1], check, nil, func(c *testCluster) { test(c, of[0]) })
		})
	}
}

// The lost locations keep running and mark the survivors down. That must not reach the
// survivors, even if the lost ones are the majority and start to hold them.
func TestSurvivorsDecideAndStayUp(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, check := range []Check{fastCheck(), initCheck()} {
		eachLoss(t, 0, check, func(c *testCluster, survivors int) {
			c.keepUp(survivors)
			for range 2 {
				want := c.darken(survivors)
				c.run(c.detection())
				c.expect("during the loss", want, 0, survivors-1)
				c.heal()
				c.run(c.recovery() + 45*time.Second)
				c.expect("after the loss", strings.Repeat("u", len(c.nodes)))
			}
		})
	}
}

// The locations that return are a majority, and some of them still vote the survivor down.
func TestSurvivorAdoptsNoLeftoverStatus(t *testing.T) {
	sweepPhases(t, 6, 5, fastCheck(), nil, func(c *testCluster) {
		c.keepUp(1)
		c.darken(1)
		c.run(c.detection())
		c.heal()
		c.run(c.detection())
	})
}

// The network may return before the quorum has seen the vote against the other location.
func TestBrieflyCutOffNodeHoldsNobody(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		network := &silentTargets{}
		var cutOff atomic.Pointer[time.Time]
		m := startDualStack(t, Options{Node: "us", Location: "us", Prober: network, LastQueries: func() arrivals.Times {
			return arrivals.Times{Remote: *cmp.Or(cutOff.Load(), new(time.Now()))}
		}}, "eu4")
		pass := func(seconds int) {
			for range seconds {
				m.SetSurroundings(Surroundings{Silent: true})
				<-time.After(time.Second)
			}
		}
		pass(15)
		for range 3 {
			cutOff.Store(new(time.Now()))
			network.names.Store("eu4")
			m.Suspect("eu4")
			for m.Verdicts()[0].Health != routing.Down {
				<-time.After(clusterStep)
			}
			cutOff.Store(nil)
			network.names.Store("")
			m.Recheck("eu4")
			pass(20)
		}
		if v := m.Verdicts()[0]; v.Level > 0 {
			t.Errorf("got hold-down level %d for a target that never failed", v.Level)
		}
	})
}

// A quiet zone can go without queries for a whole outage. That does not make the outage this node's own.
func TestBriefOutagesOfAQuietZoneAreFlapping(t *testing.T) {
	for _, locations := range []int{3, 4, 5} {
		runClusterWith(t, locations, fastCheck(), nil, func(c *testCluster) {
			last := locations - 1
			c.stopQueries(0)
			for _, node := range c.nodes {
				node.around.Silent = true
			}
			for range 2 {
				want := c.darken(last)
				for c.status(0) != want {
					c.run(clusterStep)
				}
				c.run(clusterStep)
				c.heal()
				c.run(c.recovery())
			}
			c.expect("after two outages", strings.Repeat("u", last)+"d", 0)
		})
	}
}

func TestManualFailbackAfterLoss(t *testing.T) {
	longtest.MarkUnlessRace(t)
	eachLoss(t, 2, manualCheck(), func(c *testCluster, survivors int) {
		c.keepUp(survivors)
		c.stopQueries(survivors)
		want := c.darken(survivors)
		c.run(c.detection() + longSilence)
		c.heal()
		c.stopQueries(len(c.nodes))
		c.run(c.recovery() + longSilence)
		if len(c.nodes) <= 2*survivors { // otherwise the returning locations may outvote the hold
			c.expect("before the release", want)
		}
		c.expect("all nodes agree", c.status(0))
		for i := survivors; i < len(c.nodes); i++ {
			c.release(i)
		}
		c.expect("after the release", strings.Repeat("u", len(c.nodes)))
	})
}

func TestReturningLocationFollowsHoldOfAbstainingNode(t *testing.T) {
	sweepPhases(t, 10, 2, manualCheck(), nil, func(c *testCluster) {
		c.keepUp(1)
		c.stopQueries(1)
		want := c.darken(1)
		c.run(c.detection() + longSilence)
		c.heal()
		c.nodes[0].Distrust(true)
		c.run(c.recovery())
		c.expect("while the survivor abstains", want)
	})
}

func TestEvidenceForAMinority(t *testing.T) {
	outside := []string{"192.0.2.53:53"}
	for _, tc := range []struct {
		name                                 string
		references                           []string
		silent, queries, required, failsOver bool
	}{
		{name: "no references", failsOver: true},
		{name: "silent references", references: outside, silent: true},
		{name: "silent references and queries", references: outside, silent: true, queries: true, failsOver: true},
		{name: "required reference responds", references: outside, required: true, failsOver: true},
		{name: "required reference is silent", references: outside, silent: true, queries: true, required: true},
		{name: "required reference is missing", queries: true, required: true},
	} {
		for _, of := range [][2]int{{1, 2}, {2, 5}} {
			runClusterWith(t, of[1], fastCheck(), tc.references, func(c *testCluster) {
				c.requireReference = tc.required
				for i := range c.nodes {
					c.crash(i)
					c.start(i)
					c.nodes[i].around.Silent = true
				}
				c.run(c.detection())
				c.mu.Lock()
				c.silentReferences = tc.silent
				c.mu.Unlock()
				if tc.queries {
					c.stopQueries(of[0])
				}
				want := c.darken(of[0])
				if !tc.failsOver {
					want = strings.Repeat("u", of[1])
				}
				c.run(c.detection() + longSilence)
				c.expect(tc.name, want, 0)
			})
		}
	}
}

func TestLocationThatOnlySends(t *testing.T) {
	runClusterWith(t, 2, fastCheck(), nil, func(c *testCluster) {
		c.drop(0, 1)
		c.run(c.detection() + longSilence)
		c.expect("the other location receives nothing", "ud", 0)
	})
}

// Locations without gateways cannot be probed, so only their silence shows that they are lost.
func TestSilentLocationsWithoutGateways(t *testing.T) {
	runClusterWith(t, 5, fastCheck(), nil, func(c *testCluster) {
		for i := range c.subjects {
			c.subjects[i].Own = ""
		}
		c.keepUp(2)
		want := c.darken(2)
		c.run(longSilence + time.Second)
		c.expect("during the loss", want, 0, 1)
		c.heal()
		c.run(c.recovery())
		c.expect("after the loss", "uuuuu")
	})
}

func TestDrilledLocationDoesNotVote(t *testing.T) {
	for drilled, want := range map[routing.LocationName]Cause{"": CauseMajority, location(0): CauseUnanchored} {
		var q Quorum
		for i := range 2 {
			row := Row{Observer: fmt.Sprint(i), Location: location(i), Anchor: AnchorNoResponse, Entries: []Entry{{Target: "t", Health: routing.Down}}}
			if _, err := q.Receive(epochStart(), row); err != nil {
				t.Fatal(err)
			}
		}
		got := q.Decide(epochStart(), []routing.LocationName{location(0), location(1)}, []Subject{{Target: "t", Interval: time.Second, Drilled: drilled}})
		if got[0].Cause != want {
			t.Errorf("drill in %q: got %v want %v", drilled, got[0].Cause, want)
		}
	}
}

func TestWithdrawnRoute(t *testing.T) {
	run(t, Options{}, fastCheck(), 1, func(b *bubble) {
		pass(time.Minute)
		b.set(ReasonNoRoute, "t0")
		for _, want := range []string{"up", "down"} {
			b.SetSurroundings(Surroundings{Silent: want == "down"})
			pass(time.Minute)
			if got := b.health("t0"); got != want {
				t.Errorf("got %s want %s", got, want)
			}
		}
	})
}
