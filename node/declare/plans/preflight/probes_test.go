package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Probe times out for port 1 and for hosts or paths that contain "bad" or the gateway's text.
func (g fakeGateway) Probe(ctx context.Context, _ *configs.Service, _ *backend.Backend, t healthprobe.Target,
	_ *healthprobe.NetProber,
) healthprobe.Result {
	for _, p := range t.Parts() {
		switch url := p.Host + p.Check.Path; {
		case strings.Contains(url, "replica"):
			return healthprobe.Result{Reason: healthprobe.ReasonStatus, Status: 503}
		case p.Check.Port == 1, strings.Contains(url, "bad"), strings.Contains(url, string(g)):
			select {
			case <-ctx.Done():
				return healthprobe.Result{Reason: healthprobe.ReasonCanceled}
			case <-time.After(t.Check.Timeout):
				return healthprobe.Result{Reason: healthprobe.ReasonTimeoutConnect}
			}
		}
	}
	return healthprobe.Result{Reason: healthprobe.ReasonOK}
}

const probed = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: us-1, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
namedValues: [{name: key, value: x}]
backends:
  - {name: web, url: "http://web.test:80", probe: {path: /ready, port: 81}}
  - {name: db, url: "tcp://db.not-us.test:5432", region: westeurope}
  - {name: down, url: "http://down.test"}
  - {name: idle, url: "tcp://bad.test:5432", region: westeurope}
listeners: [{name: sql, port: 5000, backend: db}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {path: /health}
    endpoints: [{name: a, target: one.example.com}]
  - name: data
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: a, location: westus2, primaryCheck: "http://pg.test/primary"}]
`

func TestProbe(t *testing.T) {
	l := nodetest.Live(t, probed)
	for id := range l.Index.Monitor {
		l.Statuses[id] = healthprobe.Decision{Health: routing.Up}
	}
	const withValue = `/bad, customHeaders: [{name: Key, value: "{{key}}"}]`
	for _, tt := range []struct{ name, old, next, previewBy, want string }{
		{"probe path", "/ready", "/bad", "", "On eu-1, us-1, web fails"},
		{"port that the probe does not use", ":80", ":1", "", "web fails"},
		{"renamed", `web, url: "http://web`, `app, url: "http://bad`, "", "app fails"},
		{"private, without a probe", ":5432", ":1", "", "On eu-1, db fails TCP :1"},
		{"private and working", ":5432", ":5433", "", ""},
		{"listener moved to a listed backend", "backend: db", "backend: idle", "", "On eu-1, idle fails"},
		{"already down", "down.test", "bad.test", "", ""},
		{"endpoint path", "/health", "/bad", "", "shop/a fails"},
		{"renamed endpoint", "a, target: one", "b, target: bad", "", "shop/b fails"},
		{"one node's network", "one.", "not-us.", "", ""},
		{"moved, with a standby", "one.", "two.example.com}, {name: b, target: bad.", "", ""},
		{"primaryCheck", "/primary", "/bad", "", "primaryCheck fails"},
		{"primaryCheck of a replica", "pg.", "replica.", "", ""},
		{"preview", "/health", "/bad", "admin", "shop/a fails"},
		{"preview by an operator", "/health", "/bad", "operator", ""},
		{"named value", "/health", withValue, "", "shop/a fails"},
		{"preview with a named value", "/health", withValue, "admin", ""},
	} {
		next, peer := nodetest.Compile(t, strings.Replace(probed, tt.old, tt.next, 1)), rpc.Mux{}
		checker := func(name string, at routing.LocationName, m members.Peers) *Checker {
			return New(Options{
				Node:    &nodefile.Node{Name: name + "-1", Location: at, Gateway: &nodefile.Gateway{}},
				Gateway: fakeGateway("not-" + name), Members: m, Compiler: nodetest.Compiler(),
				Live: func() *snapshot.Live { return l }, Logger: slog.New(slog.DiscardHandler),
				Prober:  func() *healthprobe.NetProber { return nil },
				IsAdmin: func(context.Context) bool { return tt.previewBy == "admin" },
			})
		}
		checker("eu", "westeurope", fakeMembers{Mux: peer})
		primary := checker("us", "westus2", fakeMembers{Mux: rpc.Mux{}, peer: peer})
		clocktest.Bubble(t, func(t *testing.T) {
			start := time.Now()
			got := primary.Probe(t.Context(), l.Generation, next, tt.previewBy != "")
			if (len(got) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(got), tt.want) {
				t.Errorf("%s: got %v, want %q", tt.name, got, tt.want)
			}
			if took := time.Since(start); tt.want == "" && took > 0 {
				t.Errorf("%s: got a delay of %v, want none", tt.name, took)
			}
		})
	}
}
