package neverpassed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const document = `
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]
profiles:
  - {name: www, monitorConfig: {path: /old}}
  - {name: shop, monitorConfig: {path: /old}, endpoints: [{name: a, target: 192.0.2.2, location: westus2}]}
backends:
  - {name: One, url: "http://192.0.2.3", probe: {path: /old}}
  - {name: two, url: "http://192.0.2.4", probe: {path: /old}}
  - {name: alone, url: "http://192.0.2.5", probe: {path: /old}}
  - {name: app, type: Pool, pool: {services: [{id: One}, {id: two}]}}
`

const everything = "backend/alone pool/app profile/shop profile/www"

// testNode is a node whose probes get a redirect, apart from those that the test lets pass.
type testNode struct {
	otherMethods
	rpc.Mux
	t        *testing.T
	fixture  *nodetest.Fixture
	watcher  *Watcher
	live     *snapshot.Live
	peer     *testNode
	targets  []healthprobe.Verdict
	backends map[string]*healthprobe.Verdict
	problems []api.Problem
}

func newNode(t *testing.T) *testNode {
	n := &testNode{t: t, fixture: nodetest.New(t), live: nodetest.Live(t, document)}
	n.start(false)
	return n
}

func (n *testNode) start(hadPlan bool) {
	n.Mux = rpc.Mux{}
	n.watcher = New(Options{
		Peers: n, State: n.fixture.State, HadPlan: hadPlan,
		Live:            func() *snapshot.Live { return n.live },
		Targets:         func() []healthprobe.Verdict { return n.targets },
		Backends:        func() map[string]*healthprobe.Verdict { return n.backends },
		BackendProblems: func(*snapshot.Live) []api.Problem { return n.problems },
	})
}

func (*testNode) ID() cluster.NodeID { return "self" }

func (*testNode) Gossip() map[cluster.NodeID]cluster.Member {
	return map[cluster.NodeID]cluster.Member{"peer": {State: cluster.Alive}}
}

func (n *testNode) Others() []members.Registration {
	if n.peer == nil {
		return nil
	}
	return []members.Registration{{ID: "peer"}}
}

func (n *testNode) Call(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	if handle := n.peer.Mux[method]; handle != nil {
		return handle(ctx, "self", body)
	}
	return nil, errors.New("unknown method")
}

// probe lets the target with the given ID pass, or "all" of them.
func (n *testNode) probe(passing healthprobe.TargetID) {
	verdict := func(id healthprobe.TargetID) healthprobe.Verdict {
		v := healthprobe.Verdict{Target: id, Health: routing.Down}
		v.Last = healthprobe.Result{At: time.Now(), Reason: healthprobe.ReasonStatus, Status: 302}
		if passing == id || passing == "all" {
			v.Health, v.Last.Reason = routing.Up, healthprobe.ReasonOK
		}
		return v
	}
	n.targets, n.problems, n.backends = nil, nil, map[string]*healthprobe.Verdict{}
	n.live.Statuses = map[healthprobe.TargetID]healthprobe.Decision{}
	for id := range n.live.Index.Monitor {
		n.targets = append(n.targets, verdict(id))
		n.live.Statuses[id] = healthprobe.Decision{Health: verdict(id).Health}
	}
	for _, p := range n.live.Service.Probes {
		n.backends[strings.ToLower(string(p.ID))] = new(verdict(p.ID))
		n.problems = append(n.problems, api.Problem{Code: catalogue.BackendDown, Subject: "backend/" + string(p.ID)})
	}
	n.watcher.update()
}

func (n *testNode) edit(from, to string) {
	n.live = nodetest.Live(n.t, strings.ReplaceAll(document, from, to))
	n.watcher.update()
}

// fail lets all probes fail for the settle time, and returns the subjects that are reported.
func (n *testNode) fail() string {
	n.probe("")
	for subject, f := range n.watcher.findings {
		f.since = f.since.Add(-settleTime)
		n.watcher.findings[subject] = f
	}
	n.watcher.askPeers(n.t.Context())
	var subjects []string
	for _, p := range n.watcher.Problems() {
		subjects = append(subjects, p.Subject)
	}
	return strings.Join(subjects, " ")
}

