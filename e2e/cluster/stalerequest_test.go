//go:build linux

package cluster

import (
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
)

// TestStaleRequestAfterSuspension checks that a node does not execute a request that was queued while it was
// suspended. The caller has timed out, and may have changed its mind.
func TestStaleRequestAfterSuspension(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2})
	hung, other := c.Regions[0], c.Regions[1]
	hung.Signal(t, syscall.SIGSTOP)
	harness.ExitsWith(t, 4, "its outcome is unknown", hung.Server(), "--timeout", "1s", "location", "disable", other.ID,
		"--reason", "late")
	harness.Pause(t, 10*time.Second) // long enough for other nodes to take over
	hung.Signal(t, syscall.SIGCONT)
	hung.Says(t, harness.StartTime, "status=503")
	for _, r := range c.Regions {
		l, err := r.API.Location(t.Context(), other.ID)
		if err != nil || l.DisableGateway {
			t.Errorf("%s: got disabled %t, %v; want the late order not to be carried out", r.Name, l.DisableGateway, err)
		}
	}
	harness.Pause(t, 2*time.Second)
	harness.ExitsWith(t, 0, "", hung.Server(), "location", "disable", other.ID, "--reason", "again")
}
