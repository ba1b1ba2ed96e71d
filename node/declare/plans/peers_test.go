package plans

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/declare/plans/plansync"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// fakePeer is the only other node. It is too busy to respond to callPing.
type fakePeer struct {
	members.View
	plansync.RPC
	state    cluster.MemberState
	down     bool
	compile  func() ([]byte, error)
	compiled int
}

func (p *fakePeer) Others() []members.Registration {
	return []members.Registration{{ID: "peer"}}
}

func (p *fakePeer) Reachable() []members.Registration {
	if !p.state.Live() {
		return nil
	}
	return p.Others()
}

func (p *fakePeer) NameOf(cluster.NodeID) string { return "eu-1" }

func (p *fakePeer) Gossip() map[cluster.NodeID]cluster.Member {
	return map[cluster.NodeID]cluster.Member{"peer": {State: p.state}}
}

func (p *fakePeer) CallAlive(_ context.Context, _ cluster.NodeID, method string, _ []byte) ([]byte, error) {
	switch {
	case p.down:
		return nil, errors.New("connection refused")
	case method == string(callCompile):
		p.compiled++
		return p.compile()
	}
	return nil, &cluster.RemoteError{Kind: cluster.RemoteBusy}
}

func (p *fakePeer) die() ([]byte, error) {
	p.down = true
	return nil, io.ErrUnexpectedEOF
}

func respondWith(body string, err error) func() ([]byte, error) {
	return func() ([]byte, error) { return []byte(body), err }
}

// startWithPeer starts a primary whose file has been edited but not reloaded.
func startWithPeer(t *testing.T) (*testNode, *fakePeer) {
	peer := &fakePeer{state: cluster.Alive, compile: respondWith("{}", nil)}
	n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) {
		peer.View, peer.RPC = o.Members, o.RPC
		o.Members, o.RPC = peer, peer
	})
	n.writeFile(t, document("192.0.2.2"))
	return n, peer
}

func TestLostPeerHasNotAgreed(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*testNode, *fakePeer)
		held    bool
	}{
		"compiles":            {func(*testNode, *fakePeer) {}, false},
		"known to be dead":    {func(_ *testNode, p *fakePeer) { p.state, p.down = cluster.Dead, true }, false},
		"dead, but unnoticed": {func(_ *testNode, p *fakePeer) { p.down = true }, false},
		"busy": {func(_ *testNode, p *fakePeer) {
			p.compile = respondWith("", &cluster.RemoteError{Kind: cluster.RemoteBusy})
		}, false},
		"shuts down": {func(_ *testNode, p *fakePeer) {
			p.compile = func() ([]byte, error) { p.state = cluster.Left; return p.die() }
		}, false},
		"dies":      {func(_ *testNode, p *fakePeer) { p.compile = p.die }, true},
		"times out": {func(_ *testNode, p *fakePeer) { p.compile = respondWith("", context.DeadlineExceeded) }, true},
		"died before": {func(_ *testNode, p *fakePeer) {
			p.compile = respondWith(`{"crashed": true, "problems": [{"message": "died"}]}`, nil)
		}, true},
		"dies in a safety check": {func(n *testNode, p *fakePeer) {
			n.o.CheckDependencies = func(context.Context, *snapshot.Generation, *snapshot.Generation, bool) []safety.Violation {
				p.state, p.down = cluster.Dead, true
				return nil
			}
		}, true},
	} {
		n, peer := startWithPeer(t)
		tt.prepare(n, peer)
		_, err := n.Loader.Reload(t.Context())
		if held := err != nil && strings.Contains(err.Error(), "node eu-1 died"); held != tt.held || !held && err != nil {
			t.Errorf("%s: got %v, want held=%t", name, err, tt.held)
		}
	}
}

func TestPlanStaysHeldWhileItsVictimIsDown(t *testing.T) {
	n, peer := startWithPeer(t)
	peer.compile = peer.die
	_, _ = n.Loader.Reload(t.Context())
	peer.state = cluster.Dead
	if _, err := n.Loader.Reload(t.Context()); err == nil {
		t.Fatal("the plan was applied once the node that it killed was down")
	}
	before := n.publisher.Load()
	if h, _ := n.commits.checks.check(t.Context(), before, n.mustCompile(t, "192.0.2.2"),
		[]string{catalogue.CheckNodeLost},
		true); len(h.Dangers) > 0 {
		t.Errorf("with a bypass: got %v, want no hold", h)
	}
	n.writeFile(t, document("192.0.2.3"))
	if _, err := n.Loader.Reload(t.Context()); err != nil {
		t.Errorf("another plan: %v", err)
	}
}

func TestAppliedPlanIsNotHeldAgain(t *testing.T) {
	n, peer := startWithPeer(t)
	peer.compile = peer.die
	_, _ = n.Loader.Reload(t.Context())
	peer.state = cluster.Dead
	terms := api.ChangeOptions{By: "ann", Reason: "test", Wait: api.WaitNone, Bypass: []string{catalogue.CheckNodeLost}}
	if _, err := n.Editor.PutPlan(t.Context(), api.Bundle{Name: "service.yaml", Document: document("192.0.2.2")}, "", terms); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{"192.0.2.3", "192.0.2.2"} {
		n.writeFile(t, document(address))
		if _, err := n.Loader.Reload(t.Context()); err != nil {
			t.Errorf("%s, while the node is still down: %v", address, err)
		}
	}
}

func (n *testNode) mustCompile(t *testing.T, address string) *snapshot.Generation {
	t.Helper()
	g, err := n.Status.CompileDraft(api.Bundle{Name: "service.yaml", Document: document(address)})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestHeldFileIsRetriedOnce(t *testing.T) {
	for _, diesAgain := range []bool{false, true} {
		n, peer := startWithPeer(t)
		peer.compile = peer.die
		_, _ = n.Loader.Reload(t.Context())
		if !diesAgain {
			peer.compile = respondWith("{}", nil)
		}
		for range 3 {
			peer.down = false
			if lost := n.Loader.peers.lost.Load(); lost != nil {
				lost.at = lost.at.Add(-lostRetryDelay)
			}
			n.Loader.retryAfterLoss()
		}
		if applied := n.publisher.Load().Serial == 2; applied == diesAgain || peer.compiled != 2 {
			t.Errorf("dies again=%t: got applied=%t after %d attempts, want 2 attempts", diesAgain, applied, peer.compiled)
		}
	}
}

func TestRejectedFileIsAppliedAfterAnUpgrade(t *testing.T) {
	n, peer := startWithPeer(t)
	peer.compile = respondWith(`{"problems": [{"message": "unknown key"}]}`, nil)
	_, _ = n.Loader.Reload(t.Context())
	expect := func(when string, serial uint64) {
		t.Helper()
		n.Loader.retriedAt = time.Time{}
		if n.Loader.retryHeld(); uint64(n.publisher.Load().Serial) != serial {
			t.Errorf("%s: got plan %d, want %d", when, n.publisher.Load().Serial, serial)
		}
	}
	expect("before the upgrade", 1)
	peer.down = true
	expect("while the node is down", 1)
	peer.down, peer.compile = false, respondWith("{}", nil)
	expect("after the upgrade", 2)
}
