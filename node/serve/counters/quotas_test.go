package counters

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/quota"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
)

// These tests check the table of overshoots in docs/policies/limits.md.
const (
	allowance = 1000
	spacing   = 20 * time.Millisecond // 50 calls a second
	delay     = 100 * time.Millisecond
)

type gateway struct {
	*quotaSyncer
	group   *lifecycle.Group
	disk    []byte
	crashed bool
	methods rpc.Mux
}

type network struct {
	t     *testing.T
	names []cluster.NodeID

	mu       sync.Mutex
	gateways map[cluster.NodeID]*gateway
	cut      []cluster.NodeID // links such as "ab"
	work     int              // calls and saves
}

func scenario(t *testing.T, size int, run func(n *network)) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := &network{t: t, names: []cluster.NodeID{"a", "b", "c"}[:size], gateways: map[cluster.NodeID]*gateway{}}
		for _, name := range n.names {
			n.start(name, nil)
		}
		time.Sleep(time.Minute)
		run(n)
		for _, name := range n.names {
			n.stop(name, false)
		}
	})
}

func (n *network) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func (n *network) start(name cluster.NodeID, disk []byte) {
	log := slog.New(slog.DiscardHandler)
	g, store := &gateway{methods: rpc.Mux{}, group: lifecycle.New(log)}, quota.New(string(name), time.Now())
	_ = store.Merge(disk, time.Now())
	g.quotaSyncer = newQuotaSyncer(quotaOptions{
		Store: store, RPC: g.methods, Logger: log, Enabled: func() bool { return true },
		Peers: func() []cluster.NodeID {
			return slices.DeleteFunc(slices.Clone(n.names), func(id cluster.NodeID) bool { return id == name })
		},
		Call: func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
			n.mu.Lock()
			n.work++
			peer := n.gateways[to]
			lost := g.crashed || peer == nil || peer.crashed || slices.Contains(n.cut, min(name, to)+max(name, to))
			n.mu.Unlock()
			if lost {
				return nil, errors.New("unreachable")
			}
			time.Sleep(delay)
			return peer.methods[method](ctx, name, body)
		},
		Save: func(data []byte) error {
			n.locked(func() {
				if n.work++; !g.crashed {
					g.disk = data
				}
			})
			return nil
		},
	})
	n.locked(func() { n.gateways[name] = g })
	g.group.OnStop("quotas", g.Shutdown)
	g.CatchUp(n.t.Context())
	g.start(g.group)
}

func (n *network) stop(name cluster.NodeID, crash bool) (disk []byte) {
	g := n.gateways[name]
	n.locked(func() { g.crashed = crash })
	if err := g.group.Stop(n.t.Context()); err != nil {
		n.t.Error(err)
	}
	return g.disk
}

// send spreads calls over gateways, and returns how many were admitted.
func (n *network) send(calls int, to ...cluster.NodeID) (admitted int) {
	for i := range calls {
		time.Sleep(spacing)
		if n.gateways[to[i%len(to)]].o.Store.Take(quota.Window{}.ID("k"), 1, allowance) {
			admitted++
		}
	}
	return admitted
}

func (n *network) expect(admitted, overshoot int) {
	n.t.Helper()
	n.t.Logf("overshoot: %d", admitted-allowance)
	if admitted < allowance || admitted > allowance+overshoot {
		n.t.Errorf("got %d calls admitted, want %d to %d", admitted, allowance, allowance+overshoot)
	}
}

func TestConnectedThenIdle(t *testing.T) {
	scenario(t, 3, func(n *network) {
		n.expect(n.send(2*allowance, n.names...), 15)
		n.locked(func() { n.work = 0 })
		time.Sleep(time.Minute)
		n.locked(func() {
			if n.work != 0 {
				n.t.Errorf("got %d calls and saves while idle, want none", n.work)
			}
		})
	})
}

func TestPartition(t *testing.T) {
	scenario(t, 2, func(n *network) {
		admitted := n.send(600, "a")
		time.Sleep(time.Second)
		n.locked(func() { n.cut = []cluster.NodeID{"ab"} })
		n.expect(admitted+n.send(allowance, "a", "b"), 400)
		n.locked(func() { n.cut = nil })
		time.Sleep(repairInterval + pushInterval + delay)
		for name, g := range n.gateways {
			if got := g.o.Store.Used(quota.Window{}.ID("k")); got != 1400 {
				n.t.Errorf("%s: got a usage of %d after the partition, want 1400", name, got)
			}
		}
	})
}

func TestUsageOfALostGatewayIsPassedOn(t *testing.T) {
	scenario(t, 3, func(n *network) {
		n.locked(func() { n.cut = []cluster.NodeID{"ac"} })
		admitted := n.send(547, "a")
		n.stop("a", true)
		n.expect(admitted+n.send(allowance, "c"), 10)
	})
}

func TestRestart(t *testing.T) {
	for name, test := range map[string]struct {
		size, overshoot int
		crash, loseDisk bool
	}{
		"shutdown alone":         {size: 1},
		"crash alone":            {size: 1, crash: true, overshoot: 50},
		"crash":                  {size: 2, crash: true, overshoot: 10},
		"shutdown and lost disk": {size: 2, loseDisk: true},
		"crash and lost disk":    {size: 2, crash: true, loseDisk: true, overshoot: 10},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, test.size, func(n *network) {
				admitted := n.send(997, "a")
				disk := n.stop("a", test.crash)
				if test.loseDisk {
					disk = nil
				}
				n.start("a", disk)
				n.expect(admitted+n.send(100, "a"), test.overshoot)
			})
		})
	}
}
