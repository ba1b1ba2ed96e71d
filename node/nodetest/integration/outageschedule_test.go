package integration

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/routing"
)

// healthyServer starts a server that responds with 200, and returns its port.
func healthyServer(t *testing.T, host string) int {
	t.Helper()
	listener := must[net.Listener](t)(net.Listen("tcp", net.JoinHostPort(host, "0")))
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}}
	server.Start()
	t.Cleanup(server.Close)
	return listener.Addr().(*net.TCPAddr).Port
}

// TestScheduledOutageDrillOfExternalGateways runs the drill where the gateways are the
// user's own servers.
func TestScheduledOutageDrillOfExternalGateways(t *testing.T) {
	t.Parallel()
	now := time.Now().UTC()
	c := startRegions(t, head+fmt.Sprintf(`
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [127.0.1.1], port: %d}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [127.0.1.2], port: %d}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1, %s}
drills:
  - {name: weekly, location: West US 2, for: 5m, mode: outage, hypothesis: {maxErrors: 0}, window: {days: [%s], start: %q, duration: 1h}}
`, healthyServer(t, "127.0.1.1"), healthyServer(t, "127.0.1.2"), quickMonitor, now.Weekday(), now.Format("15:04")), withProbes(threeRegions()[:1]))
	us := c.list[0]
	c.awaitStatus(t, "westus2", routing.Degraded)
	c.awaitStatus(t, "westeurope", routing.Online)
	id := must[api.Drills](t)(us.Decide.Drills.Drills(t.Context(), 1)).Drills[0].ID
	checkDrillIsNamed(t, us, id)
	must[api.Change](t)(us.Decide.Drills.AbortDrill(t.Context(), id, operatorTerms()))
	c.awaitStatus(t, "westus2", routing.Online)
	if d := us.drill(t, id); d.Verdict != "not_measurable" || len(d.Incomplete) == 0 || d.DetectionSeconds == nil {
		t.Errorf("got %+v, want a detection time but no request counts", d)
	}
}
