package edge

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/serve/relay"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

// TestConnectionsWaitForCatchUp: a starting node does not route the connections of
// listeners by its stored state.
func TestConnectionsWaitForCatchUp(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		f := nodetest.New(t)
		ed := New(Options{Live: func() *snapshot.Live { return nil }, Router: relay.New(relay.Options{Live: f.Publisher(t, "", publisher.Hooks{}).Load}), Group: f.Group})
		ed.gateway = new(gateway.Gateway)
		routed := make(chan l4.Decision, 1)
		go func() { routed <- ed.arriveStream("", "", netip.MustParseAddr("192.0.2.1")) }()
		synctest.Wait()
		if len(routed) > 0 {
			t.Error("the connection was routed before admitConnections")
		}
		ed.admitConnections()
		<-routed
	})
}
