package nodetest

import (
	"testing"

	"meridian/internal/testing/clocktest"
	"meridian/node/state/publisher"
)

func TestFixtureSurvivesRestart(t *testing.T) {
	const document = Header + "profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]\n"
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		first := Open(t, dir)
		if l := first.Publisher(t, document, publisher.Hooks{}).Load(); l == nil || l.Service.Hash != Live(t, document).Service.Hash {
			t.Errorf("got %v, want the document as the active plan", l)
		}
		first.Stop(t)
		nodes := Open(t, dir).Members.Registered()
		if len(nodes) != 1 || nodes[0].ID != first.Members.ID() || nodes[0].Name != Name {
			t.Errorf("after a restart: got %+v, want the same single node", nodes)
		}
	})
}
