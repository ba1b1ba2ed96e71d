//go:build linux

package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
)

// TestForecastOfDrill: the shares that are forecast for a drill are those that clients
// all over the world get while it runs.
func TestForecastOfDrill(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{TTL: 1})
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same clients each time
	clients := make([]string, 3000)
	for i := range clients {
		clients[i] = fmt.Sprintf("%d.%d.%d.0/24", 11+random.IntN(80), random.IntN(256), random.IntN(256))
	}
	// shares asks all name servers in turn, and returns which part of the clients is
	// sent to each location.
	shares := func() map[string]float64 {
		out := map[string]float64{}
		for i, network := range clients {
			r := harness.MustAsk(t, c.Regions[i%len(c.Regions)].At(), "A contoso.gtm.test +subnet="+network)
			for _, to := range c.Regions {
				if got := r.Answers(); len(got) == 1 && got[0] == to.Address.String() {
					out[to.ID] += 1 / float64(len(clients))
				}
			}
		}
		return out
	}
	before := shares()
	off := c.Regions[1]
	f, err := c.Regions[2].API.Simulate(t.Context(), api.Scenario{Disable: []string{off.ID}})
	if err != nil || f.Clients.Source != "asked" {
		t.Fatalf("got %+v, %v; want a forecast for the clients that have asked", f.Clients, err)
	}
	off.StartDrill(t, api.DrillOrder{Location: off.ID, For: "10m", Force: true})
	during := shares()
	i := 0
	for f.Profiles[i].Name != "contoso" {
		i++
	}
	for _, l := range f.Profiles[i].Locations {
		if math.Abs(l.Before-before[l.ID]) > 0.03 || math.Abs(l.After-during[l.ID]) > 0.03 {
			t.Errorf("%s: forecast %.3f before and %.3f during the drill, got %.3f and %.3f", l.ID, l.Before, l.After, before[l.ID], during[l.ID])
		}
	}
	if before[off.ID] < 0.1 || during[off.ID] > 0 {
		t.Errorf("%s got %.3f of the clients, and %.3f during its drill; want many, then none", off.ID, before[off.ID], during[off.ID])
	}
}
