package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/node"
)

func TestCachePurgeReachesAllGateways(t *testing.T) {
	longtest.MarkUnlessRace(t)
	var calls atomic.Int32
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, calls.Add(1)) }))
	defer backend.Close()
	service := head + fmt.Sprintf(`
locations: [{name: West US 2, primary: true}]
apis:
  - {name: rfc, path: /rfc, serviceUrl: %[1]q, policies: {file: rfc.xml}}
  - {name: azure, path: /azure, serviceUrl: %[1]q, policies: {file: azure.xml}}
profiles: [{name: contoso, trafficRoutingMethod: Performance, ttl: 1}]
`, backend.URL)
	list := withGateways([]*member{
		{name: "us-1", location: "westus2", display: "West US 2"},
		{name: "us-2", location: "westus2", display: "West US 2"},
	})
	for _, m := range list {
		m.edit = func(o *node.Options) {
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
			m.files.write(t, "rfc.xml", `<policies><inbound><http-cache default-ttl="3600" /></inbound></policies>`)
			m.files.write(t, "azure.xml", `<policies><inbound><cache-lookup /></inbound><outbound><cache-store duration="3600" /></outbound></policies>`)
		}
	}
	c := startRegions(t, service, list)
	expect := func(want string) {
		t.Helper()
		var bodies []string
		for _, m := range list {
			for _, path := range []string{"/rfc/a", "/azure/a"} {
				resp, err := http.Get("http://" + m.Serve.Edge.GatewayAddrs()[0].String() + path)
				if err != nil {
					t.Fatal(err)
				}
				body, _ := io.ReadAll(resp.Body)
				resp.Body.Close()
				bodies = append(bodies, string(body))
			}
		}
		if got := strings.Join(bodies, " "); got != want {
			t.Fatalf("got responses %s; want %s", got, want)
		}
	}
	purge := func(p api.CachePurge, complete bool) {
		t.Helper()
		if got, err := list[1].Serve.Inspector.PurgeCache(t.Context(), p); err != nil || got.Complete != complete || len(got.Nodes) != 2 {
			t.Fatalf("%+v: got %+v, %v; want two nodes and complete %t", p, got, err, complete)
		}
	}
	c.awaitReachable(t)
	expect("1 2 3 4")
	expect("1 2 3 4")
	purge(api.CachePurge{API: "rfc"}, true)
	expect("5 2 6 4")
	purge(api.CachePurge{Path: "/azure/*"}, true)
	expect("5 7 6 8")
	c.down(t, list[0])
	purge(api.CachePurge{All: true}, false)
}
