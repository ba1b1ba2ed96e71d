package simulation

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/world"
)

// A gateway fails the profile's probes while it waits for the other locations. That must not cost it its priority.
func TestPreferredLocationIsChosenIfItStartsLongBeforeTheOthers(t *testing.T) {
	dir := memoryDir(t)
	clocktest.Bubble(t, func(t *testing.T) {
		w := gatewayWorld(3, world.NoHairpin)
		w.Method, w.SingleActive = world.Priority, true
		a := &activeWorld{worldCluster: newWorldCluster(t, w, dir, worldService{witness: true})}
		defer a.stop()
		a.configure("")
		a.startApp(preferredRegion)
		a.startApp(standbyRegion)
		a.start(preferredRegion)
		time.Sleep(time.Minute)
		a.start(standbyRegion)
		a.start(witnessRegion)
		time.Sleep(worldSettling)
		if err := a.send(preferredRegion, instantPath, time.Minute); err != nil {
			t.Fatal(err)
		}
		a.expect("after the start", time.Second, "0")
	})
}
