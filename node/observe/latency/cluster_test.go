package latency

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/storage/store"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// This file runs services in a fake cluster, on fake time.

const (
	testInterval = 15 * time.Second
	testLatency  = 50 * time.Millisecond // of a call
	// takeover is the time until the others have replaced a learner that is gone.
	takeover = 12 * time.Second
)

type testCluster struct {
	t *testing.T

	mu       sync.Mutex // guards the rest, and the fields of the nodes
	nodes    []*testNode
	settings Settings
	calls    []testCall
	moving   bool // each step of an estimator changes a route
}

type testCall struct {
	from, to *testNode
	method   string
	bytes    int
}

// testNode is a node, with the state that survives its restarts.
type testNode struct {
	Node
	c *testCluster

	side      int           // nodes reach each other if their sides are equal
	alone     bool          // it has not met the other nodes yet
	delay     time.Duration // before it responds to a call
	corrupts  bool          // tables that it receives are damaged
	clockSkew time.Duration
	file      []byte
	diskErr   error
	writes    int

	service  *Service // nil while it is down
	stop     func()
	started  time.Time
	registry *prometheus.Registry
	heard    map[*testNode]testReport
	samples  *rtt.Batch
	applied  *rtt.Table
	events   []string
	steps    int
	lastNow  time.Time // of the last step
}

type testReport struct {
	nodereport.Latency
	at time.Time
}

// inCluster runs a test with running name servers at different locations. The first
// one is the learner.
func inCluster(t *testing.T, size int, test func(c *testCluster, nodes []*testNode)) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := &testCluster{t: t, settings: Settings{Learning: configs.Learning{Mode: configs.LearnApply, Interval: testInterval}}}
		for range size {
			c.add(func(*testNode) {}).start()
		}
		defer func() {
			for _, n := range c.nodes {
				n.kill()
			}
		}()
		pass(2 * time.Second)
		test(c, slices.Clone(c.nodes))
	})
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c *testCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *testCluster) add(configure func(*testNode)) *testNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := fmt.Sprint("n", len(c.nodes))
	n := &testNode{
		c:  c,
		ID: cluster.NodeID(name), Name: name, Location: routing.LocationName("at-" + name), NameServer: true,
	}
	configure(n)
	c.nodes = append(c.nodes, n)
	return n
}

func (c *testCluster) isolate(nodes ...*testNode) {
	c.locked(func() {
		for _, n := range nodes {
			n.side = 1
		}
	})
}

func (c *testCluster) heal() {
	c.locked(func() {
		for _, n := range c.nodes {
			n.side, n.alone = 0, false
		}
	})
}

// countCalls returns the number of calls so far that match.
func (c *testCluster) countCalls(match func(testCall) bool) (count int) {
	c.locked(func() {
		for _, call := range c.calls {
			if match(call) {
				count++
			}
		}
	})
	return count
}

// expect checks that nodes have one version in service, with a number of entries.
func (c *testCluster) expect(entries int, nodes ...*testNode) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range nodes {
		if got := n.service.Table(); got.Len() != entries || got != n.applied {
			c.t.Errorf("%s: got %d entries and %d in service, want %d", n.Name, got.Len(), n.applied.Len(), entries)
		}
		if got, want := n.service.version(), nodes[0].service.version(); got != want {
			c.t.Errorf("%s: got version %+v, want %+v as at %s", n.Name, got, want, nodes[0].Name)
		}
	}
}

