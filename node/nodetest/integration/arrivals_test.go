package integration

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway"
	"meridian/internal/testing/longtest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// TestArrivals checks that self-registered gateways appear in DNS, serve the clients of a disabled
// location, and are withdrawn when their node leaves.
func TestArrivals(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()))
	c.awaitGateways(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *regionSet)
	}{
		{"relay", testRelay}, {"direct", testDirect}, {"loss", testLoss}, {"share", testShare}, {"unassigned", testUnassigned}, {"leave", testLeave},
	} {
		c.awaitNoSuspects(t)
		t.Run(test.name, func(t *testing.T) { test.run(t, c) })
	}
}

// answers returns the DNS answer for a location's direct name.
func (r *member) answers(t *testing.T, location string) string {
	t.Helper()
	return addrs(t, r.Node, "contoso-"+location+"-01.direct.gtm.test.")
}

// visit sends a request to the node's gateway without using DNS.
func (r *member) visit(t *testing.T, host string) (status int, body string, header http.Header) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.Serve.Edge.GatewayAddrs()[0].String()+"/page", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Host = host
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(data), resp.Header
}

// testRelay checks that requests to a disabled location are served by another one, and that the
// disabled location is reported as not safe to stop.
func testRelay(t *testing.T, c *regionSet) {
	us := c.list[0]
	if status, body, _ := us.visit(t, "contoso.gtm.test"); status != 200 || body != "us-1" {
		t.Fatalf("on: got %d %q, want us-1", status, body)
	}
	c.list[1].mustSetDisabled(t, "westus2", true)
	if status, body, _ := us.visit(t, "contoso.gtm.test"); status != 200 || body != "eu-1" && body != "jp-1" {
		t.Errorf("off: got %d %q, want another region's page", status, body)
	}
	for _, r := range c.list {
		l := must[api.Location](t)(r.Node.API.Views.Location(t.Context(), "westus2"))
		a := l.Arrivals
		if !l.DisableGateway || a == nil || a.Relayed != 1 || a.Served != 1 || a.Networks != 1 || a.SafeToStop || a.Mode != "relay" || a.OffSince == nil || a.LastLate == nil {
			t.Errorf("%s: got %+v", r.name, a)
		}
	}
	us.mustSetDisabled(t, "westus2", false)
	if status, body, _ := us.visit(t, "contoso.gtm.test"); status != 200 || body != "us-1" {
		t.Errorf("on again: got %d %q, want us-1", status, body)
	}
}

// testDirect checks that a disabled location still serves its direct name to permitted clients.
func testDirect(t *testing.T, c *regionSet) {
	us := c.list[0]
	us.mustSetDisabled(t, "westus2", true)
	if status, body, _ := us.visit(t, "contoso-westus2-01.direct.gtm.test"); status != 200 || body != "us-1" {
		t.Errorf("got %d %q, want us-1", status, body)
	}
	route := us.Node.Serve.Router.Arrive("contoso-westus2-01.direct.gtm.test", netip.MustParseAddr("203.0.113.9"))
	if route.Refusal() != gateway.ReasonDirectDenied {
		t.Errorf("a stranger: got %+v, want it refused", route)
	}
	if got := us.answers(t, "westus2"); got != "127.0.1.1" {
		t.Errorf("off: the direct name answers %s", got)
	}
	us.mustSetDisabled(t, "westus2", false)
}

// testLoss checks that a loss drill refuses late clients until it is aborted from any node.
func testLoss(t *testing.T, c *regionSet) {
	us, eu := c.list[0], c.list[1]
	out := must[api.Change](t)(eu.Node.Decide.Drills.StartDrill(t.Context(), api.DrillOrder{Location: "westus2", Mode: "loss", For: "10m", Force: true}, operatorTerms()))
	if status, _, header := us.visit(t, "contoso.gtm.test"); status != 503 {
		t.Errorf("got %d %v, want 503", status, header)
	}
	must[api.Change](t)(c.list[2].Node.Decide.Drills.AbortDrill(t.Context(), strings.TrimPrefix(out.Object, "drill/"), operatorTerms()))
	if status, body, _ := us.visit(t, "contoso.gtm.test"); status != 200 || body != "us-1" {
		t.Errorf("aborted: got %d %q, want us-1", status, body)
	}
}

