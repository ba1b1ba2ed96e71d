//go:build linux

package disaster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/admin/api"
	"meridian/internal/testing/hosttest"
)

const (
	// writePath takes up to longestWrite. The application logs the start and the end of each request.
	writePath    = "/write"
	longestWrite = 2 * time.Second
	// writeTimeout is longer than the time for which gateways hold a request.
	writeTimeout = 40 * time.Second
	// failbackTime is longer than an automatic failback takes once a region is healthy again.
	failbackTime = 15 * time.Second
	// takeoverTime is longer than a majority needs to replace a location whose application is down.
	takeoverTime = 25 * time.Second
	// failoverLimit is the default failoverDelay, plus the time to open the standby and to notice that.
	failoverLimit = 12 * time.Second
	// moveTime is longer than a move between two working regions takes.
	moveTime = 8 * time.Second
)

// activeRow is a situation for a profile with singleActive. Clients use every gateway, whatever DNS says.
type activeRow struct {
	row
	run   func(*testing.T, *activeTrial)
	order []int // the regions whose applications get requests, one after the other
}

func activeRows() []activeRow {
	witnessed := setup{
		name: "single-active", nodes: []int{1, 1}, singleActive: true, witness: true, roundTrip: 80 * time.Millisecond,
	}
	pair := setup{name: "single-active-pair", nodes: []int{2, 1}, singleActive: true, witness: true}
	unwitnessed := setup{name: "single-active-no-witness", nodes: []int{1, 1}, singleActive: true}
	return slices.Concat(databaseRows(), playbookRows(), []activeRow{
		{row{setup: witnessed, name: "failback"}, func(t *testing.T, tr *activeTrial) {
			repair := applicationKilled().inject(t, tr.cluster, tr.regions[0])
			tr.awaitActive(t, 1, 20*time.Second)
			repair()
			start := time.Now()
			tr.wantNoFailback(t, 0)
			tr.releaseDeposed(t, 0)
			tr.wantStandby(t, 0, moveTime)
			tr.switchover(t, 0)
			tr.awaitActive(t, 0, 5*time.Second)
			tr.wantNoFailures(t, tr.endedRequests(t, start))
		}, []int{0, 1, 0}},
		{row{setup: witnessed, name: "rolling-restart"}, func(t *testing.T, tr *activeTrial) {
			for _, r := range tr.regions {
				tr.restart(t, r.nodes[0])
			}
		}, []int{0}},
		{row{setup: witnessed, name: "partition"}, func(t *testing.T, tr *activeTrial) {
			tr.regions[0].affected = true
			repair := partition().inject(t, tr.cluster, tr.regions[0])
			tr.awaitActive(t, 1, 20*time.Second)
			repair()
			tr.wantNoFailback(t, 0)
			tr.releaseDeposed(t, 0)
			tr.switchover(t, 0)
			tr.awaitActive(t, 0, 5*time.Second)
			tr.awaitProblem(t, false, "location_deposed")
		}, []int{0, 1, 0}},
		{row{setup: pair, name: "failover"}, func(t *testing.T, tr *activeTrial) {
			dark().inject(t, tr.cluster, tr.regions[0])
			tr.awaitActive(t, 1, failoverLimit)
		}, []int{0, 1}},
		{row{setup: unwitnessed, name: "dark"}, activateWithoutWitness, []int{0, 1}},
		{row{setup: witnessed, name: "full-disks"}, failOverWithFullDisks, []int{0, 1}},
		{row{setup: witnessed, name: "unsaved-failover"}, failOverWithoutSaving, []int{0, 1}},
		{row{setup: witnessed, name: "hung-disks"}, postponeMovesWithHungDisks, []int{0, 1}},
		{row{setup: witnessed, name: "planned-switch"}, func(t *testing.T, tr *activeTrial) {
			start := time.Now()
			enable := disabled().inject(t, tr.cluster, tr.regions[0])
			tr.awaitActive(t, 1, 10*time.Second)
			enable()
			tr.wantStandby(t, 0, moveTime)
			tr.awaitProblem(t, true, "location_deposed")
			tr.releaseDeposed(t, 0)
			tr.switchover(t, 0)
			tr.awaitActive(t, 0, 5*time.Second)
			tr.wantNoFailures(t, tr.endedRequests(t, start))
		}, []int{0, 1, 0}},
	})
}

