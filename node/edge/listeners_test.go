package edge

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"meridian/configs"
	"meridian/gateway/l4"
	"meridian/internal/testing/clocktest"
	"meridian/node/base"
	"meridian/node/current"
)

// TestConnectionsWaitForCatchUp: a starting node does not route the connections of
// listeners by its stored state.
func TestConnectionsWaitForCatchUp(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		ed := &Edge{Base: &base.Base{Config: &configs.Node{}, Running: t.Context}, current: &current.Publisher{}, admitting: make(chan struct{})}
		routed := make(chan l4.Decision, 1)
		go func() { routed <- ed.arriveStream("", netip.MustParseAddr("192.0.2.1")) }()
		synctest.Wait()
		if len(routed) > 0 {
			t.Error("the connection was routed before AdmitConnections")
		}
		ed.AdmitConnections()
		<-routed
	})
}
