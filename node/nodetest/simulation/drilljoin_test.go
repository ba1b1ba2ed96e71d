package simulation

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// TestGatewayJoinsAsDrillEnds checks that a drill keeps its result if it causes a scale-out, even
// if the new gateway starts too late to record anything.
func TestGatewayJoinsAsDrillEnds(t *testing.T) {
	longtest.SampleUnderRace(t)
	const newMachine = 2
	w := world.World{Gateways: true, Regions: 2, Network: world.Flat, Method: world.Performance, ExtraNodes: []int{1}}
	for lead := 100 * time.Millisecond; lead < 4*time.Second; lead += lead / 2 {
		t.Run(lead.Round(time.Millisecond).String(), func(t *testing.T) {
			dir := memoryDir(t)
			clocktest.Bubble(t, func(t *testing.T) {
				c := newWorldCluster(t, w, dir, worldService{})
				defer c.stop()
				c.setFaults()
				time.Sleep(worldSettling)
				drills := c.serving(0).Decide.Drills
				order := api.DrillOrder{
					Location: c.net.sites[0].location(), For: "6s", Force: true,
					Hypothesis: &api.DrillHypothesis{MaxErrors: new(int64)},
				}
				change, err := drills.StartDrill(t.Context(), order, api.ChangeOptions{By: "operator", Reason: "test"})
				c.check(err)
				c.check((&activeWorld{worldCluster: c}).send(0, "/", time.Second))
				c.check((&activeWorld{worldCluster: c}).send(1, "/", time.Second)) // reaches the standby directly
				time.Sleep(time.Until(*change.Until) - lead)
				c.atlasLoadTime = 2 * time.Second
				c.start(newMachine)
				time.Sleep(lead + 10*time.Second)
				got, err := drills.Drill(t.Context(), strings.TrimPrefix(change.Object, "drill/"))
				c.check(err)
				if got.Verdict != "met" {
					t.Errorf("got the result %s because of %q, want met", got.Verdict, got.Incomplete)
				}
			})
		})
	}
}

// TestLocationIsHealthyWhenALossDrillEnds checks that the failures which a drill has simulated do not outlast it.
func TestLocationIsHealthyWhenALossDrillEnds(t *testing.T) {
	longtest.SampleUnderRace(t)
	dir := memoryDir(t)
	clocktest.Bubble(t, func(t *testing.T) {
		w := world.World{Gateways: true, Regions: 3, Network: world.Flat, Method: world.Performance}
		c := newWorldCluster(t, w, dir, worldService{})
		defer c.stop()
		c.setFaults()
		time.Sleep(worldSettling)
		order := api.DrillOrder{Location: c.net.sites[0].location(), Mode: "loss", For: "40s", Force: true}
		change, err := c.serving(1).Decide.Drills.StartDrill(t.Context(), order, api.ChangeOptions{By: "operator"})
		c.check(err)
		time.Sleep(time.Until(*change.Until))
		for second := range 30 {
			time.Sleep(time.Second)
			for _, p := range must[api.Status](t)(c.serving(0).API.Views.Status(t.Context())).Problems {
				if p.Code == catalogue.TargetDown || p.Code == catalogue.BackendDown || p.Code == catalogue.PathBroken {
					t.Fatalf("%d s after the drill: got %s", second+1, p.Text)
				}
			}
		}
	})
}