// activateWithoutWitness loses the active one of two regions. The standby must wait for the command that status
// prints. The lost region keeps running with its connections open, and must accept no write when it returns.
func activateWithoutWitness(t *testing.T, tr *activeTrial) {
	standby := tr.regions[1].nodes[0]
	reconnect := dark().inject(t, tr.cluster, tr.regions[0])
	tr.wantStandby(t, 1, failoverLimit+3*time.Second)
	status, err := standby.admin(t).Status(t.Context())
	var command []string
	for _, p := range status.Problems {
		if _, args, found := strings.Cut(p.Text, "run: meridian "); found && p.Code == "no_active_location" {
			command = strings.Fields(args)
		}
	}
	if command == nil {
		t.Fatalf("got %+v, %v, want no_active_location with a command", status.Problems, err)
	}
	t.Log(standby.run(t, command...))
	tr.awaitActive(t, 1, 5*time.Second)
	reconnect()
	tr.awaitServed(t, tr.gateways(), time.Now())
	tr.awaitProblem(t, true, "location_deposed")
	standby.run(t, "profile", "activate", "www", "auto")
	tr.wantStandby(t, 0, moveTime)
}

// activeTrial is an activeRow that is running.
type activeTrial struct {
	*cluster
	applications map[*hosttest.Process]int // the region of each one that has run
	openRequests sync.Map                  // from *sample to the time of sending
}

