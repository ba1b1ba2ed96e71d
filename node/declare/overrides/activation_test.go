package overrides

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/election"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// openSingleActive returns a node on which locations take over immediately.
func openSingleActive(t *testing.T) *Overrides {
	t.Helper()
	o := openWith(t, nodetest.New(t), nodetest.SingleActive, nil)
	o.opts.IsActive = func(routing.ProfileName, routing.LocationName) bool { return true }
	o.opts.ActivationDetail = func(routing.ProfileName, routing.LocationName) json.RawMessage { return nil }
	return o
}

// activate activates a location, or removes the override if it is empty.
func activate(profile, location string) []api.Switch {
	return []api.Switch{{
		Object: string(intent.ProfileActivationObject(profile)), Property: string(intent.ActiveLocation),
		Text: location, Reset: location == "",
	}}
}

func TestActivate(t *testing.T) {
	reset := func(s []api.Switch) []api.Switch {
		return []api.Switch{{Object: s[0].Object, Property: s[0].Property, Reset: true}}
	}
	location := disableLocation("westeurope")
	endpoint := []api.Switch{{Object: "endpoint/db/eu", Property: "endpointStatus", Text: snapshot.Disabled}}
	alone := []api.Switch{{Object: "profileLocation/db/westeurope", Property: "disableLocation", Text: snapshot.True}}
	o := openSingleActive(t)
	for i, step := range []struct {
		change []api.Switch
		says   string
		forced routing.LocationName
	}{
		{activate("nobody", "westus2"), "not in the plan", ""},
		{activate("blog", "westus2"), "does not have singleActive", ""},
		{activate("blog", ""), "does not have singleActive", ""},
		{activate("db", "japaneast"), "no endpoint there", ""},
		{activate("DB.gtm.test", "westeurope"), "westeurope is active", "westeurope"},
		{activate("db", "westeurope"), "westeurope is active", "westeurope"},
		{location, "", ""},
		{activate("db", "westeurope"), "the location is disabled", ""},
		{reset(location), "", "westeurope"},
		{endpoint, "", ""},
		{activate("db", "westeurope"), "endpoints there are disabled", ""},
		{reset(endpoint), "", "westeurope"},
		{alone, "", ""},
		{reset(alone), "", "westeurope"},
		{activate("db", "westus2"), "westus2 is active", "westus2"},
		{activate("db", ""), "", ""},
	} {
		c, err := o.Switch(t.Context(), step.change, terms())
		if said := fmt.Sprint(c.Notes, err); !strings.Contains(said, step.says) || step.says == "" && err != nil {
			t.Errorf("step %d: got %s, want %q", i, said, step.says)
		}
		l := o.opts.Publisher.Load()
		if got := l.ForcedLocation(l.SingleActiveProfiles()[0]); got != step.forced {
			t.Fatalf("step %d: got %q forced, want %q", i, got, step.forced)
		}
	}
}

func TestActivateSaysIfLocationIsNotActiveYet(t *testing.T) {
	o, short := openSingleActive(t), terms()
	short.Timeout = 50 * time.Millisecond
	o.opts.IsActive = func(routing.ProfileName, routing.LocationName) bool { return false }
	c, err := o.Switch(t.Context(), activate("db", "westeurope"), short)
	if err != nil || c.Reached || !strings.Contains(fmt.Sprint(c.Notes), "not active yet") {
		t.Fatalf("got %+v, %v, want an incomplete change", c, err)
	}
	if again, err := o.Switch(t.Context(), activate("db", "westeurope"), short); err != nil || again.Reached || again.Noop {
		t.Errorf("repeating it: got %+v, %v, want an incomplete change", again, err)
	}
	calls := 0
	o.opts.IsActive = func(routing.ProfileName, routing.LocationName) bool { calls++; return calls > 1 }
	if c, err = o.Change(t.Context(), c.ID, terms()); err != nil || !c.Reached || strings.Contains(fmt.Sprint(c.Notes), "yet") {
		t.Errorf("after waiting again: got %+v, %v, want a complete change", c, err)
	}
}

// withPeer adds a node in West US 2.
type withPeer struct {
	members.View
	lastSeen time.Time
}

func (withPeer) Registered() []members.Registration {
	return []members.Registration{{ID: "peer", Place: "westus2", State: intent.Active}}
}

func (p withPeer) Reports() map[cluster.NodeID]members.Report {
	return map[cluster.NodeID]members.Report{"peer": {LastSeen: p.lastSeen}}
}

