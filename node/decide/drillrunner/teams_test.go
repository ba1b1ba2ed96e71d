package drillrunner

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
)

func TestWhichDrillsBlock(t *testing.T) {
	n := newTestNode(t, nodetest.New(t))
	for name, tt := range map[string]struct {
		runningIsLimited bool
		next             drill.Spec
		blocked          bool
	}{
		"location after a team":           {true, drill.Spec{}, false},
		"location after an administrator": {false, drill.Spec{}, true},
		"team after a team":               {true, drill.Spec{Profile: "blog", Limited: true}, true},
		"team after an administrator":     {false, drill.Spec{Profile: "blog", Limited: true}, true},
	} {
		l := drilled(t, &drill.Spec{Mode: drill.Drain, Profile: "blog", Share: 0.01, Limited: tt.runningIsLimited})
		tt.next.Location, tt.next.Mode, tt.next.For = "westeurope", drill.Drain, time.Minute
		f, _ := drill.Refusal(n.precheck(t.Context(), l, tt.next, api.ChangeOptions{}, nil, nil))
		if (f.Rule == catalogue.CheckOtherDrill) != tt.blocked {
			t.Errorf("%s: got %+v, want blocked %t", name, f, tt.blocked)
		}
	}
}

func TestTeamDrillIsAborted(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := newTestNode(t, nodetest.New(t))
		order := api.DrillOrder{Location: "westeurope", For: "24h", Share: "1%", Force: true}
		team, err := n.StartDrill(t.Context(), order, api.ChangeOptions{By: "team", Profiles: []string{"pay"}})
		if err != nil {
			t.Fatal(err)
		}
		n.run(time.Second)
		order.Location = "westus2"
		if _, err := n.StartDrill(t.Context(), order, api.ChangeOptions{By: "alice"}); err != nil {
			t.Fatal(err)
		}
		if d, err := n.Drill(t.Context(), strings.TrimPrefix(team.Object, "drill/")); err != nil || d.End != "aborted" || d.AbortedBy != "alice" {
			t.Errorf("got %+v, %v; want it aborted by alice", d, err)
		}
	})
}
