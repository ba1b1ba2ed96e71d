package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
)

// stamp is the value of a test record. The latest one wins.
type stamp struct {
	version Version
	author  NodeID
	brief   bool // the record expires
}

func (s stamp) later(o stamp) bool {
	return o.version.Less(s.version) || s.version == o.version && o.author < s.author
}

const (
	stampKind Kind = "stamp"
	briefKey       = "brief" // key prefix of records that expire
	briefLife      = 20 * time.Second
)

func stampLaw() RecordType[stamp] {
	return RecordType[stamp]{
		Kind: stampKind,
		Parse: func(r Record) (stamp, error) {
			if len(r.Body) > 0 && r.Body[0] == 0xff {
				return stamp{}, ErrMalformed
			}
			return stamp{r.Version, IDOf(r.Author), strings.HasPrefix(r.Key, briefKey)}, nil
		},
		Displaces: func(a, b stamp) bool { return a.later(b) },
		Lifetime: func(s stamp) time.Duration {
			if s.brief {
				return briefLife
			}
			return 0
		},
	}
}

// testCluster is a cluster in memory.
type testCluster struct {
	t     *testing.T
	seed  uint64
	net   *simnet.Network
	rand  *rand.Rand
	nodes []*testNode
	log   *slog.Logger
	alter func(*Options) // optional
}

// testNode is a node of a test cluster. Its disk survives restarts.
type testNode struct {
	w       *testCluster
	id      *Identity
	host    *simnet.Host
	cluster *Cluster
	ledger  *typedLedger[stamp]

	mu     sync.Mutex
	disk   []byte
	diskAt time.Time
	kept   map[string]stamp // decoded contents of disk, for assertions
}

func newTestCluster(t *testing.T, seed uint64, nodes int) *testCluster {
	w := &testCluster{
		t: t, seed: seed, net: simnet.New(seed), rand: rand.New(rand.NewPCG(seed, 1)), log: slog.New(slog.DiscardHandler),
	}
	for i := range nodes {
		w.nodes = append(w.nodes, w.settle(i, testIdentity(t, byte(i+1))))
	}
	return w
}

func (w *testCluster) settle(i int, id *Identity) *testNode {
	return &testNode{w: w, id: id, host: w.net.Host(fmt.Sprintf("10.0.0.%d", i+1))}
}

func (w *testCluster) options(n *testNode) Options {
	o := Options{
		Label: "contoso", Identity: n.id, Name: n.host.IP(), Bind: n.host.IP() + ":7946", Streams: n.host.IP() + ":7947",
		Join: []string{"10.0.0.1:7946"}, Keys: [][]byte{slices.Repeat([]byte{7}, 32)},
		Network: n.host, Logger: w.log, States: map[Kind]State{stampKind: n.ledger},
		Changed: func(Kind) { n.save() }, Roster: w.roster, Random: seedtest.Source(w.seed, n.host.IP()),
		Handlers: map[string]Handler{"keep": func(_ context.Context, _ NodeID, body []byte) ([]byte, error) {
			_, err := n.ledger.Merge(body)
			n.save()
			return nil, err
		}},
	}
	if w.alter != nil {
		w.alter(&o)
	}
	return o
}

// roster returns all nodes with their original addresses.
func (w *testCluster) roster() (out []Peer) {
	for _, n := range w.nodes {
		out = append(out, Peer{ID: n.id.ID(), Name: n.host.IP(), Gossip: n.host.IP() + ":7946", Streams: n.host.IP() + ":7947"})
	}
	return out
}

// start starts a node from its disk.
func (n *testNode) start() {
	n.w.t.Helper()
	n.ledger = newTypedLedger("contoso", stampLaw())
	if disk, at := n.load(); disk != nil {
		if err := n.ledger.Import(disk, time.Since(at)); err != nil {
			n.w.t.Fatalf("node %s: %v", n.host.IP(), err)
		}
	}
	o := n.w.options(n).withDefaults()
	if err := o.validate(); err != nil {
		n.w.t.Fatal(err)
	}
	s, err := newStreamsWithAuth(o, plainAuthenticator{n.id.ID()})
	if err != nil {
		n.w.t.Fatal(err)
	}
	if n.cluster, err = assemble(o, s); err == nil {
		err = n.cluster.Start()
	}
	if err != nil {
		n.w.t.Fatalf("node %s: %v", n.host.IP(), err)
	}
}

// save writes the ledger to disk.
func (n *testNode) save() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disk, n.diskAt, n.kept = n.ledger.Export(), time.Now(), map[string]stamp{}
	for _, e := range n.ledger.Entries() {
		n.kept[e.Record.Key] = e.Value
	}
}

func (n *testNode) load() (disk []byte, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.disk, n.diskAt
}

// kill ends a node as kill -9 does.
func (n *testNode) kill() {
	c := n.cluster
	n.cluster = nil
	n.host.Kill()
	if err := c.Shutdown(context.Background()); err != nil {
		n.w.t.Errorf("node %s: %v", n.host.IP(), err)
	}
}

func (n *testNode) runs() bool { return n.cluster != nil }

// write stores a newer value for a key and broadcasts it.
func (n *testNode) write(key string, size int) (message []byte, s stamp) {
	n.w.t.Helper()
	v := n.top(key).version
	v.Minor++
	message, e, err := n.ledger.Write(n.id, key, v, make([]byte, size))
	if err != nil {
		n.w.t.Fatalf("node %s: %v", n.host.IP(), err)
	}
	n.save()
	n.cluster.Broadcast(stampKind, message)
	return message, e.Value
}

