package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/testing/porttest"
	"meridian/node"
)

// TestResidency runs two services on one pool that prefers the US. The boundary of pay's
// European clients consists of the other two regions.
func TestResidency(t *testing.T) {
	t.Parallel()
	usApp, euApp, jpApp := newRegionalApp(t, "us"), newRegionalApp(t, "eu"), newRegionalApp(t, "jp")
	port := porttest.Reserve(t, "127.0.0.1").Port()
	plan := ownGateways + fmt.Sprintf(`  - name: pay
    trafficRoutingMethod: Geographic
    geographic: residency
    ttl: 1
    endpoints:
      - {name: us, location: westus2, geoMapping: [WORLD]}
      - {name: eu, location: westeurope, geoMapping: [GEO-EU]}
      - {name: jp, location: japaneast, geoMapping: [GEO-EU]}
backends:
  - {name: us, url: "http://%s", region: westus2}
  - {name: eu, url: "http://%s", region: westeurope}
  - {name: jp, url: "http://%s", region: japaneast}
  - {name: us-tcp, url: "tcp://%[1]s", region: westus2}
  - {name: eu-tcp, url: "tcp://%[2]s", region: westeurope}
  - {name: jp-tcp, url: "tcp://%[3]s", region: japaneast}
  - {name: web, type: Pool, pool: {sessionAffinity: {sessionId: {source: Cookie, name: s}}, services: [{id: us, priority: 1}, {id: eu, priority: 2}, {id: jp, priority: 3}]}}
  - {name: tcp, type: Pool, pool: {services: [{id: us-tcp, priority: 1}, {id: eu-tcp, priority: 2}, {id: jp-tcp, priority: 3}]}}
apis: [{name: app, path: /, backend: web}, {name: single, path: /single, backend: us}]
listeners: [{name: tcp, port: %d, backend: tcp, profile: pay}]
`, usApp.Listener.Addr(), euApp.Listener.Addr(), jpApp.Listener.Addr(), port)
	list := withGateways(threeRegions())
	for _, r := range list {
		r.edit = func(o *node.Options) {
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		}
	}
	c := startRegions(t, plan, list)
	c.awaitGateways(t)
	eu := c.list[1]
	for _, r := range c.list {
		wait(t, "all backends", func() bool { return len(r.Serve.Inspector.UnusableBackends(time.Now())) == 0 })
	}
	address := netip.MustParseAddrPort(eu.Serve.Edge.GatewayAddrs()[0].String())
	web, tcp := "http://"+address.String(), "http://"+netip.AddrPortFrom(address.Addr(), port).String()
	_, _, header := eu.visit(t, "contoso.gtm.test")
	usSession := must[*http.Cookie](t)(http.ParseSetCookie(header.Get("Set-Cookie")))
	check := func(profile, url, want string) {
		t.Helper()
		r := must[*http.Request](t)(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))
		r.Host = profile + ".gtm.test"
		r.AddCookie(usSession)
		got := "closed"
		if res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r); err == nil {
			defer res.Body.Close()
			got = res.Header.Get("Meridian-Reason") + string(must[[]byte](t)(io.ReadAll(res.Body)))
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s at %s: got %q, want %s", profile, url, got, want)
		}
	}
	set := func(object, property, text string) string {
		eu.awaitNoSuspects(t)
		return fmt.Sprint(must[api.Change](t)(eu.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: object, Property: property, Text: text}}, operatorTerms())).Notes)
	}
	check("pay", web, "eu")
	check("pay", tcp, "eu")
	check("pay", web+"/single", "residency")
	check("contoso", web, "us")

	set("profileLocation/pay/westeurope", string(intent.DisableLocation), "true")
	check("pay", web, "jp")
	check("pay", tcp, "jp")
	trace := must[api.RequestResult](t)(eu.Serve.Inspector.Request(t.Context(), api.RequestQuery{URL: "http://pay.gtm.test/", Explain: true}))
	for _, want := range []string{"disabled for profile pay", "within [japaneast westeurope]", "outsideBoundary", "locationDisabled"} {
		if got := fmt.Sprint(trace.Relay, trace); !strings.Contains(got, want) {
			t.Errorf("got the trace %s, want %q in it", got, want)
		}
	}

	euApp.Close()
	jpApp.Close()
	check("pay", web, "backend_")
	check("pay", tcp, "closed")

	if notes := set("endpoint/pay/jp", "endpointStatus", "Disabled"); !strings.Contains(notes, "no endpoint left") {
		t.Errorf("got the notes %s, want a warning about the boundary", notes)
	}
	check("pay", web, "no_match")
	check("contoso", web, "us")
	status := must[api.Status](t)(eu.API.Views.Status(t.Context()))
	if !slices.ContainsFunc(status.Problems, func(p api.Problem) bool { return p.Code == "boundary_down" }) {
		t.Errorf("got the problems %+v, want boundary_down", status.Problems)
	}
}
