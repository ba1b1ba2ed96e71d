package replication

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/storage/store"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/problems"
	"meridian/node/base/statefile"
	"meridian/node/state/election"
	"meridian/routing"
)

type testNode struct {
	*Group
	calls        rpc.Mux
	cutOff, hung atomic.Bool
}

// testGroup runs the nodes a, b and c, each in a location of that name. a has founded the group.
type testGroup struct {
	t     *testing.T
	dir   string
	nodes sync.Map // maps election.NodeID to *testNode
	id    election.Group
}

func nodeIDs() []election.NodeID { return []election.NodeID{"a", "b", "c"} }

func inGroup(t *testing.T, test func(*testGroup)) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		g := &testGroup{t: t, dir: dir}
		for _, id := range nodeIDs() {
			g.start(id)
			defer g.stop(id)
		}
		g.node("a").Follow(election.Membership{Found: &election.State{Group: election.Group{Generation: 1}}})
		g.id = g.node("a").Replica().State.Group
		g.run(5 * time.Second)
		test(g)
	})
}

func (g *testGroup) node(id election.NodeID) *testNode {
	n, _ := g.nodes.Load(id)
	return n.(*testNode)
}

func (g *testGroup) start(id election.NodeID) {
	n, log := &testNode{calls: rpc.Mux{}}, slog.New(slog.DiscardHandler)
	state, err := statefile.Open(statefile.Options{
		Path: filepath.Join(g.dir, string(id)), Logger: log, Problems: &problems.List{}, Event: func(_, _, _ string, _ ...any) {},
		Fault: func() error { return map[bool]error{true: store.ErrStalled}[n.hung.Load()] },
	})
	if err != nil {
		g.t.Fatal(err)
	}
	n.Group = New(Options{
		Self: election.Member{ID: id, Location: routing.LocationName(id)}, Calls: n.calls, State: state,
		Tasks: lifecycle.New(log), Logger: log, Changed: func() {},
		Send: func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
			time.Sleep(50 * time.Millisecond)
			if other := g.node(election.NodeID(to)); !n.cutOff.Load() && !other.cutOff.Load() {
				return other.calls[method](ctx, cluster.NodeID(id), body)
			}
			return nil, errors.New("no route")
		},
	})
	n.Restore()
	g.nodes.Store(id, n)
}

func (g *testGroup) stop(id election.NodeID) {
	n := g.node(id)
	n.cutOff.Store(true)
	if err := errors.Join(n.opts.Tasks.Stop(context.Background()), n.opts.State.Close()); err != nil {
		g.t.Error(err)
	}
}

// run lets time pass, while the leader wants the present replicas of all nodes as voters.
func (g *testGroup) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		var voters []election.Voter
		for _, id := range nodeIDs() {
			g.node(id).Follow(election.Membership{Group: g.id})
			voters = append(voters, election.Voter{ID: g.node(id).Replica().ID, Node: id, Location: routing.LocationName(id)})
		}
		for _, id := range nodeIDs() {
			if g.node(id).Replica().Leader {
				g.node(id).Follow(election.Membership{Group: g.id, Voters: voters})
			}
		}
	}
}

// move proposes a location at a node, and lets time pass.
func (g *testGroup) move(at election.NodeID, to routing.LocationName) {
	r := g.node(at).Replica().State.Records["www"]
	r.Location = to
	g.node(at).Propose(at, election.Records{"www": r})
	g.run(10 * time.Second)
}

func (g *testGroup) expect(what string, id election.NodeID, location routing.LocationName, leased bool) {
	g.t.Helper()
	r := g.node(id).Replica()
	if got := r.State.Records["www"].Location; got != location || time.Now().Before(r.LeaseUntil) != leased {
		g.t.Errorf("%s: %s has %q and a lease for %v, want %q and a lease: %t", what, id, got, time.Until(r.LeaseUntil), location, leased)
	}
}

func TestMinorityHasNoLease(t *testing.T) {
	inGroup(t, func(g *testGroup) {
		g.move("c", "a")
		g.node("a").cutOff.Store(true)
		g.run(election.Lease)
		g.expect("cut off", "a", "a", false)
		g.move("b", "b")
		g.expect("majority", "c", "b", true)
		g.node("a").cutOff.Store(false)
		g.run(election.Lease)
		g.expect("repaired", "a", "b", true)
	})
}

func TestHungDisksKeepLeasesButCommitNothing(t *testing.T) {
	inGroup(t, func(g *testGroup) {
		g.move("a", "a")
		g.node("b").hung.Store(true)
		g.node("c").hung.Store(true)
		g.move("a", "b")
		for _, id := range nodeIDs() {
			g.expect("hung", id, "a", true)
		}
		g.node("c").hung.Store(false)
		g.run(10 * time.Second)
		g.expect("repaired", "a", "b", true)
	})
}

func TestLogSurvivesARestartOfAllNodes(t *testing.T) {
	inGroup(t, func(g *testGroup) {
		g.move("a", "b")
		for _, id := range nodeIDs() {
			g.stop(id)
		}
		for _, id := range nodeIDs() {
			g.start(id)
		}
		g.run(10 * time.Second)
		g.expect("restarted", "c", "b", true)
	})
}

func TestReplicaThatLostEntriesNeedsAMajority(t *testing.T) {
	for name, damage := range map[string]func(file string, earlier []byte) error{
		"empty disk":   func(file string, _ []byte) error { return os.RemoveAll(filepath.Dir(file)) },
		"damaged file": func(file string, _ []byte) error { return os.WriteFile(file, []byte("x"), 0o600) },
		"rolled back":  func(file string, earlier []byte) error { return os.WriteFile(file, earlier, 0o600) },
	} {
		inGroup(t, func(g *testGroup) {
			file, before := filepath.Join(g.dir, "c", stateFile+".current"), g.node("c").Replica().ID
			earlier, err := os.ReadFile(file)
			g.move("a", "a")
			g.stop("c")
			if err := errors.Join(err, damage(file, earlier)); err != nil {
				g.t.Fatal(err)
			}
			g.start("c")
			g.node("b").cutOff.Store(true)
			g.run(15 * time.Second)
			g.expect(name, "a", "a", false)
			g.node("b").cutOff.Store(false)
			g.run(15 * time.Second)
			if g.expect(name, "c", "a", true); g.node("c").Replica().ID == before {
				g.t.Errorf("%s: the replica has kept its ID", name)
			}
		})
	}
}
