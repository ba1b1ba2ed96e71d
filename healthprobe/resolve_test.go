package healthprobe

import (
	"fmt"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

func manualCheck() Check { return with(fastCheck(), func(c *Check) { c.Failback = FailbackManual }) }

// After two partitions, the formerly isolated node must not vote healthy regions
// down, so that one more broken link changes nothing.
func TestHoldIsNotAVote(t *testing.T) {
	for name, check := range map[string]Check{
		"hold-down": fastCheck(), "manual failback": manualCheck(), "rise": with(fastCheck(), func(c *Check) { c.Rise = 10 }),
	} {
		t.Run(name, func(t *testing.T) {
			runCluster(t, 3, check, func(c *testCluster) {
				c.keepUp(2)
				c.outage(2, c.isolate, c.reconnect)
				c.release(2)
				c.isolate(2)
				c.run(c.detection())
				c.heal()
				c.drop(0, 1)
				c.run(c.detection())
				for _, v := range c.nodes[2].Verdicts() {
					if v.Health != routing.Up || v.Level != 0 {
						c.t.Errorf("%s at the formerly isolated node: got %v at level %d, want up at level 0", v.Target, v.Health, v.Level)
					}
				}
				c.release(2)
				c.run(c.recovery())
				c.expect("with one broken link", "uuu")
			})
		})
	}
}

// While a partition heals, the majority keeps its own regions, even if gossip makes
// its nodes abstain or if one of its links breaks at that moment.
func TestHealingPartition(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, check := range []Check{fastCheck(), tcpCheck(5*time.Second, 3*time.Second, 2)} {
		for name, disturb := range map[string]func(*testCluster){
			"one abstains": func(c *testCluster) { c.nodes[1].Distrust(true) },
			"both abstain": func(c *testCluster) { c.nodes[0].Distrust(true); c.nodes[1].Distrust(true) },
			"one restarts": func(c *testCluster) { c.crash(1); c.start(1) },
			"a link fails": func(c *testCluster) { c.drop(0, 1) },
		} {
			t.Run(fmt.Sprint(check.Interval, " ", name), func(t *testing.T) {
				repeats := 1
				if name == "one restarts" && check.Interval == time.Second {
					repeats = 20 // few phases let the location return before its first row arrives
				}
				sweepPhases(t, repeats, 3, check, []string{"192.0.2.53:53"}, func(c *testCluster) {
					c.keepUp(2)
					c.isolate(2)
					c.run(c.detection() + FreshFor(check.Interval))
					c.heal()
					disturb(c)
					c.run(c.detection())
				})
			})
		}
	}
}

// The failures that a node saw while it was cut off do not count after it
// reconnects, until a later probe confirms them.
func TestFailuresFromBeforeReconnecting(t *testing.T) {
	t.Run("two regions", func(t *testing.T) {
		runCluster(t, 2, fastCheck(), func(c *testCluster) {
			c.keepUp(1)
			c.outage(1, c.isolate, c.reconnect)
			c.expect("healed", "uu")
		})
	})
	t.Run("confirmed", func(t *testing.T) {
		runCluster(t, 2, fastCheck(), func(c *testCluster) {
			c.isolate(1)
			c.run(c.detection())
			c.fail(0)
			c.heal()
			c.run(c.detection())
			c.expect("after a real failure during the partition", "du")
		})
	})
}

// With two locations, each is the only elector of the other. A hold that one acquired
// while it was cut off must not withdraw the other when it returns.
func TestHoldFromBeforeReturning(t *testing.T) {
	runCluster(t, 2, manualCheck(), func(c *testCluster) {
		c.keepUp(1)
		c.outage(1, c.isolate, c.reconnect)
		c.release(1)
		c.run(c.detection())
		c.expect("after the second location has returned", "uu", 0)
	})
}

// A node that can send but not receive finds everything down, and its rows arrive.
func TestOneWayPartition(t *testing.T) {
	runCluster(t, 3, fastCheck(), func(c *testCluster) {
		c.keepUp(2)
		c.nodes[1].Distrust(true)
		c.drop(0, 2)
		c.drop(1, 2)
		c.run(c.detection())
		c.expect("while one node abstains", "uud", 0, 1)
		c.crash(1)
		c.start(1)
		c.run(c.detection())
		c.expect("after a restart", "uud", 0, 1)
	})
}

// Regions that were taken down while the third was away return with it.
func TestBrokenLinkAndRestart(t *testing.T) {
	runCluster(t, 3, fastCheck(), func(c *testCluster) {
		c.drop(0, 1)
		c.crash(2)
		c.run(30 * time.Second)
		c.start(2)
		c.run(c.detection())
		c.expect("with one broken link", "uuu")
	})
}

// A node that was stopped while a gateway failed does not vote with its stored status.
func TestStoredStatusIsNotAVote(t *testing.T) {
	runCluster(t, 3, tcpCheck(time.Second, time.Second, 5), func(c *testCluster) {
		c.crash(2)
		c.fail(0)
		c.run(30 * time.Second)
		c.start(2)
		c.run(3 * time.Second)
		if e, _ := c.nodes[2].Row().Entry(gatewayOf(0)); e.Age >= 0 {
			c.t.Errorf("after three failed probes: got the vote %v, want none", e.Health)
		}
		c.expect("three seconds after the start", "duu")
	})
}

// A gateway that really flaps is held down at all nodes, including its own node and
// one that restarts meanwhile.
func TestFlappingIsDamped(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, n := range []int{2, 3, 5} {
		for _, kind := range []string{"gateway", "node"} {
			t.Run(fmt.Sprint(n, " regions, ", kind), func(t *testing.T) {
				runCluster(t, n, fastCheck(), func(c *testCluster) {
					begin, end := c.fail, c.repair
					if kind == "node" {
						begin, end = c.crash, c.start
					}
					up, held := "uuuuu"[:n], "duuuu"[:n]
					c.outage(0, begin, end)
					c.expect("after the first outage", up)
					c.outage(0, begin, end)
					c.run(20 * time.Second)
					c.expect("23 s after the second", held)
					c.run(10 * time.Second)
					c.expect("33 s after the second", up)
					c.outage(0, begin, end)
					c.crash(1)
					c.start(1)
					c.run(50 * time.Second)
					c.expect("53 s after the third", held)
					c.release(0)
					c.expect("after a release", up)
				})
			})
		}
	}
}

// Manual failback also holds at a node that has lost its data.
func TestManualFailbackInCluster(t *testing.T) {
	runCluster(t, 3, manualCheck(), func(c *testCluster) {
		c.outage(0, c.fail, c.repair)
		c.crash(1)
		c.nodes[1].stored = nil
		c.start(1)
		c.run(time.Minute)
		c.expect("before the release", "duu")
		c.release(0)
		c.expect("after the release", "uuu")
	})
}

// What an observer saw while it was cut off does not make a later failure a flap,
// even if it restarted in between.
func TestPartitionIsNotAFlapOfOthers(t *testing.T) {
	runCluster(t, 3, fastCheck(), func(c *testCluster) {
		c.outage(1, c.isolate, c.reconnect)
		c.outage(2, c.isolate, func(i int) { c.crash(i); c.heal(); c.start(i) })
		c.run(c.detection())
		c.outage(0, c.crash, c.start)
		c.expect("after its first crash", "uuu")
	})
}

// A restart is not a flap, even if no probe sees the gateway announce it.
func TestCrashAfterCleanRestart(t *testing.T) {
	runCluster(t, 3, fastCheck(), func(c *testCluster) {
		announce := func(stopping bool) {
			c.nodes[1].SetStopping(gatewayOf(0), stopping)
			c.nodes[2].SetStopping(gatewayOf(0), stopping)
		}
		restart := func() {
			announce(true)
			c.outage(0, c.crash, func(i int) { announce(false); c.start(i) })
			c.expect("after a restart", "uuu")
		}
		restart()
		restart()
		c.outage(0, c.crash, c.start)
		c.expect("after the first crash", "uuu")
		restart()
		c.outage(0, c.crash, c.start)
		c.expect("after the second crash", "duu")
		c.release(0)
		restart()
	})
}

// TestIsolatedLocation checks that an isolated location trusts itself until the partition heals.
func TestIsolatedLocation(t *testing.T) {
	for _, tc := range []struct {
		references []string
		want       string // at the isolated location, which is the first
	}{
		{nil, "ud"},
		{nil, "udd"},
		{nil, "uddd"},
		{[]string{"192.0.2.53:53"}, "ud"},
		{[]string{"192.0.2.53:53"}, "udd"},
		{[]string{"192.0.2.53:53"}, "uddd"},
		{[]string{"192.0.2.53:53"}, "udddd"},
	} {
		n := len(tc.want)
		t.Run(fmt.Sprint(n, " regions, references ", tc.references), func(t *testing.T) {
			runClusterWith(t, n, fastCheck(), tc.references, func(c *testCluster) {
				c.isolate(0)
				c.run(30 * time.Second)
				c.expect("isolated", tc.want, 0)
				c.expect("on the other side", "duuuu"[:n], 1)
				c.heal()
				c.run(c.recovery())
				c.expect("healed", "uuuuu"[:n])
			})
		})
	}
}

// Release 0.6.0 ignores the votes on some kinds of target if they lack flagExtended.
func TestEntriesHaveExtendedFlag(t *testing.T) {
	row := Row{Location: "l1", At: epochStart()}
	if flags := row.encodeEntry(&Entry{Target: "t", Health: routing.Up}, nil)[8]; flags&0x80 == 0 {
		t.Errorf("got the flags %08b, want the highest bit set", flags)
	}
}
