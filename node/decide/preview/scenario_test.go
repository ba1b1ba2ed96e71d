package preview

import (
	"context"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func TestScenarioMovesOnlyItsProfiles(t *testing.T) {
	f, _ := open(t)
	l := nodetest.Live(t, nodetest.Services)
	f.opts.Serving = func() (*snapshot.Live, error) { return l, nil }
	f.opts.Simulate = func(_ context.Context, l *snapshot.Live, g *snapshot.Generation, commands []intent.Command) (*routing.Snapshot, []string, error) {
		in := g.FoldInput(nil)
		for _, c := range commands {
			drafts, _ := intent.Drafts(c, in)
			in = in.With(drafts, intent.ID{Time: 1})
		}
		return l.SnapshotWith(g, in), nil, nil
	}
	eu := []string{"westeurope"}
	for _, tt := range []struct {
		scenario api.Scenario
		moved    string
	}{
		{api.Scenario{Disable: eu}, "contoso alias blog pay shop single"},
		{api.Scenario{Down: eu}, "contoso alias blog pay loose"},
		{api.Scenario{Disable: eu, Profile: "shop"}, "shop"},
		{api.Scenario{Down: eu, Profile: "pay"}, "pay"},
		{api.Scenario{Down: eu, Profile: "blog"}, "blog"},
		{api.Scenario{Endpoints: []api.ScenarioEndpoint{{Profile: "blog", Endpoint: "eu", State: "down"}}}, "blog"},
	} {
		out, err := f.Forecast(t.Context(), tt.scenario)
		var moved []string
		for _, p := range out.Profiles {
			if p.Moved > 0 {
				moved = append(moved, p.Name)
			}
		}
		if got := strings.Join(moved, " "); err != nil || got != tt.moved {
			t.Errorf("%+v: got %q, %v, want %q", tt.scenario, got, err, tt.moved)
		}
	}
}
