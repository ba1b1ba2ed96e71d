package latency

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/members"
	"meridian/routing/geo/rtt"
)

func TestAllNodesGetOneTable(t *testing.T) {
	for _, size := range []int{1, 2, 5} {
		inCluster(t, size, func(c *testCluster, nodes []*testNode) {
			for _, n := range nodes {
				n.measure(2)
			}
			pass(testInterval)
			c.expect(2*size, nodes...)
			state := nodes[size-1].service.State()
			if state.Version != 1 || state.Learner != "n0" || state.Published.IsZero() || len(state.Nodes) != size {
				t.Errorf("got state %+v, want version 1 from n0 and %d nodes", state, size)
			}
			for _, n := range state.Nodes {
				if !n.Current || n.Version != 1 {
					t.Errorf("got %+v, want a node with version 1", n)
				}
			}
		})
	}
}

func TestNothingIsPublishedWhileIdle(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		pass(5 * time.Minute)
		if n := nodes[0]; n.steps != 0 || n.writes != 0 {
			t.Errorf("without samples: got %d steps and %d writes, want none", n.steps, n.writes)
		}
		nodes[1].post(1)
		pass(5 * time.Minute)
		for _, n := range nodes {
			if got := n.service.State().Version; got != 1 || n.writes != 1 {
				t.Errorf("%s: got version %d and %d writes, want 1 and 1", n.Name, got, n.writes)
			}
		}
	})
}

func TestEveryChangeOfRoutesIsPublished(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		nodes[0].post(1)
		c.locked(func() { c.moving = true })
		pass(4*testInterval + time.Second)
		c.expect(5, nodes...)
	})
}

func TestChoiceOfLearner(t *testing.T) {
	gateway := Node{ID: "gateway"}
	leaving, ns := Node{ID: "leaving", NameServer: true, Leaving: true}, Node{ID: "ns", NameServer: true}
	for _, test := range []struct {
		nodes nodeList
		want  cluster.NodeID
	}{
		{nodeList{leaving, gateway, ns}, "ns"},
		{nodeList{leaving, gateway}, "gateway"},
		{nodeList{leaving}, "leaving"},
		{nil, ""},
	} {
		e := members.Election{Reports: map[cluster.NodeID]members.Report{}}
		for i, n := range test.nodes {
			e.Nodes = append(e.Nodes, members.Registration{ID: n.ID})
			e.Reports[n.ID] = members.Report{Hash: "plan", Started: time.Unix(int64(i), 0)}
		}
		if got, _ := test.nodes.learner(e); got.ID != test.want {
			t.Errorf("learner of %v: got %q, want %q", test.nodes, got.ID, test.want)
		}
	}
}

func TestSlowNodeDoesNotDelayRound(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[2].delay = 10 * time.Second })
		nodes[1].measure(1)
		nodes[2].measure(10)
		pass(testInterval + maxReplyWait)
		c.expect(1, nodes...)
		pass(testInterval)
		c.expect(11, nodes...)
	})
}

func TestRestartAppliesStoredTable(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		nodes[0].post(3)
		pass(time.Second)
		nodes[2].kill()
		nodes[0].post(1)
		c.isolate(nodes[2])
		nodes[2].start()
		c.expect(3, nodes[2])
		pass(5 * time.Second)
		c.heal()
		pass(2 * time.Second)
		c.expect(4, nodes...)
	})
}

func TestDamagedFileIsFetchedAgain(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		nodes[1].post(3)
		nodes[1].kill()
		nodes[1].file = damaged(nodes[1].file)
		nodes[1].start()
		c.expect(0, nodes[1])
		pass(time.Second)
		c.expect(3, nodes...)
	})
}

func TestLearnerIsReplaced(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.isolate(nodes[1]) // the next learner misses the last version
		nodes[2].post(3)
		nodes[0].kill()
		c.heal()
		nodes[2].measure(1)
		pass(takeover)
		c.expect(4, nodes[1:]...)
		if got, want := nodes[2].eventsSoFar(), []string{"latency_learner_changed"}; !slices.Equal(got, want) || nodes[2].service.State().Learner != "n1" {
			t.Errorf("got events %v and state %+v, want %v and the learner n1", got, nodes[2].service.State(), want)
		}
	})
}

func TestEmptyLearnerContinuesFromPeers(t *testing.T) {
	inCluster(t, 0, func(c *testCluster, _ []*testNode) {
		gateway := c.add(func(n *testNode) { n.NameServer = false })
		gateway.start()
		gateway.post(5)
		fresh := c.add(func(*testNode) {})
		fresh.start()
		fresh.post(1)
		pass(3 * time.Second)
		c.expect(6, gateway, fresh)
		if got := gateway.service.State().Learner; got != fresh.Name {
			t.Errorf("got the learner %s, want %s", got, fresh.Name)
		}
	})
}

