package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// testNotifier is a Notifier on a standalone node, with a fake status and a fake
// webhook receiver. It must run in a bubble.
type testNotifier struct {
	*Notifier
	alone, dark atomic.Bool // whether it lacks a majority, and whether it cannot connect

	mu       sync.Mutex
	problems []api.Problem
	paused   time.Time // since when the problems have not been updated, or zero
	sender   cluster.NodeID
	failWith int      // HTTP status of the receiver; 0 accepts
	accepted []string // texts of the accepted messages
	ids      []string // IDs of all requests
}

// electing lets the test choose the sender.
type electing struct {
	n *testNotifier
}

func (e electing) Candidates(routing.LocationName, members.Filter) []cluster.NodeID {
	e.n.mu.Lock()
	defer e.n.mu.Unlock()
	return []cluster.NodeID{e.n.sender}
}

func startNotifier(t *testing.T) *testNotifier {
	t.Helper()
	f := nodetest.New(t)
	l := nodetest.Live(t, nodetest.Header+`notifications: [{name: hook, type: Webhook, url: "https://hooks.test/in"}]`+"\n")
	n := &testNotifier{sender: f.Members.ID()}
	var err error
	n.Notifier, err = New(Options{
		Node: nodetest.Name, Timing: DefaultTiming(), Records: f.Records, Heads: f.Heads, Members: f.Members, Owners: electing{n},
		Group: f.Group, Logger: f.Logger, Registerer: f.Registry, Event: f.Event,
		Location: "jp", LacksMajority: n.alone.Load, Causes: oneCauseEach,
		Serving: func() (*snapshot.Live, error) { return l, nil },
		Drills:  func(context.Context, int) (api.Drills, error) { return api.Drills{}, nil },
		Findings: func() problems.Findings {
			n.mu.Lock()
			defer n.mu.Unlock()
			return problems.Findings{Common: n.problems, Age: time.Since(cmp.Or(n.paused, time.Now()))}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	n.opts.Transport = n
	n.Start()
	time.Sleep(time.Minute)
	return n
}

func (n *testNotifier) RoundTrip(r *http.Request) (*http.Response, error) {
	for n.dark.Load() && r.Context().Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil && r.Context().Err() == nil {
		conn, _ := net.Pipe()
		trace.GotConn(httptrace.GotConnInfo{Conn: conn})
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	var e event
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	w := httptest.NewRecorder()
	if n.ids = append(n.ids, e.ID); n.failWith != 0 {
		w.WriteHeader(n.failWith)
	} else {
		n.accepted = append(n.accepted, e.Data.Text)
	}
	return w.Result(), nil
}

// run applies change, lets d pass, and checks the texts that were accepted meanwhile.
func (n *testNotifier) run(t *testing.T, change func(), d time.Duration, want ...string) {
	t.Helper()
	n.mu.Lock()
	n.accepted = nil
	change()
	n.mu.Unlock()
	time.Sleep(d)
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.accepted, want) {
		t.Errorf("got %q, want %q", n.accepted, want)
	}
}

func (n *testNotifier) breakCluster() {
	n.problems = []api.Problem{{Severity: "critical", Code: "plan_fork", Subject: "plan", Text: "two primaries"}}
}

func TestOnlyTheSenderNotifies(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNotifier(t)
		n.run(t, n.breakCluster, 2*time.Second)
		n.run(t, func() { n.problems = nil }, time.Minute) // resolved within one batch
		n.run(t, func() { n.sender = "another"; n.breakCluster() }, time.Minute)
		n.run(t, func() { n.sender = n.table.Any.ID() }, time.Minute, "two primaries → meridian status")
		n.run(t, func() { n.problems = nil }, time.Minute, "resolved: two primaries")
	})
}

// TestBusySenderPagesOnce has a node whose findings stay at the first signs of a failure for longer than a batch.
func TestBusySenderPagesOnce(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNotifier(t)
		fail := func(severity string, paused time.Time) {
			n.problems = []api.Problem{{Severity: severity, Code: "location_lost", Subject: "location/us", Text: severity}}
			n.paused = paused
		}
		n.run(t, func() { fail(warning, time.Now().Add(2*time.Second)) }, 12*time.Second)
		n.run(t, func() { fail(critical, time.Time{}) }, time.Minute, "critical → meridian status")
		n.run(t, func() { n.problems, n.paused = nil, time.Now() }, 20*time.Second, "resolved: critical")
	})
}

func TestMessageIsRetriedWithTheSameID(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := startNotifier(t)
		l, _ := n.opts.Serving()
		n.run(t, func() { n.failWith = http.StatusServiceUnavailable; n.breakCluster() }, time.Minute)
		if got := n.Problems(l, time.Now()); len(got) != 1 || got[0].Code != "notification_failing" {
			t.Errorf("got %+v, want notification_failing", got)
		}
		n.run(t, func() { n.failWith = 0 }, 10*time.Minute, "two primaries → meridian status")
		if len(n.ids) < 2 || len(slices.Compact(slices.Clone(n.ids))) != 1 {
			t.Errorf("got IDs %q, want several attempts with one ID", n.ids)
		}
		if got := n.Problems(l, time.Now()); len(got) != 0 {
			t.Errorf("after the delivery: got %+v, want no problems", got)
		}
	})
}

func TestNoticesQueuedWithoutAMajority(t *testing.T) {
	const page = "us is lost → meridian status"
	loseContact := func(n *testNotifier, dark bool) func() {
		return func() {
			n.alone.Store(true)
			n.dark.Store(dark)
			n.problems = []api.Problem{api.NewProblem("location_lost", "location/us", "us is lost")}
		}
	}
	clocktest.Bubble(t, func(t *testing.T) { // a survivor pages immediately
		n := startNotifier(t)
		n.run(t, loseContact(n, false), 10*time.Second, page)
	})
	for name, tt := range map[string]struct {
		rejoins, recovers bool
		want              string
	}{
		"a survivor whose receiver was unreachable": {want: page},
		"a failure that the majority confirms":      {rejoins: true, want: page},
		"a node that was cut off":                   {true, true, "resolved: us is lost"},
	} {
		for _, outage := range []time.Duration{12 * time.Second, 40 * time.Second} {
			t.Run(name+"/"+outage.String(), func(t *testing.T) {
				clocktest.Bubble(t, func(t *testing.T) {
					n := startNotifier(t)
					n.run(t, loseContact(n, true), outage)
					n.run(t, func() { n.dark.Store(false) }, 4*time.Second)
					if tt.rejoins {
						n.run(t, func() { n.alone.Store(false) }, 20*time.Second)
					}
					n.run(t, func() {
						if tt.recovers {
							n.problems = nil
						}
					}, time.Minute, tt.want)
				})
			})
		}
	}
}