func TestOnlyChecksThatNeverPassedAreReported(t *testing.T) {
	for name, tt := range map[string]struct {
		history func(*testNode)
		want    string
	}{
		"new":               {func(*testNode) {}, everything},
		"failed, restarted": {func(n *testNode) { n.fail(); n.start(true) }, everything},
		"passed later":      {func(n *testNode) { n.fail(); n.probe("all") }, ""},
		"passed, restarted": {func(n *testNode) { n.probe("all"); n.start(true) }, ""},
		"one member passed": {func(n *testNode) { n.probe("One") }, "backend/alone profile/shop profile/www"},
		"new addresses":     {func(n *testNode) { n.probe("all"); n.edit("192.0.2.", "192.0.2.1") }, ""},
		"new path":          {func(n *testNode) { n.probe("all"); n.edit("/old", "/new") }, everything},
		"rolled back":       {func(n *testNode) { n.probe("all"); n.edit("/old", "/new"); n.edit("", "") }, ""},
		"upgraded":          {func(n *testNode) { n.start(true) }, ""},
		"upgraded, edited":  {func(n *testNode) { n.start(true); n.fail(); n.edit("/old", "/new") }, everything},
		"passed elsewhere":  {func(n *testNode) { n.peer = newNode(n.t); n.peer.probe("all") }, ""},
		"failed elsewhere":  {func(n *testNode) { n.peer = newNode(n.t); n.peer.fail() }, everything},
		"no reply":          {func(n *testNode) { n.peer = &testNode{} }, ""},
		"peer lost later":   {func(n *testNode) { n.fail(); n.peer = &testNode{} }, everything},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			tt.history(n)
			if got := n.fail(); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestEditReadsResultsOnlyForNewChecks(t *testing.T) {
	for _, tt := range []struct {
		from, to string
		want     bool
	}{
		{"name: shop,", "name: shop, ttl: 20,", false},
		{"192.0.2.", "192.0.2.1", false},
		{"shop", "store", true},
		{"alone", "single", true},
		{"probe: {path: /old", "probe: {path: /new", true},
		{"Config: {path: /old", "Config: {path: /new", true},
	} {
		n, read := newNode(t), false
		n.probe("all")
		n.watcher.o.Targets = func() []healthprobe.Verdict { read = true; return nil }
		if n.edit(tt.from, tt.to); read != tt.want {
			t.Errorf("results read after the change to %q: got %t, want %t", tt.to, read, tt.want)
		}
	}
}

func TestAdviceFitsTheResponse(t *testing.T) {
	checks := checksOf(nodetest.Live(t, strings.ReplaceAll(document,
		"/old", "/old, additionalChecks: [{protocol: HTTP, port: 81}]")).Service)
	for _, tt := range []struct {
		subject      string
		reason       healthprobe.Reason
		status       int
		detail, want string
	}{
		{"pool/app", "status", 302, strings.Repeat("x", 200), "status 302 Found. Set probe.path"},
		{"profile/www", "status", 401, "", "add 401 to monitorConfig.expectedStatusCodeRanges"},
		{"pool/app", "status", 421, "", "Host header that the server accepts in probe.customHeaders"},
		{"pool/app", "status", 503, "", "If the server works"},
		{"pool/app", "body", 200, "", "probe.expectedBody"},
		{"pool/app", "refused", 0, "", "the port in url or probe.port"},
		{"pool/app", "tls_unknown_authority", 0, "", "the backend's tls.caFile"},
		{"profile/shop", "tls_name_mismatch", 0, "", "monitorConfig.tls.serverName"},
		{"pool/app", "status", 200, "additionalChecks[0] (HTTP :81/): status 404", "404 to probe.additionalChecks[0]."},
	} {
		r := healthprobe.Result{Reason: tt.reason, Status: tt.status, Detail: tt.detail}
		got := checks[tt.subject][0].problem(tt.subject, &r).Text
		if !strings.Contains(got, tt.want) || len(got) > nodereport.MaxProblemText {
			t.Errorf("got %q, want %q in a text that fits in a report", got, tt.want)
		}
	}
}

// TestIDIsStable guards the saved history: with other IDs, no check would have passed after an upgrade.
func TestIDIsStable(t *testing.T) {
	target := healthprobe.Target{Check: healthprobe.Check{Protocol: healthprobe.HTTP, Port: 80, Path: "/"}}
	if got, want := fmt.Sprintf("%x", idOf("profile/www", &target)), "400a35ac1752992"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }
