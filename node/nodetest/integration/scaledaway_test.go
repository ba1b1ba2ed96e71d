package integration

import (
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// TestScaledAwayNode checks that a unit that stops after a scale-in disappears from
// every node's view, and can come back with the same data directory.
func TestScaledAwayNode(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	units := &fleet{units: 2}
	list := withGateways([]*member{
		{name: "us-1", location: "westus2", display: "West US 2", lines: []string{"scaling: {command: {run: [/bin/true]}}"}, edit: units.driverOf("us-1")},
		{name: "us-2", location: "westus2", display: "West US 2"},
		{name: "eu-1", location: "westeurope", display: "West Europe"},
	})
	c := startRegions(t, strings.Replace(ownGateways, "primary: true", "primary: true, sku: {capacity: 2}", 1), list)
	us, unit, eu := list[0], list[1], list[2]
	listed := func(r *member) bool {
		return slices.ContainsFunc(must[[]api.Node](t)(r.API.Views.Nodes(t.Context())), func(n api.Node) bool { return n.Name == "us-2" })
	}
	wait(t, "the driver", func() bool { return us.units(t, "westus2").Node == "us-1" })
	us.scale(t, "westus2", 1)
	c.down(t, unit)
	for _, r := range []*member{us, eu} {
		wait(t, "the removal at "+r.name, func() bool { return !listed(r) })
		wait(t, "its gateway to leave the plan of "+r.name, func() bool { return len(r.State.Publisher.Load().Index.Gateways["westus2"]) == 1 })
		status := must[api.Status](t)(r.API.Views.Status(t.Context()))
		if status.Nodes.Total != 2 || slices.ContainsFunc(status.Problems, func(p api.Problem) bool { return p.Code == "capacity" || p.Subject == "node/us-2" }) {
			t.Errorf("%s: got %+v and %+v, want two nodes and nothing about the third", r.name, status.Nodes, status.Problems)
		}
	}
	all := operatorTerms()
	all.Wait = api.WaitAll
	if change := must[api.Change](t)(us.Decide.Scaling.OrderUnits(t.Context(), "westus2", 2, all)); !change.Reached || len(change.Missing) > 0 {
		t.Errorf("got %+v, want a change that does not wait for the removed node", change)
	}
	c.up(t, unit)
	for _, r := range list {
		wait(t, "its return at "+r.name, func() bool { return listed(r) && len(r.Base.Members.Registered()) == 3 })
	}
}
