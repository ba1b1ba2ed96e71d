package healthprobe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// testCluster is a set of locations with one node and one gateway each, in fake
// time. Nodes run a real Monitor and Quorum and exchange encoded rows.
type testCluster struct {
	t          *testing.T
	check      Check
	references []string
	nodes      []*testNode
	locations  []routing.LocationName
	subjects   []Subject
	invariant  func() // called after every decision
	steps      int
	suffix     string // of the node names, which determine the phases of the probes

	requireReference bool // applies to nodes that start afterwards

	mu      sync.Mutex
	dropped map[[2]int]bool // packets from the first location do not reach the second
	failure map[int]Result  // result of probing the gateway of a location, if it fails

	silentReferences bool
	queries          func(node int) arrivals.Times // nil if no node gets queries
}

type testNode struct {
	*Monitor // nil while the node is stopped
	quorum   Quorum
	stored   []byte
	around   Surroundings
}

const clusterStep = 250 * time.Millisecond

// clusterProber probes from one location.
type clusterProber struct {
	c    *testCluster
	from int
}

func (p clusterProber) Reach(context.Context, string) error {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.c.silentReferences {
		return errors.New("no response")
	}
	return nil
}

func (p clusterProber) lastQueries() arrivals.Times {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.c.queries == nil {
		return arrivals.Times{}
	}
	return p.c.queries(p.from)
}

func (p clusterProber) Probe(ctx context.Context, t Target) Result {
	to, at := int(t.Check.Port)-1, time.Now()
	p.c.mu.Lock()
	r, fails := p.c.failure[to]
	cut := p.c.dropped[[2]int{p.from, to}] || p.c.dropped[[2]int{to, p.from}]
	p.c.mu.Unlock()
	switch {
	case cut:
		select {
		case <-time.After(t.Check.Timeout):
		case <-ctx.Done():
		}
		r = Result{Reason: ReasonTimeoutConnect}
	case !fails:
		r = Result{Reason: ReasonOK, Answered: true}
	}
	r.At = at
	return r
}

func fastCheck() Check { return tcpCheck(time.Second, time.Second, 1) }

// runCluster starts n locations whose references always answer.
func runCluster(t *testing.T, n int, check Check, test func(*testCluster)) {
	t.Helper()
	runClusterWith(t, n, check, []string{"192.0.2.53:53"}, test)
}

func runClusterWith(t *testing.T, n int, check Check, references []string, test func(*testCluster)) {
	t.Helper()
	runNamedCluster(t, "", n, check, references, test)
}

// sweepPhases is like runClusterWith, and then repeats the test with other phases of the probes.
func sweepPhases(t *testing.T, repeats, n int, check Check, references []string, test func(*testCluster)) {
	t.Helper()
	runClusterWith(t, n, check, references, test)
	for i := 1; i <= repeats; i++ {
		t.Run(fmt.Sprint("phases ", i), func(t *testing.T) { runNamedCluster(t, fmt.Sprint("-", i), n, check, references, test) })
	}
}

func runNamedCluster(t *testing.T, suffix string, n int, check Check, references []string, test func(*testCluster)) {
	t.Helper()
	clocktest.Bubble(t, func(t *testing.T) {
		c := &testCluster{t: t, check: check, references: references, dropped: map[[2]int]bool{}, failure: map[int]Result{}}
		c.suffix = suffix
		for i := range n {
			c.nodes, c.locations = append(c.nodes, &testNode{}), append(c.locations, location(i))
			c.subjects = append(c.subjects, Subject{Target: gatewayOf(i), Own: location(i), Interval: check.Interval})
		}
		defer func() {
			for i := range n {
				c.crash(i)
			}
		}()
		for i := range n {
			c.start(i)
		}
		c.run(c.detection())
		c.expect("at the start", strings.Repeat("u", n))
		test(c)
	})
}

// detection is enough time to detect a failure and to agree on it.
func (c *testCluster) detection() time.Duration {
	return c.check.Interval*time.Duration(c.check.Tolerated+1) + c.check.Timeout + 5*time.Second
}

// recovery is enough time for a target without a hold to return.
func (c *testCluster) recovery() time.Duration {
	return c.check.Interval*time.Duration(c.check.rise()) + c.check.Timeout + time.Second
}