func TestActivateWarnsAboutOtherSilentLocations(t *testing.T) {
	o, dry := openSingleActive(t), terms()
	dry.DryRun = true
	for _, tt := range []struct {
		location string
		silence  time.Duration
		findings int
	}{{"westeurope", time.Minute, 1}, {"westeurope", 0, 0}, {"westus2", time.Minute, 0}, {"", time.Minute, 0}} {
		o.opts.Members = withPeer{o.opts.Members, time.Now().Add(-tt.silence)}
		c, err := o.Switch(t.Context(), activate("db", tt.location), dry)
		if err != nil || len(c.Findings) != tt.findings || tt.findings > 0 && c.Findings[0].Rule != api.FindingOutOfContact {
			t.Errorf("%+v: got %+v, %v", tt, c.Findings, err)
		}
	}
}

func TestEndingAnActivationWarnsOfTheRuleThatReturns(t *testing.T) {
	o, dry := openSingleActive(t), terms()
	dry.DryRun = true
	if _, err := o.Switch(t.Context(), activate("db", "westeurope"), terms()); err != nil {
		t.Fatal(err)
	}
	o.opts.Members = withPeer{o.opts.Members, time.Now().Add(-time.Minute)}
	p := o.opts.Publisher.(*publisher.Publisher)
	for byMajority, want := range map[bool]string{true: "lack a majority", false: "after a restart"} {
		p.UpdateActive(snapshot.ActiveLocations{"db": {Location: "westeurope", ByMajority: byMajority}})
		p.Flush()
		c, err := o.Switch(t.Context(), activate("db", ""), dry)
		if err != nil || !strings.Contains(fmt.Sprint(c.Findings), want) {
			t.Errorf("got %+v, %v, want %q", c.Findings, err, want)
		}
	}
}

// A preview must not claim that an unrelated change undoes an activation, or restores a majority.
func TestPreviewsKeepActiveLocation(t *testing.T) {
	o, dry := openSingleActive(t), terms()
	dry.DryRun = true
	p := o.opts.Publisher.(*publisher.Publisher)
	changes := func(s []api.Switch) bool {
		t.Helper()
		p.Flush()
		c, err := o.Switch(t.Context(), s, dry)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(fmt.Sprint(c.Answers.Profiles), "{db ")
	}
	unrelated := []api.Switch{{Object: "endpoint/blog/us", Property: "endpointStatus", Text: snapshot.Disabled}}
	p.UpdateActive(snapshot.ActiveLocations{"db": {Location: "westus2", Obstacle: election.NoMajority}})
	if changes(unrelated) || !changes(activate("db", "westeurope")) {
		t.Error("without a majority, only an activation should change the answers of db")
	}
	if _, err := o.Switch(t.Context(), activate("db", "westeurope"), terms()); err != nil {
		t.Fatal(err)
	}
	p.UpdateActive(snapshot.ActiveLocations{"db": {Location: "westeurope"}})
	l := o.opts.Publisher.Load()
	if _, notes, err := o.Simulate(t.Context(), l, l.Generation, nil); !strings.Contains(fmt.Sprint(notes), "activated") {
		t.Errorf("got %q, %v, want a note that no other location takes over", notes, err)
	}
	if changes(unrelated) || !changes(disableLocation("westeurope")) {
		t.Error("after an activation, only disabling that location should change the answers of db")
	}
}

func TestOverridesCannotOvertakeAPromotion(t *testing.T) {
	for _, tt := range []struct {
		object, property, text string
		refused                bool
	}{
		{"location/westus2", "disableGateway", snapshot.True, true},
		{"profileLocation/db/westus2", "disableLocation", snapshot.True, true},
		{"endpoint/db/us", "endpointStatus", snapshot.Disabled, true},
		{"target/", "verdict", "down", true}, // the target of that endpoint
		{"target/", "verdict", "up", false},
		{"location/westeurope", "disableGateway", snapshot.True, false},
		{"endpoint/db/eu", "endpointStatus", snapshot.Disabled, false},
		{"profileLocation/blog/westus2", "disableLocation", snapshot.True, false},
		{"profile/db", "profileStatus", snapshot.Disabled, false},
	} {
		o := openSingleActive(t)
		o.opts.Promoting = func(routing.ProfileName) string { return "leave-us-1" }
		o.opts.Publisher.(*publisher.Publisher).UpdateActive(snapshot.ActiveLocations{"db": {Location: "westus2", Holds: true}})
		o.opts.Publisher.Flush()
		if l := o.opts.Publisher.Load(); tt.object == "target/" {
			tt.object += string(l.TargetsOf(l.SingleActiveProfiles()[0], 0)[0])
		}
		change := []api.Switch{{Object: tt.object, Property: tt.property, Text: tt.text}}
		_, err := o.Switch(t.Context(), change, terms())
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "--bypass promotion") {
			t.Errorf("%v: got %v, want refused %t", change, err, tt.refused)
		}
		if _, err := o.Switch(t.Context(), change, terms("promotion")); err != nil {
			t.Errorf("%v with the bypass: %v", change, err)
		}
	}
}
