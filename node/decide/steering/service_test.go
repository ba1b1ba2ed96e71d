package steering

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

const us, eu = "westus2", "westeurope"

// testCluster has one node in each location, whose ID is the name of that location.
type testCluster struct {
	nodes map[cluster.NodeID]*testNode
	live  *snapshot.Live
	owner cluster.NodeID
	cut   bool // all calls fail
	calls int
}

type testNode struct {
	otherMethods
	*testCluster
	rpc.Mux
	id      cluster.NodeID
	service *Service
	shares  steering.Shares
	events  []string
}

func planWith(t *testing.T, mode string) *snapshot.Live {
	t.Helper()
	return nodetest.Live(t, strings.Replace(nodetest.Services, "name: contoso,", "name: contoso, steering: "+mode+",", 1))
}

func newTestCluster(t *testing.T, mode string) *testCluster {
	t.Helper()
	c := &testCluster{nodes: map[cluster.NodeID]*testNode{}, owner: us, live: planWith(t, mode)}
	live, log := func() *snapshot.Live { return c.live }, slog.New(slog.DiscardHandler)
	for _, id := range []cluster.NodeID{us, eu} {
		n := &testNode{testCluster: c, Mux: rpc.Mux{}, id: id}
		n.service = New(Options{
			Gates: NewGates(routing.LocationName(id), live), Cluster: n, Owners: c, Live: live,
			Publish: func(s steering.Shares) { n.shares = s }, Group: lifecycle.New(log), Logger: log,
			Loads: func() map[healthprobe.TargetID]healthprobe.LoadReport { return nil },
			Event: func(kind, _, _ string, _ ...any) { n.events = append(n.events, kind) },
		})
		c.nodes[id] = n
	}
	return c
}

func (c *testCluster) Candidates(routing.LocationName, members.Filter) []cluster.NodeID {
	return []cluster.NodeID{c.owner}
}

func (n *testNode) NameOf(id cluster.NodeID) string { return string(id) }

func (c *testCluster) Registered() (out []members.Registration) {
	for id := range c.nodes {
		out = append(out, members.Registration{ID: id, Place: routing.LocationName(id), State: intent.Active, Roles: []string{intent.RoleGateway}})
	}
	return out
}

func (c *testCluster) Reports() map[cluster.NodeID]members.Report {
	out := map[cluster.NodeID]members.Report{}
	for id, n := range c.nodes {
		out[id] = members.Report{Steering: n.service.Deciding(), LastSeen: time.Now()}
	}
	return out
}

func (n *testNode) ID() cluster.NodeID { return n.id }

func (n *testNode) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	if n.calls++; n.cut {
		return nil, errors.New("no route")
	}
	return n.nodes[to].Mux[method](ctx, n.id, body)
}

// run sends rate requests a second to each node. Those that eu serves fail. It returns the share
// of eu's requests that failed.
func (c *testCluster) run(seconds, rate int) (failed float64) {
	for range seconds {
		time.Sleep(time.Second)
		for _, id := range []cluster.NodeID{eu, us} {
			for i := range rate {
				if c.nodes[id].request(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})) == outlier.Failed {
					failed += 1 / float64(seconds*rate)
				}
			}
			c.nodes[id].service.tick()
		}
	}
	return failed
}

func (n *testNode) request(client netip.Addr) (result outlier.Result) {
	g, now := n.service.opts.Gates.Of("contoso.gtm.test"), time.Now()
	g.Arrived()
	meter := &g.Meters().Stayed
	if g.Admit(now, netip.Addr{}, true, false) != 0 {
		meter = &g.Meters().Moved
	} else if n.id == eu {
		result = outlier.Failed
	}
	var r outlier.Request
	meter.Begin(&r, client, now, true)
	r.End(result, now.Add(time.Millisecond))
	return result
}

func TestDecisionsOutliveTheOwnerOnlyIfAnotherTakesOver(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "apply")
		expect := func(when string, moved bool) {
			t.Helper()
			if failed, shares := c.run(5, 100), c.nodes[eu].shares; (failed < 0.02) != moved || (len(shares) > 0) != moved {
				t.Errorf("%s: %.2f of the requests fail, with the shares %v; want moved = %v", when, failed, shares, moved)
			}
		}
		c.run(20, 100)
		expect("after twenty seconds", true)
		c.cut = true
		expect("while the owner is silent", true)
		c.owner, c.cut = eu, false
		expect("after a takeover", true)
		c.owner, c.cut = us, true
		c.run(int(decisionLifetime.Seconds()), 100)
		expect("without an owner", false)
	})
}

func TestReturningOwnerContinuesTheMovesOfItsDeputy(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "apply")
		c.owner = eu
		c.run(25, 100)
		c.nodes[us].service.owner.takeOver(&steering.Decisions{}) // as it has done while it was cut off
		c.owner = us
		if failed := c.run(10, 100); failed >= 0.02 {
			t.Errorf("%.2f of the requests fail, want them to stay moved", failed)
		}
	})
}

func TestModes(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "observe")
		for _, step := range []struct {
			mode         string
			found, moved bool
		}{{"observe", true, false}, {"apply", true, true}, {"off", false, false}} {
			c.live = planWith(t, step.mode)
			c.run(20, 100)
			failed, move := c.run(5, 100), c.nodes[eu].service.opts.Gates.Decisions().Profiles["contoso"].Moves[eu]
			if (move.Phase == outlier.Avoided) != step.found || (failed < 0.02) != step.moved {
				t.Errorf("got %+v, and %.2f of the requests fail; want %+v", move, failed, step)
			}
		}
	})
}

func TestIdleClusterMakesNoCalls(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "apply")
		c.run(1, 1)
		c.run(180, 0)
		c.calls = 0
		if c.run(10, 0); c.calls > 0 {
			t.Errorf("got %d calls, want none", c.calls)
		}
	})
}

func TestHealthChecksTakeOver(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "observe")
		c.live = nodetest.Live(t, nodetest.Services+`
apis: [{name: all, path: /, backend: pool}]
backends:
  - {name: A, url: "http://192.0.2.31", region: West Europe}
  - {name: b, url: "http://192.0.2.32", region: West Europe}
  - {name: c, url: "http://192.0.2.33", region: West US 2}
  - {name: pool, type: Pool, pool: {services: [{id: A}, {id: b}, {id: c}]}}
`)
		for _, state := range []snapshot.Application{snapshot.RequestsFail, snapshot.BackendsDown, snapshot.NoFault} {
			c.live.Applications.In = map[snapshot.Deployment]snapshot.Application{{Profile: "contoso", Location: eu}: state}
			c.live.CacheAssessments()
			c.run(20, 100)
			if got := c.nodes[eu].service.opts.Gates.Decisions().Profiles["contoso"].Moves[eu]; (got.Phase == outlier.Avoided) != (state != snapshot.BackendsDown) {
				t.Errorf("%q: got %+v", state, got)
			}
		}
	})
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }
