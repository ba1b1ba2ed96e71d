package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
	"meridian/routing"
)

// runIdleWorld calls test once the probes of a healthy world have gone on standby.
func runIdleWorld(t *testing.T, w world.World, test func(*testing.T, *worldCluster)) {
	buildMeridian(t)
	dir := memoryDir(t)
	w.Method, w.Network, w.SharedBackends = world.Performance, world.Flat, true
	clocktest.Bubble(t, func(t *testing.T) {
		c := newWorldCluster(t, w, dir, worldService{})
		defer c.stop()
		c.setFaults()
		for i := range w.ExtraNodes {
			c.start(w.Regions + i)
		}
		time.Sleep(30 * time.Second)
		test(t, c)
	})
}

// probesPerApp waits 20 seconds, and returns the mean number of connections that an application got.
func (c *worldCluster) probesPerApp() float64 {
	c.appConnections.Store(0)
	time.Sleep(20 * time.Second)
	return float64(c.appConnections.Load()) / float64(c.world.Regions)
}

func TestProbesDoNotGrowWithRegions(t *testing.T) {
	longtest.Mark(t)
	for _, gateways := range []bool{false, true} {
		t.Run(fmt.Sprint("gateways=", gateways), func(t *testing.T) {
			var few float64
			runIdleWorld(t, world.World{Regions: 3, Gateways: gateways}, func(_ *testing.T, c *worldCluster) {
				few = c.probesPerApp()
			})
			runIdleWorld(t, world.World{Regions: 10, Gateways: gateways}, func(t *testing.T, c *worldCluster) {
				many := c.probesPerApp()
				t.Logf("%.1f probes with 3 regions, %.1f with 10", few, many)
				if many == 0 || many > 2*few {
					t.Errorf("got %.1f probes with 10 regions, want at most twice the %.1f with 3", many, few)
				}
				testDetectionOnStandby(t, c)
			})
		})
	}
}

func testDetectionOnStandby(t *testing.T, c *worldCluster) {
	appLimit, darkLimit := 13*time.Second, 9*time.Second
	if c.world.Gateways {
		appLimit, darkLimit = 8*time.Second, 6*time.Second
	}
	faults := []world.Fault{{Kind: world.AppDown, Region: 1}, {Kind: world.Dark, Region: 2}}
	for i, limit := range []time.Duration{appLimit, darkLimit} {
		c.setFaults(faults[:i+1]...)
		time.Sleep(limit)
		n, location := c.serving(0), c.net.sites[faults[i].Region].location()
		l := n.State.Publisher.Load()
		down := l.Health(l.TargetsIn(routing.LocationName(location))[0]) == routing.Down
		if c.world.Gateways && faults[i].Kind == world.AppDown {
			down = slices.Contains(n.Serve.Inspector.UnusableBackends(time.Now()), location+"-backend1")
		}
		if !down {
			t.Errorf("%v: got up after %v, want down", faults[i], limit)
		}
	}
}

func TestLostNodeDoesNotMultiplyProbes(t *testing.T) {
	runIdleWorld(t, world.World{Regions: 2, ExtraNodes: []int{1}}, func(t *testing.T, c *worldCluster) {
		before := c.probesPerApp()
		c.kill(2)
		if after := c.probesPerApp(); after > 1.25*before {
			t.Errorf("got %.1f probes, want about %.1f as before", after, before)
		}
	})
}