func (n *testNode) start() {
	c := n.c
	pass(time.Millisecond) // gives the nodes an order of seniority
	c.locked(func() {
		n.started, n.registry, n.heard = time.Now(), prometheus.NewRegistry(), map[*testNode]testReport{}
		n.samples, n.applied = &rtt.Batch{}, nil
	})
	s, err := New(Options{
		Self: n.ID, Cluster: n, Owners: n, RPC: rpc.Mux{}, Samples: testSamples{n}, Disk: n, Announce: func() {},
		NewEstimator: func(previous *rtt.Table) Estimator { return &countingEstimator{node: n, table: previous} },
		Settings:     func() (s Settings) { c.locked(func() { s = c.settings }); return s },
		Conditions: func(now time.Time) (rtt.Conditions, bool) {
			return rtt.Conditions{Now: now, Locations: []rtt.Location{{Name: "at-n0"}, {Name: "at-n1"}}}, true
		},
		Apply: func(table *rtt.Table) { c.locked(func() { n.applied = table }) },
		Restore: func(_, _ string, take func(store.Generation) error) bool {
			return n.file != nil && take(store.Generation{Data: n.file}) == nil
		},
		Now:    func() (now time.Time) { c.locked(func() { now = time.Now().Add(n.clockSkew) }); return now },
		Event:  func(kind, _, _ string, _ ...any) { c.locked(func() { n.events = append(n.events, kind) }) },
		Logger: slog.New(slog.DiscardHandler), Registerer: n.registry,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	c.locked(func() { n.service, n.stop = s, func() { cancel(); running.Wait() } })
	running.Go(func() { s.Run(ctx) })
}

func (n *testNode) kill() {
	if n.service != nil {
		n.stop()
		n.c.locked(func() { n.service = nil })
	}
}

// testBatch returns one sample for each of a number of networks.
func testBatch(networks int) *rtt.Batch {
	batch := &rtt.Batch{}
	for i := range networks {
		batch.Add(rtt.Scope{Network: testNetwork(i)}, "at-n0", 20)
	}
	return batch
}

func testNetwork(i int) netip.Prefix {
	return rtt.Network(netip.AddrFrom4([4]byte{byte(20 + i>>16), byte(i >> 8), byte(i), 0}))
}

// measure gives the node's collector samples of a number of networks.
func (n *testNode) measure(networks int) { n.c.locked(func() { n.samples = testBatch(networks) }) }

func (n *testNode) post(networks int) {
	n.c.t.Helper()
	if err := n.service.Post(n.c.t.Context(), testBatch(networks)); err != nil {
		n.c.t.Fatalf("posting at %s: %v", n.Name, err)
	}
}

func (n *testNode) reset() {
	n.c.t.Helper()
	if err := n.service.Reset(n.c.t.Context()); err != nil {
		n.c.t.Fatalf("resetting at %s: %v", n.Name, err)
	}
}

func (n *testNode) eventsSoFar() (events []string) {
	n.c.locked(func() { events = slices.Clone(n.events) })
	return events
}

func (n *testNode) problemCodes() (codes []string) {
	for _, p := range n.service.Problems() {
		codes = append(codes, p.Severity+" "+p.Code+" "+p.Subject)
	}
	return codes
}

// known returns the nodes that n knows of, after updating the reports that it has.
func (n *testNode) known() []*testNode {
	if n.alone {
		n.heard[n] = testReport{at: time.Now()}
		return []*testNode{n}
	}
	nodes := slices.DeleteFunc(slices.Clone(n.c.nodes), func(other *testNode) bool { return other.alone })
	for _, other := range nodes {
		switch {
		case other.side != n.side:
		case other.service != nil:
			n.heard[other] = testReport{nodereport.Latency{Table: other.service.version(), Measuring: other.Measuring}, time.Now()}
		}
	}
	return nodes
}

func (n *testNode) Nodes() (nodes []Node) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	for _, other := range n.known() {
		node, report := other.Node, n.heard[other]
		node.Latency, node.Reachable = report.Latency, time.Since(report.at) < 5*time.Second
		nodes = append(nodes, node)
	}
	return nodes
}

func (n *testNode) Candidates(scope routing.LocationName, can members.Filter) []cluster.NodeID {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	e := members.Election{Reports: map[cluster.NodeID]members.Report{}, Now: time.Now()}
	for _, other := range n.known() {
		e.Nodes = append(e.Nodes, members.Registration{ID: other.ID})
		e.Reports[other.ID] = members.Report{Hash: "plan", Started: other.started, LastSeen: n.heard[other].at}
	}
	return e.Candidates(scope, can)
}

func (n *testNode) Call(ctx context.Context, id cluster.NodeID, method string, body []byte) ([]byte, error) {
	var to *testNode
	var service *Service
	var delay time.Duration
	var damageRequest, damageReply bool
	n.c.locked(func() {
		to = n.c.nodes[slices.IndexFunc(n.c.nodes, func(other *testNode) bool { return other.ID == id })]
		if to.side == n.side {
			service = to.service
		}
		delay = to.delay
		damageRequest, damageReply = to.corrupts && method == string(callPut), n.corrupts && method == string(callGet)
	})
	select {
	case <-time.After(testLatency + delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if service == nil {
		return nil, errors.New("connection refused")
	}
	if damageRequest {
		body = damaged(body)
	}
	response, err := service.o.RPC.(rpc.Mux)[method](ctx, n.ID, body)
	if damageReply {
		response = damaged(response)
	}
	n.c.locked(func() { n.c.calls = append(n.c.calls, testCall{n, to, method, len(body) + len(response)}) })
	return response, err
}

func damaged(data []byte) []byte {
	data = slices.Clone(data)
	data[len(data)-2] ^= 1
	return data
}

func (n *testNode) Save(_ string, data []byte) (err error) {
	n.c.locked(func() {
		if err = n.diskErr; err == nil {
			n.file = data
			n.writes++
		}
	})
	return err
}

func (n *testNode) Remove(string) (err error) {
	n.c.locked(func() {
		if err = n.diskErr; err == nil {
			n.file = nil
		}
	})
	return err
}

type testSamples struct{ n *testNode }

func (s testSamples) Take() (batch *rtt.Batch) {
	s.n.c.locked(func() { batch, s.n.samples = s.n.samples, &rtt.Batch{} })
	return batch
}

func (s testSamples) Measuring() (measuring bool) {
	s.n.c.locked(func() { measuring = s.n.Measuring })
	return measuring
}

// countingEstimator adds an entry for every sample, so that the length of a table
// shows whether samples were lost or counted twice.
type countingEstimator struct {
	node  *testNode
	table *rtt.Table
	added int
}

func (e *countingEstimator) Add(_ rtt.Conditions, batch *rtt.Batch) { e.added += batch.Len() }

func (e *countingEstimator) Step(c rtt.Conditions) *rtt.Table {
	var moving bool
	e.node.c.locked(func() { e.node.steps, e.node.lastNow, moving = e.node.steps+1, c.Now, e.node.c.moving })
	if moving {
		e.added++
	}
	if e.added == 0 {
		return e.table
	}
	entries := slices.Collect(e.table.All())
	for ; e.added > 0; e.added-- {
		entries = append(entries, rtt.Entry{
			Scope: rtt.Scope{Network: testNetwork(len(entries))}, Prefer: []routing.LocationName{e.node.Location},
			Times: []rtt.Estimate{{Location: e.node.Location, Ms: 20, Samples: 1, Networks: 1, Updated: c.Now}},
		})
	}
	e.table = rtt.NewTable(entries)
	return e.table
}
