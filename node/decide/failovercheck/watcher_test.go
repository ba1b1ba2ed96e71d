package failovercheck

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const document = `
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1, "2001:db8::1"]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2, "2001:db8::2"]}]}
profiles:
  - {name: www, trafficRoutingMethod: Performance}
`

// twoRegions is a cluster whose nodes all find everything up, apart from what change says.
type twoRegions struct {
	extra       string // appended to the document
	override    intent.Target
	value       string
	observers   string // the locations with a probing node; both by default
	nameServers string // likewise
	change      func(*healthprobe.Row, *healthprobe.Entry)

	us snapshot.Application // the state of www in westus2

	generation *snapshot.Generation
	live       *snapshot.Live
}

func locationsIn(text string) (out []routing.LocationName) {
	for name := range strings.FieldsSeq(text) {
		out = append(out, routing.LocationName(name))
	}
	if out == nil {
		return []routing.LocationName{"westeurope", "westus2"}
	}
	return out
}

func (c *twoRegions) Evidence() (*healthprobe.Quorum, []routing.LocationName) {
	q, now, subjects := &healthprobe.Quorum{Here: "westus2"}, time.Now(), c.generation.Subjects(nil, "")
	for _, location := range locationsIn(c.observers) {
		r := healthprobe.Row{Observer: string(location), Location: location, At: now}
		for _, s := range subjects {
			e := healthprobe.Entry{Target: s.Target, Health: routing.Up, Reason: healthprobe.ReasonOK}
			if c.change != nil {
				c.change(&r, &e)
			}
			r.Entries = append(r.Entries, e)
		}
		slices.SortFunc(r.Entries, func(a, b healthprobe.Entry) int { return strings.Compare(string(a.Target), string(b.Target)) })
		_, _ = q.Receive(now, r)
	}
	statuses := map[healthprobe.TargetID]healthprobe.Decision{}
	for _, d := range q.Decide(now, locationsIn(c.observers), subjects) {
		statuses[d.Target] = d
	}
	outcome := &intent.Outcome{Effective: map[intent.Target]intent.Effective{c.override: {Text: c.value}}}
	c.live = &snapshot.Live{Folding: c.generation.Fold(outcome, statuses, nil, nil, now), Outcome: outcome}
	c.live.Applications.In = map[snapshot.Deployment]snapshot.Application{{Profile: "www", Location: "westus2"}: c.us}
	c.live.Snapshot = c.live.Folding.Snapshot()
	return q, locationsIn(c.observers)
}

func (c *twoRegions) Load() *snapshot.Live {
	c.Evidence()
	return c.live
}

func (c *twoRegions) nodes() (out []members.Registration) {
	for _, location := range locationsIn(c.nameServers) {
		out = append(out, members.Registration{Place: location, Roles: []string{intent.RoleDNS}})
	}
	return out
}

// noRoute returns a change that keeps one location, or all, from probing the targets that contain text.
func noRoute(from routing.LocationName, text string) func(*healthprobe.Row, *healthprobe.Entry) {
	return func(r *healthprobe.Row, e *healthprobe.Entry) {
		if (from == "" || r.Location == from) && strings.Contains(string(e.Target), text) {
			*e = healthprobe.Entry{Target: e.Target, Reason: healthprobe.ReasonNoRoute, Age: -1}
		}
	}
}

