package drillrunner

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// drilled returns the state of nodetest.Services in a drill, after any outage has been detected.
func drilled(t *testing.T, s *drill.Spec) *snapshot.Live {
	t.Helper()
	s.ID, s.Location, s.For = "test", "westeurope", time.Minute
	c, err := commandOf(s, api.ChangeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	values := []intent.Held{{Object: c.Object, Property: c.Property, Layer: intent.Drill, Text: c.Text, For: c.For, Detail: c.Detail}}
	l := nodetest.Live(t, nodetest.Services, values...)
	for id := range l.Index.Monitor {
		if l.OutageOf(id) != "" {
			values = append(values, intent.Held{Object: intent.TargetObject(string(id)), Property: intent.Verdict, Text: "down"})
		}
	}
	return nodetest.Live(t, nodetest.Services, values...)
}

func TestProfileResults(t *testing.T) {
	for _, tt := range []struct {
		spec  drill.Spec
		moved string
		why   map[routing.ProfileName]string
	}{
		{drill.Spec{Mode: drill.Drain}, "contoso alias blog pay shop standby", map[routing.ProfileName]string{"loose": "does not follow", "single": "no usable alternative"}},
		{drill.Spec{Mode: drill.Loss, Share: 0.2}, "contoso alias blog pay shop standby", nil},
		{drill.Spec{Mode: drill.Outage}, "contoso alias blog pay standby", map[routing.ProfileName]string{"shop": "alwaysServe", "single": "no usable alternative"}},
		{drill.Spec{Mode: drill.Outage, Profile: "pay"}, "pay standby", nil},
		{drill.Spec{Mode: drill.Loss, Profile: "blog"}, "blog standby", nil},
		{drill.Spec{Mode: drill.Drain, Profile: "shop", Share: 0.5}, "shop standby", nil},
	} {
		l := drilled(t, &tt.spec)
		if got := markedDown(l, &tt.spec); got != (tt.spec.Mode == drill.Outage) {
			t.Errorf("%+v: got marked down %t", tt.spec, got)
		}
		if got := anyStays(l, &tt.spec); got != (tt.spec.Profile == "") {
			t.Errorf("%+v: got a profile that stays: %t", tt.spec, got)
		}
		all := tt.spec
		all.Profile = "" // to see that no other profile has moved
		var moved []string
		for _, p := range profileResults(l, &all) {
			if p.Result == drill.Moved {
				moved = append(moved, string(p.Profile))
			}
			if !strings.Contains(p.Why, tt.why[p.Profile]) {
				t.Errorf("%+v: got %+v, want %q", tt.spec, p, tt.why[p.Profile])
			}
		}
		if got := strings.Join(moved, " "); got != tt.moved {
			t.Errorf("%+v: got %q moved, want %q", tt.spec, got, tt.moved)
		}
	}
}

func TestPrecheckOfProfiles(t *testing.T) {
	n, l := newTestNode(t, nodetest.New(t)), drilled(t, &drill.Spec{Mode: drill.Drain, Profile: "contoso"})
	for _, tt := range []struct {
		profile routing.ProfileName
		mode    drill.Mode
		rule    string
	}{
		{"pay", drill.Loss, ""},
		{"", drill.Drain, catalogue.CheckOtherDrill},
		{"contoso", drill.Drain, catalogue.CheckOtherDrill},
		{"alias", drill.Drain, catalogue.CheckOtherDrill},
		{"single", drill.Drain, catalogue.CheckMinEnabled},
	} {
		spec := drill.Spec{Location: "westeurope", Profile: tt.profile, Mode: tt.mode, For: time.Minute}
		if f, _ := drill.Refusal(n.precheck(t.Context(), l, spec, api.ChangeOptions{}, nil, nil)); f.Rule != tt.rule {
			t.Errorf("%q: got %+v, want rule %q", tt.profile, f, tt.rule)
		}
		if _, got := yields(l, &spec); got != (tt.profile == "single") {
			t.Errorf("%q: got yields %t", tt.profile, got)
		}
	}
}

func TestUnusedProfileHasNoResult(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+`
locations: [{name: westus2, primary: true}, {name: westeurope}]
profiles:
  - name: shop
    endpoints: [{name: us, target: 192.0.2.1, location: westus2}, {name: eu, target: 192.0.2.2, location: westeurope}]
`)
	if got := profileResults(l, &drill.Spec{Location: "westeurope"}); len(got) != 1 || got[0].Profile != "shop" {
		t.Errorf("got %+v, want only shop", got)
	}
}
