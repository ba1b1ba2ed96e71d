package gateway

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/disposition"
	"meridian/routing"
)

// serviceCounts returns the series of meridian_service_requests_total that are not zero, by their label values.
func serviceCounts(t *testing.T, from ...prometheus.Gatherer) map[string]float64 {
	t.Helper()
	out := map[string]float64{}
	for _, g := range from {
		families, err := g.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if n := m.GetCounter().GetValue(); n > 0 && f.GetName() == "meridian_service_requests_total" {
					var values []string
					for _, l := range m.GetLabel() {
						values = append(values, l.GetValue())
					}
					out[strings.Join(values, " ")] += n
				}
			}
		}
	}
	return out
}

type maintenanceRefusal struct{ refusedError }

func (maintenanceRefusal) Refusal() (int, string, time.Duration, []byte, string) {
	return http.StatusServiceUnavailable, "maintenance", 0, nil, ""
}

// TestServiceMetrics checks that each response is counted once, at the gateway of its client.
func TestServiceMetrics(t *testing.T) {
	local := roundTrip(func(r *http.Request) (*http.Response, error) {
		status, _ := strconv.Atoi(r.URL.Query().Get("status"))
		res := &http.Response{StatusCode: status, Header: http.Header{}, Body: http.NoBody}
		switch r.URL.Path {
		case "/maintenance":
			return nil, maintenanceRefusal{}
		case "/cut":
			res.ContentLength, res.Body = 9, io.NopCloser(strings.NewReader("short"))
		}
		return res, nil
	})
	relay := lateRoute("b", "on-1")
	for _, c := range []struct {
		name, path string
		route      Route
		redirect   bool
		probe      bool
		want       string
	}{
		{name: "served", path: "/?status=200", want: "2xx a shop ok"},
		{name: "not found", path: "/?status=404", want: "4xx a shop ok"},
		{name: "server error", path: "/?status=500", want: "5xx a shop failed"},
		{name: "cut short", path: "/cut?status=200", want: "2xx a shop failed"},
		{name: "relayed", path: "/?status=200", route: relay, want: "2xx a shop ok"},
		{name: "relayed error", path: "/?status=502", route: relay, want: "5xx a shop failed"},
		{name: "refused", path: "/", route: routeFor(noMatch), want: "5xx a shop failed"},
		{name: "drill", path: "/", route: routeFor(disposition.Outage), want: "5xx a shop drill"},
		{name: "maintenance", path: "/maintenance", want: "5xx a shop maintenance"},
		{name: "relayed maintenance", path: "/maintenance", route: relay, want: "5xx a shop maintenance"},
		{name: "redirect", path: "/", redirect: true, want: "3xx a shop ok"},
		{name: "status path", path: StatusPath},
		{name: "probe", path: "/?status=500", probe: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var removed atomic.Bool
			first, second := prometheus.NewPedanticRegistry(), prometheus.NewPedanticRegistry()
			p := newRelayPair(t, local, local, func(off, on *Options) {
				off.ProfileOf = func(string) (routing.ProfileName, bool) { return "shop", false }
				off.HasProfile = func(routing.ProfileName) bool { return !removed.Load() }
				off.IsHealthCheck = func(*http.Request) bool { return true }
				off.Registerer, off.Redirect.Enabled = first, c.redirect
				on.Registerer, on.ProfileOf = second, off.ProfileOf
			})
			p.route.set(c.route)
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url()+c.path, nil)
			if c.probe {
				req.Header.Set(headerProbe, "1")
			}
			res, err := h1(t).Transport.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, res.Body) // one response is cut short
			res.Body.Close()
			eventually(t, "the request is counted", func() bool { return p.off.InFlight()+p.on.InFlight() == 0 })
			want := map[string]float64{}
			if c.want != "" {
				want[c.want] = 1
			}
			if diff := cmp.Diff(want, serviceCounts(t, first, second)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if removed.Store(true); len(serviceCounts(t, first)) > 0 {
				t.Errorf("got %v for a profile that was removed", serviceCounts(t, first))
			}
		})
	}
}
