//go:build linux

package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/catalogue"
	"meridian/internal/testing/hosttest"
)

const maintenanceDocument = `
  - {name: direct, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}
backends: [{name: app, url: %q, probe: {path: /health, interval: 1s, timeout: 1s, failures: 1}}]
apis: [{name: site, backend: app, responseHeaders: {set: {Content-Security-Policy: "frame-ancestors 'none'"}}}]
`

// TestMaintenance stops the only application during its maintenance, and lets the maintenance expire.
func TestMaintenance(t *testing.T) {
	harness.Parallel(t)
	var failedProbes atomic.Int64
	var stopped atomic.Bool
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if stopped.Load() {
			failedProbes.Add(1)
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(app.Close)
	c := harness.StartCluster(t, harness.ClusterOptions{
		Regions: 2, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(maintenanceDocument, app.URL),
	})
	c.Settled(t, c.Regions...)
	c.AwaitHealthy(t)
	start := func(profile string, m api.Maintenance) error {
		_, err := c.Regions[1].API.StartMaintenance(t.Context(), profile, m, api.ChangeOptions{
			Reason: "secret upgrade", Wait: api.WaitAll, Timeout: harness.ConvergeTime,
		})
		return err
	}
	if err := start("direct", api.Maintenance{For: "1h"}); err == nil || !strings.Contains(err.Error(), "service disable") {
		t.Errorf("a service without gateways: got %v, want a refusal", err)
	}
	page := "<p>Zurück um 12 Uhr</p>" + strings.Repeat("<", 9_976)
	if err := start("contoso", api.Maintenance{For: "1h", Page: page + "x"}); err == nil {
		t.Error("a page over the limit was accepted")
	}
	for _, m := range []api.Maintenance{{For: "1h", Page: page}, {For: "2h"}} { // the second keeps the page
		if err := start("contoso", m); err != nil {
			t.Fatal(err)
		}
	}

	stopped.Store(true)
	for range 25 { // long enough for several probes
		for _, r := range c.Regions {
			checkMaintenancePage(t, r, page)
			if got := problemsAboveInfo(t, r); len(got) > 0 {
				t.Fatalf("%s reports %v during maintenance", r.Name, got)
			}
		}
		<-time.After(200 * time.Millisecond)
	}
	status, err := c.Regions[0].API.Status(t.Context())
	if err != nil || status.Services[0].Locations["westus2"] != "maintenance" || failedProbes.Load() > 2 {
		t.Errorf("got %+v, %v and %d probes, want the state maintenance and no new probes", status.Services, err, failedProbes.Load())
	}

	if err := start("contoso", api.Maintenance{For: "1s"}); err != nil {
		t.Fatal(err)
	}
	hosttest.Eventually(t, harness.ConvergeTime, "an alert after the expiry", func() (bool, string) {
		got := problemsAboveInfo(t, c.Regions[0])
		return slices.Contains(got, catalogue.ServiceFailing), fmt.Sprint(got)
	})

	// Maintenance silences the alerts for a backend that has already failed, but does not make it healthy.
	if err := start("contoso", api.Maintenance{For: "1h"}); err != nil {
		t.Fatal(err)
	}
	probes := failedProbes.Load()
	hosttest.Eventually(t, harness.ConvergeTime, "the alerts ending", func() (bool, string) {
		got := problemsAboveInfo(t, c.Regions[0])
		return len(got) == 0 && failedProbes.Load() >= probes+8, fmt.Sprint(got)
	})
	status, err = c.Regions[0].API.Status(t.Context())
	if !slices.ContainsFunc(status.Problems, func(p api.Problem) bool { return p.Code == catalogue.ServiceFailing }) {
		t.Errorf("got %v and %v, want the service to be listed as failing", status.Problems, err)
	}
}

func checkMaintenancePage(t *testing.T, r *harness.Region, page string) {
	t.Helper()
	res := sendToRules(t, r, "/cart", nil)
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	got := fmt.Sprint(res.StatusCode, res.Header["Retry-After"], res.Header["Content-Security-Policy"], res.Header["Cache-Control"])
	if want := "503 [300] [frame-ancestors 'none' sandbox] [no-store]"; got != want || string(body) != page {
		t.Fatalf("%s: got %s with %.60q, want %s with the page", r.Name, got, body, want)
	}
}

// problemsAboveInfo returns the codes of the warnings and critical problems about services, backends and locations.
func problemsAboveInfo(t *testing.T, r *harness.Region) (codes []string) {
	t.Helper()
	status, err := r.API.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range status.Problems {
		kind, _, _ := strings.Cut(p.Subject, "/")
		if p.Severity != catalogue.Info && slices.Contains([]string{"profile", "profileLocation", "backend", "target", "location"}, kind) {
			codes = append(codes, p.Code)
		}
	}
	return codes
}
