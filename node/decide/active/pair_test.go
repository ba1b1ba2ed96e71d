package active

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/base/statefile"
	"meridian/node/decide/active/primary"
	"meridian/node/nodetest"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const us, eu = "westus2", "westeurope"

type knownPeers struct {
	members.Peers
	known []members.Registration
}

func (p knownPeers) Known() []members.Registration { return p.known }

// pairNode is a Service whose steps and calls are made by the test.
type pairNode struct {
	*Service
	id        cluster.NodeID
	status    atomic.Int32 // of its primaryCheck
	isStalled bool
	dataDir   string
	diskError *atomic.Uintptr // the syscall.Errno of its writes, or 0
	diskHang  *atomic.Int64   // how long each of its writes takes
}

func (n *pairNode) Probe(context.Context, healthprobe.Target) healthprobe.Result {
	r := healthprobe.Result{At: time.Now(), Status: int(n.status.Load()), Reason: healthprobe.ReasonStatus}
	if r.Status == 200 {
		r.Reason = healthprobe.ReasonOK
	}
	return r
}

func (n *pairNode) result() election.Result { return n.outcome().results["db"] }

func (n *pairNode) isOpen() bool { return time.Now().Before(n.result().OpenUntil) }

// connect opens a connection that ends only when it is aborted.
func (n *pairNode) connect(t *testing.T) (aborted *bool) {
	aborted = new(bool)
	if _, ok := n.gate("db").Enter(func() { *aborted = true }); !ok {
		t.Fatalf("%s admits no request", n.id)
	}
	return aborted
}

type pair struct{ a, b *pairNode }

// newPair returns two locations that follow their database, whose primary is in a.
func newPair(t *testing.T) pair {
	l := nodetest.Live(t, strings.NewReplacer(
		"target: 192.0.2.1,", `target: 192.0.2.1, primaryCheck: "http://localhost:1",`,
		"target: 192.0.2.2,", `target: 192.0.2.2, primaryCheck: "http://localhost:2",`,
	).Replace(nodetest.SingleActive))
	var known []members.Registration
	for _, at := range []string{us, eu} {
		known = append(known, members.Registration{
			ID:   cluster.NodeID(at),
			Name: at, Location: at, Roles: []string{intent.RoleGateway, intent.RoleProbe},
		})
	}
	start := func(r members.Registration, status int32) *pairNode {
		log := slog.New(slog.DiscardHandler)
		dataDir, diskError, diskHang := t.TempDir(), &atomic.Uintptr{}, &atomic.Int64{}
		state, err := statefile.Open(statefile.Options{
			Path: dataDir, Logger: log, Problems: &problems.List{}, Event: func(_, _, _ string, _ ...any) {},
			Fault: func() error {
				time.Sleep(time.Duration(diskHang.Load()))
				if errno := syscall.Errno(diskError.Load()); errno != 0 {
					return errno
				}
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		group := lifecycle.New(log)
		t.Cleanup(func() { group.Cancel(); state.Close() })
		n := &pairNode{id: r.ID, Service: &Service{wakeUp: make(chan struct{}, 1), viewsOf: l, opts: Options{
			Cluster: knownPeers{known: known}, Live: func() *snapshot.Live { return l }, State: state, Group: group,
			Leaving:  func() bool { return false },
			Backends: func(routing.ProfileName) pipeline.Readiness { return pipeline.Ready },
		}}}
		n.dataDir, n.diskError, n.diskHang = dataDir, diskError, diskHang
		n.status.Store(status)
		n.views = map[routing.ProfileName]*election.View{"db": {FollowsPrimary: true, Candidates: []election.Candidate{
			{Location: us, Fitness: election.Fit, Gateways: true}, {Location: eu, Fitness: election.Fit, Gateways: true},
		}}}
		n.election = election.New(memberOf(r.ID, &r.Node), time.Now(), nil, nil)
		n.primary = primary.New(primary.Options{
			Location: routing.LocationName(r.Location), Prober: n, Group: group, Changed: func() {},
		})
		n.primary.Follow(l)
		return n
	}
	p := pair{start(known[0], 200), start(known[1], 503)}
	p.run(15 * time.Second)
	return p
}

func (p pair) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(stepInterval) {
		for _, n := range []*pairNode{p.a, p.b} {
			if !n.isStalled {
				n.step(nil)
			}
		}
		if !p.a.isStalled && !p.b.isStalled {
			p.a.callNode(p.b)
			p.b.callNode(p.a)
		}
	}
}

func (n *pairNode) callNode(to *pairNode) {
	reply, _ := to.receive(n.id, n.outcome().status)
	n.step(func(e *election.Election, now time.Time) {
		e.Called(&election.Call{To: election.NodeID(to.id), Sent: now, Ended: now, Reply: reply})
	})
}

func (p pair) pause(t *testing.T) {
	p.b.step(func(e *election.Election, _ time.Time) {
		if err := e.CheckSwitchover("db", eu, true); err != nil {
			t.Fatal(err)
		}
		e.Switchover("db", eu, true)
	})
}

func TestStalledLocationIsNotDrainedWhileBusy(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		p.a.isStalled = true
		p.pause(t)
		p.run(11 * time.Second)
		p.a.isStalled = false
		p.a.step(nil)
		aborted := p.a.connect(t)
		var early time.Duration
		for ; !*aborted; p.run(stepInterval) {
			if p.b.result().Drained {
				early += stepInterval
			}
		}
		if early > 0 {
			t.Errorf("b reports that a is drained %v before a aborts its connection", early)
		}
		if p.run(2 * time.Second); !p.b.result().Drained {
			t.Error("a is never drained")
		}
	})
}

