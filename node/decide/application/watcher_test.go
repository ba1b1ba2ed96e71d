package application

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/stats"
	"meridian/internal/success"
	"meridian/internal/testing/longtest"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
)

const document = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}
backends:
  - {name: US1, url: "http://10.0.1.1", region: westus2}
  - {name: US2, url: "http://10.0.1.2", region: westus2}
  - {name: EU1, url: "http://10.0.2.1", region: westeurope}
  - {name: Shared, url: "http://10.0.3.1"}
  - {name: Nearest, type: Pool, pool: {services: [{id: US1}, {id: US2}, {id: EU1}]}}
`

const oneAPI = "apis: [{name: default, path: /, backend: Nearest}]"

// fleet is a cluster of gateways. Those with an even number are in westus2.
type fleet struct {
	members.View
	*rand.Rand
	now      time.Time
	live     *snapshot.Live
	nodes    []members.Registration
	reports  map[cluster.NodeID]members.Report
	watchers []*Watcher
	counters []*stats.Recorder
	unusable [][]string
}

func newFleet(live *snapshot.Live, gateways int, seed uint64) *fleet {
	f := &fleet{
		Rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), live: live,
		reports: map[cluster.NodeID]members.Report{}, unusable: make([][]string, gateways),
	}
	publish := func(apps snapshot.Applications) {
		live.Applications = apps
		live.CacheAssessments()
	}
	publish(snapshot.Applications{})
	none := func() []snapshot.Deployment { return nil }
	for i := range gateways {
		n := members.Registration{
			ID: cluster.NodeID(fmt.Sprint(i)), Place: []routing.LocationName{"westus2", "westeurope"}[i%2],
			State: intent.Active, Roles: []string{intent.RoleGateway},
		}
		f.nodes, f.counters = append(f.nodes, n), append(f.counters, stats.New())
		f.watchers = append(f.watchers, New(Options{Location: n.Place, Cluster: f, Avoided: none, Publish: publish}))
	}
	return f
}

func (f *fleet) Registered() []members.Registration         { return f.nodes }
func (f *fleet) Reports() map[cluster.NodeID]members.Report { return f.reports }

// tick lets a second pass, and reports whether the service is failing.
func (f *fleet) tick() bool {
	f.now = f.now.Add(time.Second)
	for _, w := range f.watchers {
		w.Assess(f.now, f.live)
	}
	for i, w := range f.watchers {
		w.Measure(f.now, f.live, f.counters[i])
		r := nodereport.Report{Hash: "plan", Unusable: f.unusable[i]}
		w.FillReport(&r)
		f.reports[f.nodes[i].ID] = members.Report{Report: r, LastSeen: f.now}
	}
	return len(f.live.Applications.Failing) > 0
}

// flow is a Poisson stream of requests that all get the same status.
type flow struct {
	rate    float64
	status  int
	path    string
	clients int  // in addition to the first
	limited bool // by the gateway
	cached  bool
	only    routing.LocationName
}

func (f *fleet) send(flows ...flow) {
	for _, w := range flows {
		for t := f.ExpFloat64(); t < w.rate; t += f.ExpFloat64() {
			i, client := f.IntN(len(f.nodes)), netip.AddrFrom4([4]byte{10, 0, 0, byte(f.IntN(w.clients + 1))})
			r := stats.Request{
				Status: w.status, Failed: w.status >= 500, Limited: w.limited, HandledIn: f.nodes[i].Place, Took: 2 * time.Second,
			}
			if r.Result = outlier.ResultOf(w.status); w.status == 0 {
				r.Result = outlier.Cancelled
			}
			if w.cached {
				r.HandledIn = ""
			}
			if w.only == "" || w.only == r.HandledIn {
				f.counters[i].Profile("contoso").CountResult(&r, w.path, client)
			}
		}
	}
}

// run sends flows for a time, and returns the number of seconds in which the service was failing.
func (f *fleet) run(seconds int, flows ...flow) (failing int) {
	for range seconds {
		if f.send(flows...); f.tick() {
			failing++
		}
	}
	return failing
}

func (f *fleet) changePlan() {
	for _, w := range f.watchers {
		w.plan = "earlier"
	}
}

func (f *fleet) state(at routing.LocationName) snapshot.Assessment {
	return f.live.AssessFor(f.live.Service.Services[0], at)
}

func TestTotalOutage(t *testing.T) {
	live := nodetest.Live(t, document+oneAPI)
	for seed := range uint64(56) {
		f := newFleet(live, 1+int(seed%8), seed)
		good, scanner := flow{rate: 5, status: 200}, flow{rate: 20 * float64(f.IntN(2)), status: 404, path: "/.env"}
		bad := flow{rate: 5, status: []int{0, 401, 403, 404, 429, 500, 502}[seed%7]}
		if bad.limited = bad.status == 429 && f.IntN(2) == 0; bad.limited {
			scanner.rate = 0
		}
		before := f.run(10+f.IntN(200), good, scanner)
		if bad.limited || f.IntN(2) == 0 {
			f.changePlan()
		}
		f.run(25, bad, scanner)
		during := f.run(300, bad, scanner)
		f.run(20, good, scanner)
		if after := f.run(150, good, scanner); before != 0 || during != 300 || after != 0 {
			t.Errorf("seed %d, %+v: failing for %d, %d and %d s, want 0, 300 and 0", seed, bad, before, during, after)
		}
		if r := f.reports["0"]; len(r.Results) > 0 {
			t.Errorf("seed %d: a healthy service is still reported", seed)
		}
	}
}

func TestOutageOfQuietService(t *testing.T) {
	for name, tt := range map[string]struct {
		night int
		bad   flow
	}{
		"one request in five seconds": {0, flow{rate: 0.2, status: 403, clients: 5}},
		"errors after a night":        {3600, flow{rate: 1, status: 500}},
		"rejections after a night":    {3600, flow{rate: 1, status: 401, clients: 20}},
	} {
		f := newFleet(nodetest.Live(t, document+oneAPI), 2, 1)
		f.run(900, flow{rate: 0.2, status: 200})
		f.run(tt.night)
		if f.run(150, tt.bad); !f.tick() {
			t.Errorf("%s: the service is not failing", name)
		}
		if f.run(70, flow{rate: 1, status: 404, path: "/.env"}); f.tick() {
			t.Errorf("%s: the service is still failing with only a scanner", name)
		}
	}
}

func TestOneLocationFails(t *testing.T) {
	for _, status := range []int{403, 500} {
		f := newFleet(nodetest.Live(t, document+oneAPI), 4, 1)
		f.run(60, flow{rate: 10, status: 200})
		failing := f.run(300, flow{rate: 10, status: 200, only: "westus2"}, flow{rate: 10, status: status, only: "westeurope"})
		if down := f.live.Applications.DownBackends; len(down) != 1 || !down["eu1"] {
			t.Errorf("%d: got the failing backends %v, want eu1", status, down)
		}
		if us, eu := f.state("westus2"), f.state("westeurope"); failing > 0 || !us.Serves() || eu.Serves() {
			t.Errorf("%d: failing for %d s with %q and %q, want only westeurope down", status, failing, us.Application, eu.Application)
		}
	}
}

func TestHealthyWeek(t *testing.T) {
	longtest.Mark(t)
	const minutesPerDay = 24 * 60
	f := newFleet(nodetest.Live(t, document+oneAPI), 2, 1)
	for minute := range 7 * minutesPerDay {
		// The days differ in volume, and some end abruptly.
		day, sun := minute/minutesPerDay, math.Sin(2*math.Pi*float64(minute)/minutesPerDay)
		if day%2 == 0 {
			sun = math.Ceil(sun)
		}
		rate := sun * []float64{5, 20, 1, 5, 0.1, 0.5, 2}[day]
		flows := []flow{
			{rate: rate, status: 200, clients: 200}, {rate: rate / 100, status: 500}, {rate: rate / 20, status: 401, clients: 200},
		}
		switch f.IntN(20) {
		case 0, 1:
			flows = append(flows, flow{rate: 30, status: 404, path: "/wp-admin", clients: 50}, flow{rate: 0.5, status: 500, path: "/%"})
		case 2: // a client uses up its limit, which the gateway or the backend enforces
			f.send(flow{rate: 60, status: 200})
			flows = append(flows, flow{rate: 20, status: 429, limited: f.IntN(2) == 0})
		case 3: // a client with an expired key
			flows = append(flows, flow{rate: 1, status: 401})
		}
		if rate > 0 && f.IntN(60) == 0 {
			f.changePlan()
		}
		if f.run(60, flows...) > 0 {
			sums, _ := sumResults(f.watchers[0].reports)
			t.Fatalf("failing in minute %d with %+v: %+v", minute, flows, sums[snapshot.Deployment{Profile: "contoso"}])
		}
	}
}

func TestBackends(t *testing.T) {
	const works, down = snapshot.NoFault, snapshot.BackendsDown
	us, all := []string{"us1", "us2"}, []string{"us1", "us2", "eu1"}
	for name, tt := range map[string]struct {
		apis     string
		unusable [][]string // by gateway
		us, eu   snapshot.Application
		reason   string // of westus2
	}{
		"no reports":                  {oneAPI, nil, works, works, "checking"},
		"all local backends fail":     {oneAPI, [][]string{us, nil, us}, down, works, "degraded"},
		"one backend works":           {oneAPI, [][]string{{"us1"}}, works, works, "checking"},
		"one gateway reaches them":    {oneAPI, [][]string{us, nil, {"us1"}}, works, works, "checking"},
		"private to their own region": {oneAPI, [][]string{{"eu1"}, us}, works, works, "checking"},
		"all fail":                    {oneAPI, [][]string{all, all}, down, down, "down"},
		"in one region": {
			"apis: [{name: a, path: /, backend: US1}]", [][]string{nil, us}, works, snapshot.NoBackends, "checking",
		},
		"without a region": {"apis: [{name: a, path: /, backend: Shared}]", [][]string{{"shared"}, nil}, down, works, "degraded"},
		"one of two APIs": {
			"apis: [{name: a, path: /a, backend: Shared}, {name: b, path: /b, backend: Nearest}]",
			[][]string{us, nil},
			snapshot.SomeBackendsDown, works, "degraded",
		},
	} {
		f := newFleet(nodetest.Live(t, document+tt.apis), len(tt.unusable), 1)
		f.unusable = tt.unusable
		f.run(10)
		us, eu := f.state("westus2"), f.state("westeurope")
		if us.Application != tt.us || eu.Application != tt.eu || us.Reason.String() != tt.reason {
			t.Errorf("%s: got %q (%s) and %q, want %q (%s) and %q", name, us.Application, us.Reason, eu.Application, tt.us, tt.reason, tt.eu)
		}
	}
}

func TestWrongProbesAreNoOutage(t *testing.T) {
	f, good := newFleet(nodetest.Live(t, document+oneAPI), 2, 1), flow{rate: 2, status: 200}
	f.run(30, good)
	f.unusable = [][]string{{"us1", "us2", "eu1"}, {"us1", "us2", "eu1"}}
	if failing := f.run(60, good) + f.run(600); failing > 0 {
		t.Errorf("failing for %d s although requests succeed", failing)
	}
}

func TestFullReportsHideNoSuccesses(t *testing.T) {
	results := nodereport.Results{}
	for i := range 2 * maxReported {
		results[routing.ProfileName(fmt.Sprint(i))] = map[routing.LocationName]*success.Evidence{"": {Streak: 99}}
	}
	full := []report{{Report: &nodereport.Report{Results: results, AllResults: !priorities{"99": 1}.limit(results)}}}
	lacks := func(name routing.ProfileName) bool { return incomplete(full, snapshot.Deployment{Profile: name}) }
	if len(results) != maxReported || !lacks("98") || lacks("99") {
		t.Errorf("got %d services, want %d, with 99 and without 98", len(results), maxReported)
	}
}

func TestCacheHidesNoOutage(t *testing.T) {
	f, cached := newFleet(nodetest.Live(t, document+oneAPI), 2, 1), flow{rate: 20, status: 200, cached: true}
	f.run(30, cached, flow{rate: 5, status: 200})
	if f.run(25, cached, flow{rate: 5, status: 502}); !f.tick() {
		t.Error("the service is not failing")
	}
}
