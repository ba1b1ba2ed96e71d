//go:build linux

package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestBackendsOfALocation stops the backends of one location. Its deep status must fail, and DNS
// must move its clients until the backends return. Each location resolves the backend's name to its
// own address.
func TestBackendsOfALocation(t *testing.T) {
	harness.Parallel(t)
	const port = "18491"
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Allow: "127.0.0.0/8", Extra: `
backends:
  - name: app
    url: http://app.example.net:` + port + `
    circuitBreaker: {rules: [{name: r, failureCondition: {count: 3, interval: PT1M, statusCodeRanges: [{min: 500, max: 599}]}, tripDuration: PT14S}]}
  - {name: pool, type: Pool, pool: {services: [{id: app}], healthOf: location}}
apis: [{name: app, path: /app, backend: pool}]
`})
	mortals := make([]*failingBackend, len(c.Regions))
	for i, r := range c.Regions {
		address := fmt.Sprintf("127.0.9.%d", 91+i)
		mortals[i] = newFailingBackendAt(t, r.Name, address+":"+port)
		names := newNames(t, func(name string) []string {
			if name != "app.example.net." {
				return nil
			}
			return []string{address}
		})
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(hosttest.Read(t, r.Path("node.yaml")), `"127.0.0.1:1"`, fmt.Sprintf("%q", names), 1))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)

	ill, well := c.Regions[0], c.Regions[1]
	leads := func(within time.Duration, to *harness.Region) time.Duration {
		t.Helper()
		return hosttest.Eventually(t, within, "clients near "+ill.ID+" being led to "+to.ID, func() (bool, string) {
			_, _ = ill.TryGet("/app/x") // gateways need traffic to notice the failure
			seen, all := "", true
			for _, r := range c.Regions {
				got, err := r.FirstAddress("A contoso.gtm.test +subnet=8.8.8.0/24") // near ill
				all = all && err == nil && got == to.Address
				seen += fmt.Sprintf("%s: %v %v; ", r.Name, got, err)
			}
			return all, seen
		})
	}
	leads(harness.StartTime, ill)
	if status, body := well.TryGet("/app/x"); status != http.StatusOK || !strings.HasPrefix(body, well.Name) {
		t.Fatalf("%s: got %d %q, want its own backend", well.Name, status, body)
	}
	mortals[0].die(t, "5xx")
	hosttest.Eventually(t, 2*harness.StartTime, "the deep status failing", func() (bool, string) {
		_, _ = ill.TryGet("/app/x")
		status, body := ill.TryGet("/status-0123456789abcdef?deep=1")
		return status == http.StatusServiceUnavailable, fmt.Sprint(status, body)
	})
	t.Logf("steered away %v after the deep status failed", leads(harness.StartTime, well))
	if status, _ := ill.TryGet("/status-0123456789abcdef"); status != http.StatusOK {
		t.Errorf("the status of the gateway itself: got %d, want 200", status)
	}
	if status, _ := well.TryGet("/status-0123456789abcdef?deep=1"); status != http.StatusOK {
		t.Errorf("the deep status of %s: got %d, want 200", well.Name, status)
	}
	mortals[0].dying.Store(nil)
	t.Logf("back %v after the backends", leads(45*time.Second, ill))
	if status, body := ill.TryGet("/app/x"); status != http.StatusOK || !strings.HasPrefix(body, ill.Name) {
		t.Errorf("%s: got %d %q, want its own backend", ill.Name, status, body)
	}
}