// testShare checks that a drill of a share of the clients leaves the location enabled.
func testShare(t *testing.T, c *regionSet) {
	us := c.list[0]
	out := must[api.Change](t)(us.Node.Decide.Drills.StartDrill(t.Context(), api.DrillOrder{Location: "westus2", For: "10m", Share: "25%", Force: true}, operatorTerms()))
	for _, r := range c.list {
		l := r.State.Publisher.Load()
		id, _ := l.Structure.LocationID("westus2")
		if got := l.Snapshot.LocationState(id); got.Shed != routing.Slots/4 || got.Switch != routing.On {
			t.Errorf("%s: got %+v, want a quarter of the slots shed", r.name, got)
		}
	}
	must[api.Change](t)(us.Node.Decide.Drills.AbortDrill(t.Context(), strings.TrimPrefix(out.Object, "drill/"), operatorTerms()))
	l := us.State.Publisher.Load()
	id, _ := l.Structure.LocationID("westus2")
	if got := l.Snapshot.LocationState(id).Shed; got != 0 {
		t.Errorf("aborted: got %d slots shed", got)
	}
}

// testUnassigned checks that a gateway stops serving and reports why while its location is missing
// from the plan. The name server must keep answering, because the parent zone may still delegate to it.
func testUnassigned(t *testing.T, c *regionSet) {
	us, jp := c.list[0], c.list[2]
	us.mustSetDisabled(t, "japaneast", true)
	us.files.write(t, "service.yaml", strings.Replace(ownGateways, "  - {name: Japan East}\n", "", 1))
	c.awaitPlan(t, 2)
	if !jp.Serve.Router.Unassigned(jp.State.Publisher.Load().Generation) {
		t.Error("the gateway is not unassigned")
	}
	if got, want := jp.contoso(t), us.contoso(t); got != want {
		t.Errorf("unassigned: got %s, want %s", got, want)
	}
	if got := problem(must[api.Status](t)(jp.Node.API.Views.Status(t.Context())), "unassigned"); !strings.Contains(got, "japaneast") {
		t.Errorf("status: got %q", got)
	}
	var state string
	for _, x := range must[[]api.Node](t)(us.Node.API.Views.Nodes(t.Context())) {
		if x.Name == "jp-1" {
			state = x.State
		}
	}
	if state != "unassigned" {
		t.Errorf("at another node: got state %q, want unassigned", state)
	}
	us.files.write(t, "service.yaml", ownGateways)
	c.awaitPlan(t, 3)
	if got := jp.contoso(t); got == "REFUSED" {
		t.Errorf("assigned again: got %s, want an answer", got)
	}
	us.mustSetDisabled(t, "japaneast", false)
}

// testLeave checks that a stopping node serves its clients until it is withdrawn from DNS, and
// returns after a restart.
func testLeave(t *testing.T, c *regionSet) {
	us, eu := c.list[0], c.list[1]
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- eu.Shutdown(ctx) }()
	wait(t, "the goodbye", func() bool { return stateOf(us.State.Publisher.Load(), "westeurope") == routing.Degraded })
	if status, body, _ := eu.visit(t, "contoso.gtm.test"); status != 200 || body == "eu-1" {
		t.Errorf("while it leaves: got %d %q, want another region's page", status, body)
	}
	if err := <-ended; err != nil {
		t.Errorf("shutdown: %v", err)
	}
	eu.Node = nil
	if got := must[[]api.Node](t)(us.Node.API.Views.Nodes(t.Context()))[0]; got.Name != "eu-1" || got.State != "leaving" {
		t.Errorf("gone: got %+v, want eu-1 leaving", got)
	}
	const why = "0 of 0 gateway addresses are up; 1 other is stopping, stopped or not ready"
	if got := must[api.Location](t)(us.Node.API.Views.Location(t.Context(), "westeurope")).Why; got != why {
		t.Errorf("its location: got %q, want %q", got, why)
	}
	start := time.Now()
	c.up(t, eu)
	wait(t, "it being back", func() bool { return stateOf(us.State.Publisher.Load(), "westeurope") != routing.Degraded })
	t.Logf("back after %v", time.Since(start))
}

func stateOf(l *snapshot.Live, name routing.LocationName) routing.Status {
	return l.Snapshot.LocationStatus(name)
}
