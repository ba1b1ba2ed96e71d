package healthprobe

import (
	"fmt"
	"testing"
	"time"
)

func TestAssignedProbes(t *testing.T) {
	runCluster(t, 6, fastCheck(), func(c *testCluster) {
		for i, n := range c.nodes {
			n.around.StandbyID = fmt.Sprint("n", i)
		}
		probing := func(when string, want int) (nodes []int) {
			for i, n := range c.nodes {
				if n.Monitor != nil && !n.Verdicts()[0].Standby {
					nodes = append(nodes, i)
				}
			}
			if len(nodes) != want {
				c.t.Fatalf("%s: got probes from %v, want %d nodes", when, nodes, want)
			}
			return nodes
		}
		c.run(standbyDelay + 2*time.Second)
		assigned := probing("while healthy", assignedLocations)

		c.keepUp(1)
		c.drop(assigned[1], 0)
		c.drop(assigned[2], 0)
		c.run(c.detection())
		probing("while most assigned nodes see a failure", 6)
		c.expect("without a quorum", "uuuuuu")
		c.heal()
		c.run(c.recovery() + standbyDelay + 2*time.Second)

		c.crash(assigned[2])
		c.run(replaceAfter + time.Second)
		probing("after the loss of an assigned node", assignedLocations)

		c.invariant = nil
		for i := range c.nodes {
			c.isolate(i)
		}
		c.run(replaceAfter + time.Second)
		probing("while isolated", 5)
	})
}
