package views

import (
	"slices"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/node/nodetest"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
)

func activation(profile, location string, id intent.ID) intent.Held {
	key := intent.Key{Object: intent.ProfileActivationObject(profile), Property: intent.ActiveLocation}
	return intent.Held{Key: key, ID: id, Text: location, By: "token:alice"}
}

func TestActivationsAreReported(t *testing.T) {
	for _, tt := range []struct{ profile, location, code, says string }{
		{"db", "westeurope", "location_activated", "the majority rule are off"},
		{"db", "japaneast", "activation_ignored", "no endpoint there"},
		{"blog", "westeurope", "activation_ignored", "does not have singleActive"},
	} {
		l := liveView{nodetest.Live(t, nodetest.SingleActive, activation(tt.profile, tt.location, intent.ID{Time: 1}))}
		got := l.activations()
		if len(got) != 1 || got[0].Code != tt.code || !strings.Contains(got[0].Text, tt.says) ||
			!strings.HasSuffix(got[0].Text, "meridian profile activate "+tt.profile+" auto") {
			t.Errorf("%+v: got %+v", tt, got)
		}
		stuck := l.Obstacles("westeurope", nil)[snapshot.Activated].Profiles
		if slices.Contains(stuck, tt.profile) != (tt.code == "location_activated") {
			t.Errorf("%+v: got %q kept in the location by an activation", tt, stuck)
		}
	}
}

func TestLaterActivationWinsInAnyOrder(t *testing.T) {
	earlier := activation("db", "westus2", intent.ID{Time: 1, Node: "b"})
	later := activation("db", "westeurope", intent.ID{Time: 2, Node: "a"})
	for _, held := range [][]intent.Held{{earlier, later}, {later, earlier}} {
		l := nodetest.Live(t, nodetest.SingleActive, held...)
		if got := l.ForcedLocation(l.SingleActiveProfiles()[0]); got != "westeurope" || len(l.Outcome.Conflicts) != 1 {
			t.Errorf("got %q and conflicts %v, want westeurope and one conflict", got, l.Outcome.Conflicts)
		}
	}
}

func TestProfileShowsActiveLocation(t *testing.T) {
	show := func(a snapshot.ActiveLocation) liveView {
		f := *nodetest.Live(t, nodetest.SingleActive).Folding
		f.Active = snapshot.ActiveLocations{"db": a}
		l := nodetest.Live(t, nodetest.SingleActive)
		l.Folding, l.Snapshot = &f, f.Snapshot()
		return liveView{l}
	}
	l := show(snapshot.ActiveLocation{Location: "westeurope"})
	db := l.SingleActiveProfiles()[0]
	p := l.profile(db)
	us, eu := p.Endpoints[0], p.Endpoints[1]
	if p.Active.Location != "westeurope" || !us.Standby || us.Candidate || us.Tier != eu.Tier || eu.Standby || !eu.Candidate {
		t.Errorf("got %+v, want westeurope active and a healthy standby", p)
	}
	p = show(snapshot.ActiveLocation{Location: "westeurope", Obstacle: election.NoMajority}).profile(db)
	if !p.Active.NoMajority || p.Active.Location != "" || p.Serving != "off" || p.Endpoints[1].Candidate {
		t.Errorf("got %+v, want nothing served without a majority", p)
	}
}
