package integration

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/waittest"
)

// TestBackendProbes checks that a pool member gets no requests while its probes fail, even if it
// would serve them.
func TestBackendProbes(t *testing.T) {
	t.Parallel()
	var sick atomic.Bool
	serve := func(name string, ready func() int) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/ready" {
				w.WriteHeader(ready())
				return
			}
			_, _ = w.Write([]byte(name))
		}))
		t.Cleanup(s.Close)
		return s
	}
	one := serve("one", func() int {
		if sick.Load() {
			return 503
		}
		return 200
	})
	two := serve("two", func() int { return 200 })
	const probe = `probe: {path: /ready, interval: 1s, failures: 1, successes: 1}`
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}]
backends:
  - {name: one, url: "`+one.URL+`", `+probe+`}
  - {name: two, url: "`+two.URL+`", `+probe+`}
  - {name: pool, type: Pool, pool: {services: [{id: one, weight: 1}, {id: two, priority: 1, weight: 1}]}}
apis: [{name: a, path: /, backend: pool}]
`), allowLoopback, nil)
	becomes := func(health, answer string) {
		t.Helper()
		wait(t, health, func() bool {
			b, err := s.Serve.Inspector.Backend(t.Context(), "one")
			return err == nil && len(b.Nodes) == 1 && b.Nodes[0].Probe != nil && b.Nodes[0].Probe.Health == health
		})
		wait(t, "requests at "+answer, func() bool {
			_, text, _, err := s.get("/x")
			return err == nil && text == answer
		})
	}
	becomes("up", "one")
	sick.Store(true)
	becomes("down", "two")
	b, _ := s.Serve.Inspector.Backend(t.Context(), "one")
	if p := b.Nodes[0].Probe; p.Reason != "status" || !strings.Contains(p.Text, "503") || p.Since == nil || time.Since(*p.Since) > time.Minute {
		t.Errorf("got %+v, want the status that it answers", p)
	}
	if !strings.Contains(problem(must[api.Status](t)(s.API.Views.Status(t.Context())), "backend_down"), "backend one") {
		t.Error("status does not tell of a backend that fails its probes")
	}
	sick.Store(false)
	becomes("up", "one")
	if problem(must[api.Status](t)(s.API.Views.Status(t.Context())), "backend_down") != "" {
		t.Error("status still tells of a backend that is up again")
	}
}

// TestWrongProbeIsACauseOfItsOwn has an application that redirects its probe to a login page.
func TestWrongProbeIsACauseOfItsOwn(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.RedirectHandler("/login", http.StatusFound))
	t.Cleanup(app.Close)
	s := startGatewayNode(t, newNodeDir(t, head+`
locations: [{name: West US 2, primary: true}]
backends: [{name: app, url: "`+app.URL+`", probe: {path: /health}}]
apis: [{name: a, path: /, backend: app}]
`), allowLoopback, nil)
	slow := waittest.Poller{Timeout: 3 * patience, Interval: 100 * time.Millisecond} // the warning takes about 10 s
	slow.Until(t, "advice on the probe", func() bool {
		return slices.ContainsFunc(must[api.Status](t)(s.API.Views.Status(t.Context())).Causes, func(c api.Cause) bool {
			return c.Code == "check_never_passed" && strings.Contains(c.Text, "status 302 Found. Set probe.path")
		})
	})
}