func (c *testCluster) start(i int) {
	prober, node := clusterProber{c, i}, c.nodes[i]
	m, err := New(Options{
		Node: fmt.Sprint("n", i, c.suffix), Location: location(i), Prober: prober, ReferenceProber: prober,
		References: c.references, RequireReference: c.requireReference, LastQueries: prober.lastQueries,
	})
	if err == nil && node.stored != nil {
		err = m.Import(node.stored, 0)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	var all []Target
	for j := range c.nodes {
		all = append(all, Target{ID: gatewayOf(j), Host: "gateway.example", Check: with(c.check, func(c *Check) { c.Port = uint16(j + 1) })})
	}
	if err := errors.Join(m.SetTargets(all), m.Start()); err != nil {
		c.t.Fatal(err)
	}
	node.Monitor, node.quorum = m, Quorum{Here: location(i)}
	c.repair(i)
	c.receive(i, m.Row())
}

// crash stops the node and the gateway of a location.
func (c *testCluster) crash(i int) {
	if node := c.nodes[i]; node.Monitor != nil {
		node.stored = node.Export()
		if err := node.Shutdown(context.Background()); err != nil {
			c.t.Error(err)
		}
		node.Monitor = nil
	}
	c.fail(i)
}

// fail makes the gateway of a location refuse connections.
func (c *testCluster) fail(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure[i] = Result{Reason: ReasonRefused, Answered: true}
}

func (c *testCluster) repair(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.failure, i)
}

func (c *testCluster) drop(from, to int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropped[[2]int{from, to}] = true
}

func (c *testCluster) isolate(i int) {
	for j := range c.nodes {
		if j != i {
			c.drop(i, j)
			c.drop(j, i)
		}
	}
}

func (c *testCluster) heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.dropped)
}

// delivers reports whether gossip gets from one node to another, directly or
// through a third.
func (c *testCluster) delivers(from, to int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for via, node := range c.nodes {
		if node.Monitor != nil && !c.dropped[[2]int{from, via}] && !c.dropped[[2]int{via, to}] {
			return true
		}
	}
	return false
}

// run lets time pass. Each node sends a row at every step.
func (c *testCluster) run(d time.Duration) {
	for range d / clusterStep {
		<-time.After(clusterStep)
		synctest.Wait()
		c.steps++
		for k := range c.nodes {
			if i := (k + c.steps) % len(c.nodes); c.nodes[i].Monitor != nil {
				c.send(i)
			}
		}
	}
}

func (c *testCluster) send(from int) {
	node := c.nodes[from]
	node.SetSurroundings(node.around)
	row := node.Row()
	c.receive(from, row)
	node.Follow(row, &node.quorum)
	node.quorum.Stamp(&row)
	data := row.Encode(60_000)[0]
	for to, other := range c.nodes {
		if to == from || other.Monitor == nil || !c.delivers(from, to) {
			continue
		}
		got, err := DecodeRow(data, c.targetOf)
		if err != nil {
			c.t.Fatal(err)
		}
		got.Observer, got.Boot, got.N = row.Observer, row.Boot, row.N
		c.receive(to, got)
	}
}

func (c *testCluster) targetOf(hash uint64) (TargetID, bool) {
	for _, s := range c.subjects {
		if TargetHash(s.Target) == hash {
			return s.Target, true
		}
	}
	return "", false
}

func (c *testCluster) receive(at int, row Row) {
	q := &c.nodes[at].quorum
	if _, err := q.Receive(time.Now(), row); err != nil {
		c.t.Fatal(err)
	}
	q.Decide(time.Now(), c.locations, c.subjects)
	if c.invariant != nil {
		c.invariant()
	}
}

// status returns the health status of all gateways at a node, such as "uud".
func (c *testCluster) status(at int) (s string) {
	for j := range c.nodes {
		s += c.nodes[at].quorum.held[gatewayOf(j)].String()[:1]
	}
	return s
}

// expect checks the status at the given nodes, by default at all that are running.
func (c *testCluster) expect(when, want string, at ...int) {
	c.t.Helper()
	if at == nil {
		for i, node := range c.nodes {
			if node.Monitor != nil {
				at = append(at, i)
			}
		}
	}
	for _, i := range at {
		if got := c.status(i); got != want {
			c.t.Fatalf("%s, at node %d: got %s, want %s", when, i, got, want)
		}
	}
}

// keepUp requires from now on that the first n locations always have each other up.
func (c *testCluster) keepUp(n int) {
	begin := time.Now()
	c.invariant = func() {
		for i := range n {
			if got := c.status(i); strings.Contains(got[:n], "d") {
				c.t.Fatalf("after %v, at node %d: got %s, want the first %d up", time.Since(begin), i, got, n)
			}
		}
	}
}

// outage fails a gateway until that is detected, then gives it time to return.
func (c *testCluster) outage(i int, begin, end func(int)) {
	c.t.Helper()
	begin(i)
	c.run(c.detection())
	if got := c.status((i + 1) % len(c.nodes)); got[i] != 'd' {
		c.t.Fatalf("during the outage of %d: got %s, want it down", i, got)
	}
	end(i)
	c.run(c.recovery())
}

func (c *testCluster) reconnect(int) { c.heal() }

func (c *testCluster) release(i int) {
	for _, node := range c.nodes {
		if err := node.Release(gatewayOf(i)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.run(time.Second)
}