func TestObstacles(t *testing.T) {
	const always = "  - {name: img, trafficRoutingMethod: Weighted, endpoints: [" +
		"{name: us, location: westus2, target: 192.0.2.8}, {name: eu, location: westeurope, target: 192.0.2.9, alwaysServe: Enabled}]}\n"
	const database = "  - {name: db, trafficRoutingMethod: Priority, singleActive: true, endpoints: [" +
		"{name: eu, location: westeurope, target: 192.0.2.9, primaryCheck: 'http://192.0.2.9/primary'}," +
		"{name: us, location: westus2, target: 192.0.2.8, primaryCheck: 'http://192.0.2.8/primary'}]}\n"
	for name, tt := range map[string]struct {
		twoRegions
		want   string // the problem of westeurope
		blocks bool
	}{
		"healthy":            {},
		"nodes without IPv6": {twoRegions{change: noRoute("", "::2")}, "info: if only @westeurope/eu/2001:db8::2 failed", false},
		"only it can probe itself": {
			twoRegions{change: noRoute("westus2", "@westeurope")}, "warning: no other location can probe @westeurope/eu/", true,
		},
		"primaryCheck needs no votes": {twoRegions{extra: database, change: noRoute("westus2", "db/eu")}, "", false},
		"silent references": {
			twoRegions{change: func(r *healthprobe.Row, _ *healthprobe.Entry) { r.Unanchored = r.Location == "westus2" }},
			"warning: probe.references", true,
		},
		"the only observer":    {twoRegions{observers: "westeurope"}, "warning: probe role", true},
		"the only name server": {twoRegions{nameServers: "westeurope"}, "info: no name server would be left", false},
		"always served":        {twoRegions{extra: always}, "info: clients of img would stay, because its endpoint has alwaysServe", false},
		"the last location": {
			twoRegions{override: intent.Target{Object: "location/westus2", Property: intent.DisableGateway}, value: snapshot.True},
			"info: every other endpoint is disabled or down", false,
		},
		"forced up": {
			twoRegions{override: intent.Target{Object: "target/@westeurope/eu/192.0.2.2", Property: intent.Verdict}, value: "up"},
			"info: is forced up", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := &tt.twoRegions
			c.generation = nodetest.Compile(t, document+c.extra)
			clocktest.Bubble(t, func(t *testing.T) {
				w := New(Options{Publisher: c, Nodes: c.nodes, LacksReference: func(routing.Family) bool { return false }})
				if w.Update(); len(w.Problems()) > 0 {
					t.Errorf("got %v before the findings have settled", w.Problems())
				}
				<-time.After(settleTime)
				w.Update()
				expectProblem(t, w, tt.want)
				if obstacle := w.Obstacle("westeurope", ""); (obstacle != "") != tt.blocks {
					t.Errorf("got the obstacle %q for a drill, want one: %t", obstacle, tt.blocks)
				}
				expectReady(t, w, !tt.blocks)
			})
		})
	}
}

func expectProblem(t *testing.T, w *Watcher, want string) {
	t.Helper()
	severity, text, _ := strings.Cut(want, ": ")
	got := w.Problems()
	if want == "" && len(got) == 0 {
		return
	}
	if len(got) != 1 || got[0].Subject != "location/westeurope" || got[0].Severity != severity || !strings.Contains(got[0].Text, text) {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func expectReady(t *testing.T, w *Watcher, ready bool) {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(w)
	families, err := registry.Gather()
	if err != nil || len(families) != 1 {
		t.Fatalf("got %v, error %v", families, err)
	}
	first := families[0].GetMetric()[0]
	if first.GetLabel()[0].GetValue() != "westeurope" || (first.GetGauge().GetValue() == 1) != ready {
		t.Errorf("got %v, want ready = %t", first, ready)
	}
}

func TestLostApplications(t *testing.T) {
	for state, want := range map[snapshot.Application]string{
		snapshot.NoFault: "", snapshot.SomeBackendsDown: "", snapshot.NoBackends: "single_region",
		snapshot.RequestsFail: "application", snapshot.BackendsDown: "application", snapshot.Deposed: "deposed",
	} {
		c := &twoRegions{us: state, generation: nodetest.Compile(t, document)}
		e, got := evidence{live: c.Load()}, ""
		for _, f := range slices.Concat(e.lostApplications("westeurope"), e.lostApplications("westus2")) {
			got += f.cause
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", state, got, want)
		}
	}
}