// top returns a node's current value for a key.
func (n *testNode) top(key string) stamp {
	if all := n.ledger.Of(key); len(all) > 0 {
		return all[0].Value
	}
	return stamp{}
}

// stored returns what a node's disk holds.
func (n *testNode) stored(key string) stamp {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.kept[key]
}

func (w *testCluster) startAll() {
	for _, n := range w.nodes {
		n.start()
	}
}

// end stops all nodes and waits for memberlist's last probes.
func (w *testCluster) end() {
	for _, n := range w.nodes {
		if n.runs() {
			n.kill()
		}
	}
	time.Sleep(30 * time.Second)
}

// ips returns the addresses of some nodes.
func (w *testCluster) ips(nodes ...int) (out []string) {
	for _, i := range nodes {
		out = append(out, w.nodes[i].host.IP())
	}
	return out
}

// states counts the members of a node by state.
func (n *testNode) states() map[MemberState]int {
	out := map[MemberState]int{}
	for _, m := range n.cluster.Members() {
		out[m.State]++
	}
	return out
}

// whole reports whether all running nodes see each other as alive.
func (w *testCluster) whole() bool {
	running := 0
	for _, n := range w.nodes {
		if n.runs() {
			running++
		}
	}
	for _, n := range w.nodes {
		if n.runs() && n.states()[Alive] != running {
			return false
		}
	}
	return true
}

// equal reports whether all running nodes have the same records.
func (w *testCluster) equal() bool {
	seen := map[string]bool{}
	for _, n := range w.nodes {
		if n.runs() {
			seen[string(n.ledger.Digest())] = true
		}
	}
	return len(seen) <= 1
}

// within waits for a condition and returns the elapsed time. It fails the test on timeout.
func (w *testCluster) within(most time.Duration, what string, is func() bool) time.Duration {
	w.t.Helper()
	start := time.Now()
	for !is() {
		if time.Since(start) > most {
			w.t.Fatalf("not %s after %v; members: %v", what, most, w.summary())
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(start)
}

func (w *testCluster) summary() string {
	var b strings.Builder
	for i, n := range w.nodes {
		if !n.runs() {
			fmt.Fprintf(&b, "\n%d: not running", i)
			continue
		}
		fmt.Fprintf(&b, "\n%d: %v", i, n.states())
		for _, e := range n.ledger.Entries() {
			fmt.Fprintf(&b, " %s=%d", e.Record.Key, e.Value.version.Minor)
		}
	}
	return b.String()
}

// tally sums the counters of all running nodes.
func (w *testCluster) tally() (suspicions, failures, messages int) {
	for _, n := range w.nodes {
		if n.runs() {
			s, f := n.cluster.gossip.members.counts()
			suspicions, failures = suspicions+s, failures+f
		}
		messages += n.host.Sent().Packets
	}
	return suspicions, failures, messages
}

// plainAuthenticator trusts any claimed identity, which avoids the cost of TLS handshakes.
type plainAuthenticator struct{ self NodeID }

func (plainAuthenticator) isSelf(net.Conn) bool { return false }

func (p plainAuthenticator) client(_ context.Context, conn net.Conn, _ NodeID, protocol string) (net.Conn, error) {
	_, err := conn.Write(append([]byte{byte(len(protocol))}, string(p.self)+protocol...))
	return conn, err
}

func (p plainAuthenticator) server(ctx context.Context, conn net.Conn) (net.Conn, NodeID, string, error) {
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	front := make([]byte, 1+2*nodeIDBytes)
	if _, err := io.ReadFull(conn, front); err != nil {
		return nil, "", "", err
	}
	protocol := make([]byte, front[0])
	_, err := io.ReadFull(conn, protocol)
	return conn, NodeID(front[1:]), string(protocol), err
}

// pass advances the fake clock.
func pass(d time.Duration) { time.Sleep(d) }

// inBubble runs a test with a cluster and a fake clock.
func inBubble(t *testing.T, seed uint64, nodes int, f func(t *testing.T, w *testCluster)) {
	t.Helper()
	clocktest.Bubble(t, func(t *testing.T) {
		w := newTestCluster(t, seed, nodes)
		defer w.end()
		f(t, w)
	})
}

func TestClusterForms(t *testing.T) {
	inBubble(t, 1, 5, func(t *testing.T, w *testCluster) {
		w.startAll()
		took := w.within(5*time.Second, "whole", w.whole)
		t.Logf("whole after %v", took)
		w.nodes[3].write("small", 10)
		took = w.within(time.Second, "equal", w.equal)
		t.Logf("a record of 10 bytes is everywhere after %v", took)
		w.nodes[2].write("big", 40_000)
		took = w.within(time.Second, "equal", w.equal)
		t.Logf("a record of 40,000 bytes is everywhere after %v", took)
		w.within(20*time.Second, "known to reach each other by packets, and how fast", func() bool {
			for _, n := range w.nodes {
				for _, m := range n.cluster.Members() {
					if m.UDP != udpOK || m.ID != n.id.ID() && m.RTT == 0 {
						return false
					}
				}
			}
			return true
		})
		for _, m := range w.nodes[0].cluster.Members() {
			if m.ID != w.nodes[0].id.ID() && m.RTT != 2*time.Millisecond || m.Name == "" || m.Address != m.Name+":7946" {
				t.Errorf("member %+v, want a name, its address and a round trip of 2ms", m)
			}
		}
		if err := w.nodes[4].cluster.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.nodes[4].kill()
		w.within(3*time.Second, "one left", func() bool {
			return maps.Equal(w.nodes[0].states(), map[MemberState]int{Alive: 4, Left: 1})
		})
	})
}