func TestStaleCheckDoesNotUndoASwitchover(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		p.pause(t)
		if p.run(6 * time.Second); !p.b.result().Drained {
			t.Fatal("a is not drained")
		}
		// b sees the promotion before the next probe of a ends.
		p.b.status.Store(200)
		p.run(time.Second)
		p.a.status.Store(503)
		p.a.isStalled = true
		if p.run(6 * time.Second); !p.b.isOpen() {
			t.Fatal("b is not open")
		}
		before := p.a.gate("db").closedAt
		p.a.isStalled = false
		if p.run(stepInterval); p.a.gate("db").closedAt.After(before) {
			t.Error("the gate of a has opened, although its check has returned 503 for 6 s")
		}
		if r := p.b.result(); r.Location != eu || !p.b.isOpen() {
			t.Errorf("b has the active location %s (%s), and open = %t", r.Location, r.Cause, p.b.isOpen())
		}
	})
}

func TestStaleCheckDoesNotRenewTheLease(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		aborted := p.a.connect(t)
		p.a.isStalled = true
		p.a.status.Store(503)
		p.b.status.Store(200)
		if p.run(time.Minute); !p.b.isOpen() {
			t.Fatal("b is not open")
		}
		p.a.isStalled = false
		resumed := time.Now()
		for p.a.step(nil); !*aborted; {
			p.run(stepInterval)
		}
		if took := time.Since(resumed); took > 0 {
			t.Errorf("a keeps its connection for %v after a stall of a minute", took)
		}
	})
}

func TestPauseEndsAtTheOldPrimary(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		p.pause(t)
		if p.run(election.PauseTime - time.Second); p.a.isOpen() || p.b.isOpen() {
			t.Error("a location is open during the pause")
		}
		const want = "and then return to " + us + " if it is still the primary"
		if got := describeSwitchover("db", new(p.b.result()), false, true); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
		if p.run(3 * time.Second); !p.a.isOpen() {
			t.Error("a is still the primary, but does not open after the pause")
		}
	})
}

func TestPromotionWithoutAPauseLimitsTheOverlap(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		aborted := p.a.connect(t)
		p.a.status.Store(503)
		p.b.status.Store(200)
		if p.run(time.Second); p.a.isOpen() || !p.b.isOpen() || *aborted {
			t.Errorf("got a open %t, b open %t and aborted %t, want only b open", p.a.isOpen(), p.b.isOpen(), *aborted)
		}
		if p.run(election.DrainTime); !*aborted {
			t.Error("a keeps its connection")
		}
	})
}
