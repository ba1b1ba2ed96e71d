package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node"
	"meridian/routing"
)

// shopServer responds with its name and the Host header, or with status 500 while it is broken.
func shopServer(t *testing.T, name string, broken *atomic.Bool) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if broken.Load() && r.URL.Path != "/alive" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, name, " ", r.Host)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// startProbingGateways starts three regions whose gateways may use backends on loopback.
func startProbingGateways(t *testing.T, plan string) *regionSet {
	list := threeRegions()
	for _, r := range list {
		r.roles = "dns, gateway, probe"
		r.edit = func(o *node.Options) {
			r.files.write(t, "cache.xml", `<policies><inbound><http-cache default-ttl="3600" /></inbound></policies>`)
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		}
	}
	c := startRegions(t, plan, list)
	c.awaitGateways(t)
	c.awaitNoSuspects(t)
	return c
}

func TestServiceInDisabledLocation(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	var broken atomic.Bool
	c := startProbingGateways(t, ownGateways+fmt.Sprintf(`
  - name: shop
    trafficRoutingMethod: Performance
    monitorConfig: {path: /health}
    endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]
hostnames: [{name: shop.example.com, dns: cname, profile: shop}]
backends:
  - {name: us, url: %q, region: westus2, probe: {path: /alive}}
  - {name: eu, url: %q, region: westeurope, probe: {path: /alive}}
  - {name: both, type: Pool, pool: {services: [{id: us, priority: 1}, {id: eu, priority: 2}]}}
apis:
  - {name: health, path: /health, hosts: [shop.example.com, shop.gtm.test], backend: both}
  - {name: shop, path: /, hosts: [shop.example.com, shop.gtm.test], backend: both, policies: {file: cache.xml}}
`, shopServer(t, "us", new(atomic.Bool)), shopServer(t, "eu", &broken)))
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	direct := must[api.Profile](t)(us.API.Views.Profile(t.Context(), "shop")).DirectNames["westeurope"]
	if got := addrs(t, us.Node, direct+"."); direct != "shop-westeurope-01.direct.gtm.test" || got != "127.0.1.2" {
		t.Fatalf("got the name %q with the address %s", direct, got)
	}
	want := func(r *member, host, want string) {
		t.Helper()
		status, body, header := r.visit(t, host)
		if reason := header.Get("Meridian-Reason"); reason != "" {
			body = reason
		}
		if got := fmt.Sprint(status, " ", body); got != want {
			t.Errorf("%s at %s: got %q, want %q", host, r.name, got, want)
		}
	}
	for range 2 { // neither kind of request gets the cached response of the other
		want(eu, direct, "200 eu shop.example.com")
		want(eu, "shop.example.com", "200 us shop.example.com")
	}
	want(us, direct, "421 misdirected")
	want(jp, "shop-japaneast-01.direct.gtm.test", "503 no_local_backend")

	us.mustSetDisabled(t, "westeurope", true)
	broken.Store(true)
	want(eu, direct, "500 eu shop.example.com")
	_, err := us.setDisabled(t, "westeurope", false, operatorTerms())
	wantRefusal(t, "enabling a broken service", err, api.Conflict, "the health checks of shop fail in westeurope")
	broken.Store(false)
	if change := us.mustSetDisabled(t, "westeurope", false); len(change.Findings) > 0 {
		t.Errorf("after the repair: got %+v, want no findings", change.Findings)
	}

	order := api.DrillOrder{Location: "westeurope", Mode: "loss", For: "10m", Force: true}
	must[api.Change](t)(us.Decide.Drills.StartDrill(t.Context(), order, operatorTerms()))
	wait(t, "the simulated loss of the backend", func() bool { return eu.Serve.APIs.Pipeline().BackendState().Failing("eu") })
	want(eu, direct, "200 eu shop.example.com")
}

func TestIncidentsEndWhenTheirCauseIsRemoved(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	closed := porttest.Reserve(t, "127.0.0.1")
	app := httptest.NewServer(http.NotFoundHandler())
	defer app.Close()
	monitor := fmt.Sprintf("monitorConfig: {protocol: TCP, port: %d}", closed.Port())
	plan := ownGateways + fmt.Sprintf(`
  - {name: old, trafficRoutingMethod: Priority, %[1]s, endpoints: [{name: a, target: 127.0.0.1}]} # removed
  - name: kept
    trafficRoutingMethod: Priority
    %[1]s
    endpoints:
      - {name: a, target: 127.0.0.1} # removed
      - {name: b, target: 192.0.2.1, alwaysServe: Enabled}
backends:
  - {name: good, url: %[2]q}
  - {name: canary, url: %[3]q, probe: {protocol: TCP, interval: 1s}} # removed
`, monitor, shopServer(t, "good", new(atomic.Bool)), app.URL)
	start, c := time.Now(), startProbingGateways(t, plan)
	us, jp := c.list[0], c.list[2]
	var faults []drill.Fault
	open := func() (subjects []string) {
		q := api.TrafficQuery{Since: start}
		var report drill.IncidentReport
		if err := json.Unmarshal(must[api.DrillReport](t)(us.Report.Incidents.IncidentReport(t.Context(), q, "json")).Body, &report); err != nil {
			t.Fatal(err)
		}
		faults = nil
		for _, in := range report.Incidents {
			faults = append(faults, in.Faults...)
		}
		for _, f := range faults {
			if f.Ended == 0 {
				subjects = append(subjects, f.Subject)
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(subjects)))
	}
	wait(t, "the first probe of the canary", func() bool {
		return !slices.ContainsFunc(c.list, func(r *member) bool { return r.Serve.APIs.ProbeResults()["canary"].Health != routing.Up })
	})
	app.Close()
	jp.crash(t)
	defer func() { t.Logf("faults: %+v", faults) }()
	wait(t, "the faults", func() bool { return len(open()) == 4 })

	must[api.Change](t)(us.API.Views.ForgetNode(t.Context(), jp.name, bypassing(catalogue.CheckAlive)))
	wait(t, "the end of the forgotten node's fault", func() bool { return len(open()) == 3 })
	lines := slices.DeleteFunc(strings.Split(plan, "\n"), func(line string) bool {
		return strings.HasSuffix(line, "# removed") || strings.Contains(line, "Japan East")
	})
	terms := bypassing(catalogue.CheckShift, catalogue.CheckLiveLocation)
	must[api.Change](t)(us.Declare.Plans.Editor.PutPlan(t.Context(), overwriting(strings.Join(lines, "\n")), "", terms))
	// The endpoints never worked, so their faults are left out once they have ended.
	wait(t, "the end of the faults", func() bool { return len(open()) == 0 && len(faults) >= 2 })
	wait(t, "a status without failures", func() bool {
		causes := must[api.Status](t)(us.API.Views.Status(t.Context())).Causes
		return !slices.ContainsFunc(causes, func(c api.Cause) bool { return c.Failure })
	})
}

func bypassing(checks ...string) api.ChangeOptions {
	terms := operatorTerms()
	terms.Bypass = checks
	return terms
}