func runActiveTrial(t *testing.T, r activeRow) *activeTrial {
	tr := &activeTrial{cluster: startCluster(t, r.setup), applications: map[*hosttest.Process]int{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { cancel(); running.Wait() }()
	for _, n := range tr.gateways() {
		running.Go(func() { tr.keepWriting(ctx, n, overHTTP1) })
		running.Go(func() { tr.keepWriting(ctx, n, overHTTP2) })
		running.Go(func() {
			for sleep(ctx, time.Second) {
				tr.useSocket(ctx, n)
			}
		})
	}
	tr.awaitActive(t, 0, startTime)
	r.run(t, tr)
	if got := tr.order(); !slices.Equal(got, r.order) {
		t.Errorf("the applications logged requests in the order %v, want %v:%s", got, r.order, tr.describeRuns())
	}
	return tr
}

// gateways returns all nodes but the witness.
func (tr *activeTrial) gateways() []*node {
	return slices.Concat(tr.regions[0].nodes, tr.regions[1].nodes)
}

func serveWrite(w http.ResponseWriter, r *http.Request) {
	defer logWrite()()
	body, _ := io.ReadAll(r.Body)
	w.Write(body)
	<-time.After(rand.N(longestWrite))
}

// awaitActive waits until a region's application gets requests, and then until those that were held have ended.
func (tr *activeTrial) awaitActive(t *testing.T, region int, limit time.Duration) {
	t.Helper()
	start := time.Now()
	hosttest.Eventually(t, limit, "serving in "+tr.regions[region].name, func() (bool, string) {
		order := tr.order()
		return len(order) > 0 && order[len(order)-1] == region, fmt.Sprint(order)
	})
	t.Logf("%s serves after %s", tr.regions[region].name, seconds(time.Since(start)))
	<-time.After(2 * longestWrite)
}

// awaitServed waits until each node has completed a write after start, and returns how long the last one took.
func (tr *activeTrial) awaitServed(t *testing.T, nodes []*node, start time.Time) (longest time.Duration) {
	t.Helper()
	for _, n := range nodes {
		var delays []time.Duration
		hosttest.Eventually(t, writeTimeout, "writing through "+n.address, func() (bool, string) {
			requests := tr.requests.since(start.Add(-writeTimeout)).through(n)
			for _, s := range requests {
				if delay := s.sent.Add(s.took).Sub(start); delay > 0 && !s.failed() {
					delays = append(delays, delay)
				}
			}
			return len(delays) > 0, requests.describe(start)
		})
		longest = max(longest, slices.Min(delays))
	}
	return longest
}

// through returns the requests that were sent to one of the nodes.
func (all samples) through(nodes ...*node) samples {
	return all.where(func(s sample) bool {
		return slices.ContainsFunc(nodes, func(n *node) bool { return s.uses([]string{n.address}) })
	})
}

// wantStandby fails the test if a region's application gets a request in the given time.
func (tr *activeTrial) wantStandby(t *testing.T, region int, duration time.Duration) {
	t.Helper()
	before := tr.order()
	<-time.After(duration)
	if after := tr.order(); slices.Contains(after[len(before)-1:], region) {
		t.Fatalf("the standby %s got requests; the order of the regions is %v:%s",
			tr.regions[region].name, after, tr.describeRuns())
	}
}

// wantNoFailback checks that a region that has just been repaired only relays, and that status says why.
func (tr *activeTrial) wantNoFailback(t *testing.T, region int) {
	t.Helper()
	tr.awaitServed(t, tr.gateways(), time.Now())
	tr.awaitProblem(t, false, "location_lost", "target_down", "backend_down")
	tr.wantStandby(t, region, failbackTime)
	tr.awaitProblem(t, tr.database != promotedByPatroni, "location_deposed")
}

// awaitProblem waits until every node reports a problem with one of the codes, or until none does.
func (tr *activeTrial) awaitProblem(t *testing.T, want bool, codes ...string) {
	t.Helper()
	matches := func(p api.Problem) bool { return slices.Contains(codes, p.Code) }
	for _, n := range tr.nodes {
		admin, what := n.admin(t), fmt.Sprintf("%v in the status of %s, want %t", codes, n.address, want)
		hosttest.Eventually(t, time.Minute, what, func() (bool, string) {
			status, err := admin.Status(t.Context())
			return err == nil && slices.ContainsFunc(status.Problems, matches) == want, fmt.Sprint(err, status.Problems)
		})
	}
}

// releaseDeposed makes a deposed region a standby again.
func (tr *activeTrial) releaseDeposed(t *testing.T, region int) {
	t.Helper()
	t.Log(tr.nodes[0].run(t, "profile", "release", "www", tr.regions[region].name))
	tr.awaitProblem(t, false, "location_deposed")
}

func (tr *activeTrial) switchover(t *testing.T, region int, flags ...string) {
	t.Helper()
	r := tr.regions[region]
	t.Log(r.nodes[0].run(t, append([]string{"profile", "switchover", "www", r.name}, flags...)...))
}

// endedRequests returns the requests from start until now. It waits for those that are still open,
// because a request that a gateway holds can fail much later.
func (tr *activeTrial) endedRequests(t *testing.T, start time.Time) samples {
	t.Helper()
	end := time.Now()
	hosttest.Eventually(t, startTime, "ending the open requests", func() (bool, string) {
		for _, value := range tr.openRequests.Range {
			if sent := value.(time.Time); sent.After(start) && sent.Before(end) {
				return false, "one has been open for " + seconds(time.Since(sent))
			}
		}
		return true, ""
	})
	return tr.requests.since(start).before(end)
}

func (tr *activeTrial) wantNoFailures(t *testing.T, requests samples) {
	t.Helper()
	if len(requests) == 0 {
		t.Fatal("no request has ended")
	}
	noFailures(t, effect{start: requests[0].sent, failed: requests.where(sample.failed)})
}

// restart restarts a node, which must not fail the requests at the other gateways.
func (tr *activeTrial) restart(t *testing.T, n *node) {
	start := time.Now()
	n.Signal(t, syscall.SIGTERM)
	hosttest.Eventually(t, 20*time.Second, "stopping "+n.address, func() (bool, string) {
		return !n.Alive(), "it is running"
	})
	tr.startNode(t, n)
	hosttest.Eventually(t, startTime, "restarting "+n.address, func() (bool, string) {
		status, err := n.admin(t).Status(t.Context())
		return err == nil && status.Serving, fmt.Sprint(err, status.Problems)
	})
	<-time.After(2 * longestWrite)
	tr.wantNoFailures(t, tr.endedRequests(t, start).where(func(s sample) bool { return !s.uses([]string{n.address}) }))
}

// dialGateway returns a connection that is closed when ctx ends, because a write to a dark region can block for 15 minutes.
func (tr *activeTrial) dialGateway(ctx context.Context, n *node) (net.Conn, error) {
	dialing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := tr.dial(dialing, "tcp", n.region.client, net.JoinHostPort(n.address, "443"))
	if err == nil {
		context.AfterFunc(ctx, func() { conn.Close() })
	}
	return conn, err
}

// keepWriting sends requests to one gateway, whether or not earlier ones were answered.
func (tr *activeTrial) keepWriting(ctx context.Context, n *node, kind string) {
	transport := (&scheduledClient{cluster: tr.cluster, kind: kind}).newTransport()
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return tr.dialGateway(ctx, n) }
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: writeTimeout}
	path := writePath
	if tr.database != noDatabase {
		path = insertPath
	}
	var running sync.WaitGroup
	defer running.Wait()
	for sleep(ctx, 250*time.Millisecond) {
		running.Go(func() {
			s := sample{sent: time.Now(), home: n.region, source: kind, addresses: []string{n.address}}
			tr.openRequests.Store(&s, s.sent)
			defer tr.openRequests.Delete(&s)
			s.err = write(ctx, client, "https://"+tr.host+path+"?id="+s.orderID())
			s.took = time.Since(s.sent)
			tr.requests.add(s)
		})
	}
}

