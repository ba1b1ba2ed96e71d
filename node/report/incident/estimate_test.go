package incident

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"meridian/admin/api"
)

// TestEstimateWithPollingClients has 20 clients in each of three regions, which send a request at a random
// moment of each second. One region goes dark soon after they have begun.
func TestEstimateWithPollingClients(t *testing.T) {
	for seed := uint64(130); seed < 150; seed++ {
		c := newCluster(t, 3, time.Hour)
		lost := c.pollDuringOutage(rand.New(rand.NewPCG(seed, 0)))
		r, _ := c.report(api.TrafficQuery{Since: c.at(15), Until: c.at(70)})
		if got := float64(r.Failures.Estimated); math.Abs(got-lost) > lost/10 {
			t.Errorf("seed %d: got an estimate of %v, want %v within 10 %%", seed, got, lost)
		}
	}
}

// pollDuringOutage records the traffic, and returns the number of requests that got no response.
func (c *cluster) pollDuringOutage(random *rand.Rand) (lost float64) {
	const clients, seconds, latency, detection, ttl = 20, 70, 0.5, 5, 10
	var arrivals [3][seconds + 2]uint64
	fault := 17 + random.Float64()
	for home := range arrivals {
		phase := random.Float64()
		for client := range clients {
			moved := fault + detection + ttl*float64(client)/clients
			for second := 5; second < seconds; second++ {
				at, region := float64(second)+phase+random.Float64(), home
				if home == 1 && at > fault-latency && at < moved {
					lost++
				}
				if home == 1 && at >= moved {
					region = 2
				}
				if region != 1 || at < fault {
					arrivals[region][int(at)]++
				}
			}
		}
	}
	for second := range seconds {
		for node := range arrivals {
			var n counts
			n.add(totalTable, "", started, arrivals[node][second])
			n.add(totalTable, "", requests, arrivals[node][second])
			n.add(latencyTable, "", "525", arrivals[node][second])
			c.add(node, second+1, n)
		}
	}
	c.health(int(fault)+detection, "target_down", "r1", "n0")
	return lost
}