func TestMajorityKeepsItsTable(t *testing.T) {
	for name, separate := range map[string]func(*testCluster, []*testNode) *testNode{
		"the learner is isolated": func(c *testCluster, nodes []*testNode) *testNode {
			c.isolate(nodes[0])
			return nodes[0]
		},
		"a new node has not joined yet": func(c *testCluster, _ []*testNode) *testNode {
			n := c.add(func(n *testNode) { n.alone, n.clockSkew = true, 24*time.Hour })
			n.start()
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
				nodes[1].post(100)
				lone := separate(c, nodes)
				for range 10 { // begins before the others' reports have expired
					lone.post(1)
					pass(earlyRoundGap)
				}
				nodes[1].post(50)
				if lone.service.State().Version <= nodes[1].service.State().Version {
					t.Fatal("the lone node has not published more versions than the majority")
				}
				c.heal()
				pass(2 * time.Second)
				c.expect(150, c.nodes...)
				nodes[2].measure(1)
				pass(testInterval)
				c.expect(151, c.nodes...)
			})
		})
	}
}

func TestEqualSidesConverge(t *testing.T) {
	inCluster(t, 4, func(c *testCluster, nodes []*testNode) {
		c.isolate(nodes[2:]...)
		pass(takeover)
		nodes[1].post(2)
		nodes[3].post(2)
		c.heal()
		pass(2 * time.Second)
		c.expect(2, nodes...)
	})
}

func TestSurvivorOfTwoKeepsWhatItLearned(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		nodes[1].post(1)
		pass(earlyRoundGap)
		c.locked(func() { nodes[1].corrupts = true }) // it misses the learner's last version
		nodes[0].post(1)
		nodes[0].kill()
		pass(takeover)
		for range 2 {
			nodes[1].post(10)
			pass(earlyRoundGap)
		}
		nodes[0].start()
		pass(2 * time.Second)
		c.expect(21, nodes...)
	})
}

func TestResetReachesAbsentNodes(t *testing.T) {
	inCluster(t, 5, func(c *testCluster, nodes []*testNode) {
		nodes[0].post(5)
		pass(time.Second)
		nodes[4].kill()
		c.isolate(nodes[2], nodes[3])
		c.locked(func() { nodes[3].clockSkew = -24 * time.Hour })
		pass(takeover)
		nodes[3].reset()
		c.expect(0, nodes[2], nodes[3])
		for range 3 {
			nodes[1].post(1)
			pass(earlyRoundGap)
		}
		nodes[0].measure(7)
		nodes[1].measure(7)
		c.heal()
		nodes[4].start()
		pass(2 * testInterval)
		c.expect(0, nodes...)
		for _, n := range nodes {
			if events := n.eventsSoFar(); !slices.Contains(events, "latency_reset") {
				t.Errorf("%s: got events %v, want latency_reset", n.Name, events)
			}
		}
		nodes[1].measure(2)
		pass(testInterval)
		c.expect(2, nodes...)
	})
}

func TestResetDiscardsSamplesInTransit(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[2].delay = 2500 * time.Millisecond })
		nodes[2].measure(10)
		nodes[0].post(1)
		pass(time.Second) // the late reply now waits for the next round
		nodes[0].measure(1)
		nodes[1].reset()
		c.expect(0, nodes...)
		pass(2 * testInterval)
		c.expect(0, nodes...)
	})
}

func TestLaterResetWins(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[1].clockSkew = 365 * 24 * time.Hour })
		nodes[1].reset()
		nodes[0].post(1)
		pass(time.Second)
		nodes[2].reset() // although its clock is behind the last reset
		c.expect(0, nodes...)
	})
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.isolate(nodes[2])
		pass(takeover)
		nodes[0].reset()
		nodes[0].reset()
		nodes[0].post(1)
		nodes[2].reset() // although it has not heard of the others
		c.heal()
		pass(2 * time.Second)
		c.expect(0, nodes...)
	})
}

func TestReadOnlyDisks(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[0].diskErr = errors.New("read-only file system") })
		nodes[1].post(2)
		c.expect(2, nodes...)
		nodes[0].reset() // the other node saves it
		c.locked(func() { nodes[1].diskErr = nodes[0].diskErr })
		expectError(c.t, nodes[0].service.Reset(c.t.Context()), api.Unavailable, "read-only file system")
	})
}

func expectError(t *testing.T, err error, kind api.Kind, text string) {
	t.Helper()
	var got *api.Error
	if !errors.As(err, &got) || got.Kind != kind || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error of the kind %s with %q", err, kind, text)
	}
}

func TestPostIsVisibleWithoutWaitingForRound(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		nodes[2].post(3)
		c.expect(3, nodes[2])
		for range 20 {
			nodes[1].post(1)
		}
		pass(earlyRoundGap + checkInterval)
		c.expect(23, nodes...)
		if got := nodes[0].service.State().Version; got != 2 {
			t.Errorf("got %d versions, want 2 because posts in quick succession share one", got)
		}
	})
}

func TestPostWhenLearnerIsLost(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		nodes[0].kill()
		expectError(c.t, nodes[2].service.Post(c.t.Context(), testBatch(1)), api.Unavailable, "node n0")
		pass(5 * time.Second)
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		expectError(c.t, nodes[2].service.Post(ctx, testBatch(1)), api.Unavailable, "were not recorded")
		nodes[2].post(2) // waits for the next learner
		pass(earlyRoundGap + checkInterval)
		c.expect(2, nodes[1:]...)
	})
}

