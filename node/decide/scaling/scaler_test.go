package scaling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/autoscale/driver"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
)

const twoLocations = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e, addresses: [192.0.2.20]}]}
`

// fakeDriver records the requests that it executes.
type fakeDriver struct {
	units    int
	failures int // the number of attempts that fail before one succeeds
	attempts []string
}

func (d *fakeDriver) Units(context.Context) (int, bool, error) { return d.units, true, nil }
func (d *fakeDriver) Shutdown(context.Context) error           { return nil }

func (d *fakeDriver) Scale(_ context.Context, o driver.Request) (string, error) {
	d.attempts = append(d.attempts, fmt.Sprintf("%d>%d", o.From, o.To))
	if d.failures--; d.failures >= 0 {
		return "", errors.New("quota exceeded")
	}
	d.units = o.To
	return "done", nil
}

// soloPeers is a cluster whose only report is that of the scaler under test.
type soloPeers struct {
	*members.Members
	scaler *Scaler
}

func (p *soloPeers) Reports() map[cluster.NodeID]members.Report {
	return map[cluster.NodeID]members.Report{p.ID(): {Report: nodereport.Report{Scaling: p.scaler.Report(time.Now())}, LastSeen: time.Now()}}
}

// newScaler returns the scaler of a standalone node on which alice has requested 3 units.
func newScaler(t *testing.T, f *nodetest.Fixture, d *fakeDriver) *Scaler {
	t.Helper()
	request := intent.Held{
		Object: intent.LocationObject(nodetest.Location), Property: intent.Units,
		ID: intent.ID{Time: 1, Node: intent.NodeID(f.Members.ID())}, Text: "3", By: "alice",
	}
	peers := &soloPeers{Members: f.Members}
	s, err := New(Options{
		Node: nodetest.Name, Location: nodetest.Location, Config: &driver.Options{},
		OpenDriver: func(*driver.Options, *slog.Logger) (driver.Driver, error) { return d, nil },
		Snapshots:  f.Publisher(t, twoLocations, publisher.Hooks{Overrides: func() []intent.Held { return []intent.Held{request} }}),
		Peers:      peers, Heads: f.Heads, Registrations: f.Registrations, SendReport: func() {}, InTouch: func() bool { return true },
		Event: f.Event, Record: f.Record, Group: f.Group, State: f.State, Startup: f.Startup, Logger: f.Logger, Registerer: f.Registry,
	})
	if err != nil {
		t.Fatal(err)
	}
	peers.scaler = s
	return s
}

// run steps a scaler once a second.
func run(s *Scaler, seconds int) {
	for range seconds {
		s.step()
		s.Watch(time.Now())
		time.Sleep(time.Second)
	}
}

// TestRequestIsExecutedOnce checks that an external change is not undone, even after a
// restart.
func TestRequestIsExecutedOnce(t *testing.T) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		f, d := nodetest.Open(t, dir), &fakeDriver{units: 1}
		run(newScaler(t, f, d), 10)
		f.Stop(t)
		d.units = 5
		s := newScaler(t, nodetest.Open(t, dir), d)
		run(s, 60)
		if want := []string{"1>3"}; !slices.Equal(d.attempts, want) {
			t.Errorf("got %q, want %q", d.attempts, want)
		}
		all, err := s.Autoscale(t.Context(), nodetest.Location)
		if want := "3 requested by alice; there are now 5"; err != nil || all[0].Why != want {
			t.Errorf("got %+v, %v; want %q", all, err, want)
		}
	})
}

func TestFailuresAreRetriedAndReported(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		f, d := nodetest.New(t), &fakeDriver{units: 1, failures: 3}
		s := newScaler(t, f, d)
		l := s.opts.Snapshots.Load()
		run(s, 5) // attempts after 0, 1 and 3 seconds
		if p := s.Problems(l); len(d.attempts) != 3 || len(p) != 1 || p[0].Code != "scaling_failing" || !strings.Contains(p[0].Text, "quota exceeded") {
			t.Errorf("got %d attempts and %+v, want 3 and the driver's error", len(d.attempts), p)
		}
		run(s, 5)
		if p := s.Problems(l); d.units != 3 || len(p) != 0 {
			t.Errorf("got %d units and %+v, want 3 and no problem", d.units, p)
		}
	})
}

func TestOrderUnitsRefusals(t *testing.T) {
	s := newScaler(t, nodetest.New(t), &fakeDriver{})
	for _, tt := range []struct {
		location string
		units    int
		want     string
	}{
		{"atlantis", 2, "atlantis"},
		{"westus2", 0, "must be between 1 and"},
		{"westeurope", 2, "no node in westeurope has a scaling driver"},
	} {
		if _, err := s.OrderUnits(t.Context(), tt.location, tt.units, api.ChangeOptions{}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%d units in %s: got %v, want %q", tt.units, tt.location, err, tt.want)
		}
	}
}
