package observer

import (
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// recordingPublisher records what an observer passes to the publisher.
type recordingPublisher struct {
	frozen   map[healthprobe.TargetID]healthprobe.Decision
	isolated bool
}

func (p *recordingPublisher) ObserveLocal(healthprobe.Row, func(*healthprobe.Quorum)) {}
func (p *recordingPublisher) ObservePeers([]publisher.ObserverRow, []string)          {}
func (p *recordingPublisher) SetIsolated(isolated bool)                               { p.isolated = isolated }

func (p *recordingPublisher) RestoreFrozen(m map[healthprobe.TargetID]healthprobe.Decision) {
	p.frozen = m
}

// silentCluster has nodes in two other locations, which never send a report.
type silentCluster struct {
	*members.Members
	state cluster.MemberState // the gossip state of eu
}

func (c *silentCluster) Connected() bool                 { return true }
func (c *silentCluster) NameOf(id cluster.NodeID) string { return string(id) }

func (c *silentCluster) Registered() []members.Registration {
	return []members.Registration{{ID: "eu", Place: "westeurope"}, {ID: "jp", Place: "japaneast"}}
}

func (c *silentCluster) Gossip() map[cluster.NodeID]cluster.Member {
	return map[cluster.NodeID]cluster.Member{"eu": {State: c.state}}
}

func options(f *nodetest.Fixture, p Publisher, l *snapshot.Live) Options {
	return Options{
		Node: nodetest.Name, Location: nodetest.Location, Live: func() *snapshot.Live { return l }, Publisher: p,
		Registry: f.Members, RPC: rpc.Mux{}, Records: f.Records, Reports: f.Reports, AllowForgetting: f.Registrations.AllowForgetting,
		Event: f.Event, Group: f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry,
	}
}

func TestFrozenStatusSurvivesRestart(t *testing.T) {
	freeze := intent.Held{Object: "service", Property: intent.Frozen, Text: snapshot.True}
	l := nodetest.Live(t, nodetest.Header+"profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]", freeze)
	l.Statuses = map[healthprobe.TargetID]healthprobe.Decision{"shop/a": {Health: routing.Down, Failing: true}}
	dir, p := t.TempDir(), &recordingPublisher{}
	f := nodetest.Open(t, dir)
	New(options(f, p, l)).Follow(nil, l)
	f.Stop(t)

	New(options(nodetest.Open(t, dir), p, nil)).Load()
	if got := p.frozen["shop/a"]; got.Health != routing.Down || !got.Failing {
		t.Errorf("got %+v, want shop/a down and failing", p.frozen)
	}
}

// TestIsolation checks that a node which reaches no other location marks itself as
// isolated after AloneAfter, and never lets the registry expire the other nodes.
func TestIsolation(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		f, p := nodetest.New(t), &recordingPublisher{}
		c := &silentCluster{Members: f.Members, state: cluster.Alive}
		o := options(f, p, nil)
		o.Registry = c
		o.AllowForgetting = func(until time.Time) { t.Errorf("nodes may be forgotten until %v, want never", until) }
		ob := New(o)
		for elapsed := time.Duration(0); elapsed < 2*AloneAfter; elapsed += Interval {
			ob.Tick(time.Now())
			if want := elapsed >= AloneAfter; p.isolated != want {
				t.Fatalf("after %v: got isolated %t, want %t", elapsed, p.isolated, want)
			}
			time.Sleep(Interval)
		}

		c.state = cluster.Suspect
		changed, events := ob.Tick(time.Now()), f.Events()
		if want := "the gossip state of node eu changed from alive to suspect"; !changed || len(events) != 1 || events[0].Text != want {
			t.Errorf("got changed %t and %+v, want the event %q", changed, events, want)
		}
	})
}