func TestOffStopsRounds(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		nodes[1].post(1)
		c.locked(func() { c.settings.Mode, c.moving = configs.LearnOff, true })
		pass(time.Second)
		all := func(testCall) bool { return true }
		before := c.countCalls(all)
		expectError(c.t, nodes[1].service.Post(c.t.Context(), testBatch(1)), api.Conflict, "geo.learn is off")
		pass(4 * testInterval)
		if got := c.countCalls(all) - before; got != 0 || nodes[1].service.State().Learner != "" {
			t.Errorf("got %d calls and state %+v, want no calls and no learner", got, nodes[1].service.State())
		}
		c.expect(1, nodes...)
		nodes[1].reset()
		c.expect(0, nodes...)
	})
}

func TestPauseKeepsRoutesAndSamples(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { c.settings.Paused = true })
		nodes[1].post(1)
		nodes[1].measure(2)
		pass(4 * testInterval)
		c.expect(0, nodes...)
		c.locked(func() { c.settings.Paused = false })
		pass(testInterval + time.Second)
		c.expect(3, nodes...)
	})
}

func TestLearnerUsesMedianClock(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[0].clockSkew = 365 * 24 * time.Hour })
		nodes[1].post(1)
		if got := time.Since(nodes[0].lastNow); got.Abs() > time.Second {
			t.Errorf("the estimator's time is off by %v", got)
		}
	})
}

func TestLargeTableCrossesRegionsOnce(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		for i := range 5 {
			c.add(func(n *testNode) {
				if n.NameServer, n.Location = false, nodes[1].Location; i >= 2 {
					n.Location = "without-name-server"
				}
			}).start()
		}
		entries := 0
		for nodes[0].service.version().Size <= smallTable {
			pass(earlyRoundGap)
			c.locked(func() { c.calls = nil })
			nodes[0].post(10_000)
			entries += 10_000
		}
		pass(checkInterval + 2*testLatency)
		c.expect(entries, nodes...)
		pass(2 * checkInterval)
		c.expect(entries, c.nodes...)
		if got := c.countCalls(func(call testCall) bool { return call.bytes > smallTable && call.from.Location != call.to.Location }); got != 2 {
			t.Errorf("got %d transfers between locations, want 2", got)
		}
	})
}

func TestDamagedTableIsRefusedAndReported(t *testing.T) {
	inCluster(t, 3, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { nodes[2].corrupts = true })
		nodes[0].post(1)
		pass(maxLag / 2)
		c.expect(0, nodes[2])
		if got := nodes[1].problemCodes(); got != nil {
			t.Errorf("after %v: got problems %v, want none", maxLag/2, got)
		}
		pass(maxLag)
		if got, want := nodes[1].problemCodes(), []string{"warning latency_table_differs node/n2"}; !slices.Equal(got, want) {
			t.Errorf("got problems %v, want %v", got, want)
		}
		c.locked(func() { nodes[2].corrupts = false })
		pass(2 * checkInterval)
		c.expect(1, nodes...)
		if got := nodes[1].problemCodes(); got != nil {
			t.Errorf("afterwards: got problems %v, want none", got)
		}
	})
}

func TestMeasurableLocations(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		if got, want := nodes[0].problemCodes(), []string{"info latency_not_measured latency"}; !slices.Equal(got, want) {
			t.Errorf("got problems %v, want %v", got, want)
		}
		c.locked(func() { nodes[1].Measuring = true })
		got, _ := nodes[0].service.Conditions()
		if want := []rtt.Location{{Name: "at-n0"}, {Name: "at-n1", Measurable: true}}; !slices.Equal(got.Locations, want) || nodes[0].problemCodes() != nil {
			t.Errorf("got locations %v and problems %v, want %v and none", got.Locations, nodes[0].problemCodes(), want)
		}
	})
}

func TestMetrics(t *testing.T) {
	inCluster(t, 1, func(c *testCluster, nodes []*testNode) {
		nodes[0].post(3)
		pass(7 * time.Second)
		families, err := nodes[0].registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, f := range families {
			got[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
		}
		for name, want := range map[string]float64{"table_version": 1, "table_networks": 3, "table_age_seconds": 7, "learner": 1} {
			if value := got["meridian_latency_"+name]; value != want {
				t.Errorf("%s: got %v, want %v", name, value, want)
			}
		}
		if problems, err := testutil.GatherAndLint(nodes[0].registry); err != nil || len(problems) > 0 {
			t.Errorf("promlint: got %v, %v", problems, err)
		}
	})
}

func TestObservingContinuesDuringPause(t *testing.T) {
	inCluster(t, 2, func(c *testCluster, nodes []*testNode) {
		c.locked(func() { c.settings.Mode, c.settings.Paused = configs.LearnObserve, true })
		nodes[1].post(1)
		c.expect(1, nodes...)
		if nodes[1].service.State().Paused {
			t.Error("got a paused state, although observing moves no client")
		}
	})
}
