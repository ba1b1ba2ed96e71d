package steering

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/gateway/disposition"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

func stoppedPlan(t *testing.T) *snapshot.Live {
	t.Helper()
	document := strings.Replace(nodetest.Services, "name: contoso,", "name: contoso, steering: apply,", 1)
	return nodetest.Live(t, document, nodetest.SteeringStop(intent.ServiceObject))
}

func decisionsWith(m steering.Move) *steering.Decisions {
	return &steering.Decisions{Profiles: map[routing.ProfileName]steering.Profile{
		"contoso": {Moves: map[routing.LocationName]steering.Move{eu: m}},
	}}
}

func TestStopDoesNotWaitForDecisions(t *testing.T) {
	l := planWith(t, "apply")
	gates, now := NewGates(eu, func() *snapshot.Live { return l }), time.Now()
	gates.follow(l, decisionsWith(steering.Move{Relay: 1}))
	gates.capacity.Store(10)
	moves := func() (facts disposition.Facts) {
		for range 100 {
			facts |= gates.Of("contoso.gtm.test").Admit(now, netip.Addr{}, true, false)
		}
		return facts
	}
	if moves() == 0 {
		t.Fatal("no request is moved before the stop")
	}
	l = stoppedPlan(t)
	if g := gates.Of("contoso.gtm.test"); moves() != 0 || g.Applies() {
		t.Error("requests are still moved after the stop")
	}
}

func TestFindingsNameTheStop(t *testing.T) {
	l := stoppedPlan(t)
	for name, d := range map[string]*steering.Decisions{
		"avoided":  decisionsWith(steering.Move{Phase: outlier.Avoided}),
		"failing":  decisionsWith(steering.Move{Failing: true}),
		"reported": decisionsWith(steering.Move{Reported: true, Load: 1.2, ShedLoad: 100}),
		"full":     {Locations: map[routing.LocationName]steering.Location{eu: {Full: true}}},
	} {
		if got := allFindings(l, d); len(got) != 1 || !strings.Contains(got[0].text, stoppedText) {
			t.Errorf("%s: got %+v, want %q", name, got, stoppedText)
		}
	}
}
