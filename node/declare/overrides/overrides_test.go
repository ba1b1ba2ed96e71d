package overrides

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const document = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance}
backends:
  - {name: a, url: "http://192.0.2.40"}
  - {name: b, url: "http://192.0.2.41"}
  - {name: both, type: Pool, pool: {services: [{id: a}, {id: b}]}}
safety: {minEnabledLocations: 1}
`

// open returns the Overrides of a standalone node. Its relay check returns relayErr.
func open(t *testing.T, f *nodetest.Fixture, relayErr error) *Overrides {
	t.Helper()
	return openWith(t, f, document, relayErr)
}

func openWith(t *testing.T, f *nodetest.Fixture, document string, relayErr error) *Overrides {
	t.Helper()
	return New(Options{
		Node: nodetest.Name, Table: f.Overrides, Members: f.Members, Delivery: f.Records,
		Publisher:  f.Publisher(t, document, publisher.Hooks{}),
		CheckRelay: func(context.Context, *snapshot.Live, routing.LocationName) error { return relayErr },
		Promoting:  func(routing.ProfileName) string { return "" },
		Probe: func(context.Context, healthprobe.Target) healthprobe.Result {
			return healthprobe.Result{Reason: healthprobe.ReasonOK}
		},
	})
}

func disableLocation(name string) []api.Switch {
	return []api.Switch{{Object: "location/" + name, Property: string(intent.DisableGateway), Text: snapshot.True}}
}

func disableBackend(name string) []api.Switch {
	return []api.Switch{{Object: "backend/" + name, Property: string(intent.BackendStatus), Text: snapshot.Disabled}}
}

func terms(bypass ...string) api.ChangeOptions {
	return api.ChangeOptions{By: "alice", Reason: "maintenance", Bypass: bypass, Wait: api.WaitAll, Timeout: time.Minute}
}

func TestOverrideIsAppliedAndSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	o := open(t, f, nil)
	dry := terms()
	dry.DryRun = true
	if c, err := o.Switch(t.Context(), disableLocation("westeurope"), dry); err != nil || c.Answers == nil || o.opts.Publisher.Load().Assess("westeurope").OutOfService() {
		t.Errorf("dry run: got %+v, %v, want a preview and no change", c, err)
	}
	c, err := o.Switch(t.Context(), disableLocation("westeurope"), terms())
	if err != nil || !c.Reached || c.Durable != 1 || !o.opts.Publisher.Load().Assess("westeurope").OutOfService() {
		t.Fatalf("got %+v, %v, want the location disabled and saved", c, err)
	}
	if tracked, err := o.Change(t.Context(), c.ID, terms()); err != nil || tracked.Object != "location/westeurope" {
		t.Errorf("looking up the change: got %+v, %v", tracked, err)
	}
	if again, err := o.Switch(t.Context(), disableLocation("westeurope"), terms()); err != nil || !again.Noop {
		t.Errorf("repeated: got %+v, %v, want a no-op", again, err)
	}

	f.Stop(t)
	o = open(t, nodetest.Open(t, dir), nil)
	s := o.Settings(o.opts.Publisher.Load(), intent.LocationObject("westeurope"), intent.DisableGateway)[0]
	if s.Effective != snapshot.True || s.Plan != snapshot.False || s.Intent == nil || s.Intent.By != "alice" || s.Intent.Node != nodetest.Name {
		t.Errorf("after a restart: got %+v, want alice's override", s)
	}
}

// TestCloseConnections checks that the request to close connections can be added to a
// backend that is already disabled, and that it ends when the backend is enabled.
func TestCloseConnections(t *testing.T) {
	o := open(t, nodetest.Open(t, t.TempDir()), nil)
	closing, enable := disableBackend("a"), disableBackend("a")
	closing[0].CloseConnections, enable[0].Text = true, "Enabled"
	for i, step := range []struct {
		change       []api.Switch
		noop, closes bool
	}{
		{disableBackend("a"), false, false},
		{closing, false, true},
		{closing, true, true},
		{disableBackend("a"), true, true},
		{enable, false, false},
		{disableBackend("a"), false, false},
	} {
		c, err := o.Switch(t.Context(), step.change, terms())
		by := o.opts.Publisher.Load().Outcome.At(intent.Target{Object: "backend/a", Property: intent.BackendStatus}).By
		if closes := by != nil && string(by.Detail) == intent.CloseConnectionsDetail; err != nil || c.Noop != step.noop || closes != step.closes {
			t.Errorf("step %d: got no-op %t, closing %t and error %v, want %t and %t", i, c.Noop, closes, err, step.noop, step.closes)
		}
	}
}

func TestSafetyChecks(t *testing.T) {
	for _, tt := range []struct {
		rule     string
		relayErr error
		change   []api.Switch
	}{
		{catalogue.CheckMinEnabled, nil, slices.Concat(disableLocation("westus2"), disableLocation("westeurope"))},
		{catalogue.CheckEmptyPool, nil, slices.Concat(disableBackend("a"), disableBackend("b"))},
		{catalogue.CheckRelay, errors.New("no relay; use --bypass relay"), disableLocation("westus2")},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			o := open(t, nodetest.New(t), tt.relayErr)
			if _, err := o.Switch(t.Context(), tt.change, terms()); err == nil || !strings.Contains(err.Error(), "--bypass "+tt.rule) {
				t.Errorf("got %v, want an error that names the check", err)
			}
			if got := o.opts.Table.Held(); len(got) != 0 {
				t.Errorf("a rejected change wrote %+v", got)
			}
			if _, err := o.Switch(t.Context(), tt.change, terms(tt.rule)); err != nil || len(o.opts.Table.Held()) < len(tt.change) {
				t.Errorf("with a bypass: got %v and %+v, want the whole change written", err, o.opts.Table.Held())
			}
		})
	}
}

func TestUnknownObjects(t *testing.T) {
	o := open(t, nodetest.New(t), nil)
	for name, want := range map[string]string{
		"none": `backend "none" is not in the plan`,
		"both": `"both" is a pool, not a backend; its members are a, b`,
	} {
		_, err := o.Switch(t.Context(), disableBackend(name), terms())
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Kind != api.NotFound || e.Detail != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// The expiry of an override is relative to the time at which its age was taken.
func TestUntil(t *testing.T) {
	at := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	l := &snapshot.Live{Folding: &snapshot.Folding{Folded: at}}
	h := intent.Held{For: time.Hour, Age: 10 * time.Minute}
	if got := Until(&h, l); got == nil || !got.Equal(at.Add(50*time.Minute)) {
		t.Errorf("got %v, want 50 minutes after %v", got, at)
	}
	if got := Until(&intent.Held{}, l); got != nil {
		t.Errorf("permanent override: got %v, want nil", got)
	}
}
