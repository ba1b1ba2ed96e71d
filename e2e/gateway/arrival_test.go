//go:build linux

package gateway

import (
	"testing"
	"time"

	"meridian/e2e/harness"
)

// TestArrivals disables and enables locations again and again under load from
// clients that stay at their gateways: no request fails, and the requests that
// came to a disabled location are counted as relayed.
func TestArrivals(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{TTL: 1})
	load := harness.StartStickyClients(t, c.Regions)
	for i := range 24 {
		location, at := c.Regions[i%3], c.Regions[(i+1+i/3)%3]
		at.AwaitApplied(t, at.MustSetDisabled(t, location.ID, true), len(c.Regions))
		if i%8 == 0 {
			harness.Pause(t, 3*time.Second) // long enough for the gateways to recycle connections
		} else {
			harness.Pause(t, 150*time.Millisecond)
		}
		back := c.Regions[i%2]
		back.AwaitApplied(t, back.MustSetDisabled(t, location.ID, false), len(c.Regions))
		harness.Pause(t, 50*time.Millisecond)
	}
	load.Stop()
	n, examples := load.Failed()
	t.Logf("%d requests and echoes, %d failed, %d connections were asked to leave", load.Served.Load(), n, load.Closed.Load())
	if n > 0 {
		t.Errorf("%d requests failed:\n%s", n, examples)
	}
	for _, r := range c.Regions {
		l, err := r.API.Location(t.Context(), r.ID)
		if err != nil {
			t.Fatal(err)
		}
		if l.Arrivals.Relayed == 0 || l.Arrivals.Refused > 0 {
			t.Errorf("%s: got %+v, want requests relayed and none refused", r.ID, l.Arrivals)
		}
	}
	if load.Closed.Load() == 0 {
		t.Error("no connection was asked to leave, want those that came before a location went off")
	}
}