func write(ctx context.Context, client *http.Client, url string) error {
	content := strings.Repeat("order", 500)
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(content))
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && string(body) != content {
		err = errors.New(response.Status + " " + response.Header.Get("Meridian-Reason"))
	}
	return err
}

// useSocket sends messages on a WebSocket until it is closed.
func (tr *activeTrial) useSocket(ctx context.Context, n *node) {
	conn, err := tr.dialGateway(ctx, n)
	if err != nil {
		return
	}
	defer conn.Close()
	config, _ := websocket.NewConfig("wss://"+tr.host+"/socket"+writePath, "https://"+tr.host)
	socket, err := websocket.NewClient(config, tls.Client(conn, &tls.Config{RootCAs: tr.roots, ServerName: tr.host}))
	for err == nil && sleep(ctx, 100*time.Millisecond) {
		err = websocket.Message.Send(socket, "order")
	}
}

func serveSocketWrites(conn *websocket.Conn) {
	for websocket.Message.Receive(conn, new(string)) == nil {
		logWrite()()
	}
}

// witnessRegion returns a third region, which the plan does not mention.
func witnessRegion() *region {
	r := &region{place: places()[2], backend: netip.MustParseAddrPort("10.0.3.5:8080")}
	r.nodes = []*node{{region: r, address: "203.0.113.30"}}
	return r
}

// prepareSingleActive shortens the TTL, for which a stopping node waits, and adds the checks for Patroni.
func (c *cluster) prepareSingleActive(t *testing.T, dir string) {
	shortenStops(t, dir)
	setTTL(t, dir, 3)
	if c.database == promotedByPatroni {
		c.addPrimaryChecks(t, dir)
	}
	if c.services {
		hosttest.Write(t, dir, "service.yaml", hosttest.Read(t, dir+"/service.yaml")+leaveUS)
	}
}
