//go:build linux

package disaster

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// fault is something that goes wrong in a region.
type fault struct {
	// inject starts the fault and returns its repair. If the fault affects several
	// regions, all of them are marked as affected before the first call.
	inject func(t *testing.T, c *cluster, r *region) (repair func())

	causes   []string      // status codes, one of which must name the region
	duration time.Duration // if zero, the fault lasts until cached answers have expired
	oneNode  bool          // only the region's first node is affected
	silent   bool          // the affected nodes are unreachable
	mutual   bool          // the affected nodes report the other regions as the cause
	lingers  bool          // requests may time out after the repair, because TCP has backed off

	protected bool // the HTTP clients use an API that needs a key; see protect
}

// dark drops all packets to and from a region, whose nodes keep running.
func dark() fault {
	return fault{silent: true, causes: []string{"location_lost"}, inject: func(t *testing.T, c *cluster, r *region) func() {
		return c.dropOnUplink(t, r, "")
	}}
}

// powerCut is like dark, but the nodes are killed, and restart when the network is back.
func powerCut() fault {
	f := dark()
	f.inject = func(t *testing.T, c *cluster, r *region) func() {
		reconnect := c.dropOnUplink(t, r, "")
		for _, n := range r.nodes {
			n.Kill()
		}
		return func() {
			reconnect()
			for _, n := range r.nodes {
				c.startNode(t, n)
			}
		}
	}
	return f
}

// packetLoss drops a percentage of a region's packets in each direction.
func packetLoss(percent int, duration time.Duration) fault {
	return fault{duration: duration, lingers: true, inject: func(t *testing.T, c *cluster, r *region) func() {
		return c.dropOnUplink(t, r, fmt.Sprint("numgen random mod 100 < ", percent))
	}}
}

// partition separates the affected regions from the others. Clients reach both sides.
func partition() fault {
	return fault{mutual: true, causes: []string{"location_lost", "node_unreachable"}, inject: func(t *testing.T, c *cluster, r *region) func() {
		var matches []string
		for _, other := range c.regions {
			if !other.affected {
				const match = "iifname %s ip daddr {%s}"
				matches = append(matches,
					fmt.Sprintf(match, r.uplink, strings.Join(other.public(), ",")),
					fmt.Sprintf(match, other.uplink, strings.Join(r.public(), ",")))
			}
		}
		return c.internet.Drop(t, matches...)
	}}
}

// freeze stops the process of a node, whose kernel still accepts connections.
func freeze() fault {
	return fault{oneNode: true, silent: true, causes: []string{"location_lost", "node_unreachable"}, inject: func(t *testing.T, _ *cluster, r *region) func() {
		return suspend(t, r.nodes[0].Process)
	}}
}

// pause is a freeze that is too short to be reported.
func pause(duration time.Duration) fault {
	f := freeze()
	f.duration, f.causes = duration, nil
	return f
}

func applicationKilled() fault {
	return applicationFault(func(t *testing.T, r *region) func() {
		r.application.Kill()
		return func() { r.startApplication(t) }
	})
}

func applicationHung() fault {
	return applicationFault(func(t *testing.T, r *region) func() { return suspend(t, r.application) })
}

func applicationDark() fault {
	return applicationFault(func(t *testing.T, r *region) func() {
		return r.router.Drop(t, "ip daddr "+r.backend.Addr().String())
	})
}

func applicationFault(inject func(*testing.T, *region) func()) fault {
	return fault{
		causes: []string{"backend_down", "target_down", "location_lost"},
		inject: func(t *testing.T, _ *cluster, r *region) func() { return inject(t, r) },
	}
}

// disabled takes a region out of service as an operator would.
func disabled() fault {
	return fault{causes: []string{"switched_off"}, inject: func(t *testing.T, c *cluster, r *region) func() {
		c.nodes[0].run(t, "location", "disable", r.name, "--reason", "maintenance")
		return func() { c.nodes[0].run(t, "location", "enable", r.name) }
	}}
}

func suspend(t *testing.T, p *hosttest.Process) (resume func()) {
	p.Signal(t, syscall.SIGSTOP)
	return func() { p.Signal(t, syscall.SIGCONT) }
}
