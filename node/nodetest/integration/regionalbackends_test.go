package integration

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node"
)

// streamingBackend responds with its name. It echoes WebSockets, and keeps
// requests for /events open until the client leaves.
func streamingBackend(t *testing.T, name string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echo(w, r)
			return
		}
		_, _ = io.WriteString(w, name)
		if r.URL.Path == "/events" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// TestRegionalBackends runs three regions, of which two have backends.
func TestRegionalBackends(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	usApp, euApp := streamingBackend(t, "us"), streamingBackend(t, "eu")
	port := porttest.Reserve(t, "127.0.1.1").Port()
	plan := ownGateways + fmt.Sprintf(`
backends:
  - {name: us, url: %[1]q, azureRegion: West US 2}
  - {name: eu, url: %[2]q, azureRegion: West Europe}
  - {name: us-tcp, url: "tcp://%[3]s", azureRegion: West US 2}
  - {name: us-udp, url: "udp://%[4]s", azureRegion: West US 2}
  - {name: both, type: Pool, pool: {services: [{id: us, priority: 1}, {id: eu, priority: 2}]}}
  - {name: pool-westus2, type: Pool, pool: {services: [{id: us}], healthOf: location}}
  - {name: pool-westeurope, type: Pool, pool: {services: [{id: eu}], healthOf: location}}
  - {name: pool-japaneast, type: Pool, pool: {services: [{id: us}], healthOf: location}}
listeners:
  - {name: tcp, port: %[5]d, backend: us-tcp}
  - {name: udp, protocol: udp, port: %[5]d, backend: us-udp}
apis:
  - {name: shared, path: /, backend: both}
  - {name: pinned, path: /pinned, backend: us}
  - {name: regional, path: /regional, policies: {file: regional.xml}}
`, usApp.URL, euApp.URL, usApp.Listener.Addr(), silentUDP(t), port)
	list := withGateways(threeRegions())
	list[2].roles += ", probe" // outage drills need a node that probes
	for _, r := range list {
		r.edit = func(o *node.Options) {
			r.files.write(t, "regional.xml", `<policies><inbound><set-backend-service backend-id="@("pool-" + context.Deployment.GatewayId)"/></inbound></policies>`)
			o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		}
	}
	c := startRegions(t, plan, list)
	c.awaitGateways(t)
	c.awaitNoSuspects(t)
	t.Run("open traffic", func(t *testing.T) { testOpenTraffic(t, c, port) })
	c.awaitNoSuspects(t)
	t.Run("drills", func(t *testing.T) { testLostBackends(t, c) })
	t.Run("health", func(t *testing.T) { testRegionalHealth(t, c) })
}

// silentUDP returns the address of a UDP socket that never responds.
func silentUDP(t *testing.T) string {
	c := must[net.PacketConn](t)(net.ListenPacket("udp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = c.Close() })
	return c.LocalAddr().String()
}

func (r *member) asGateway() *gatewayNode {
	return &gatewayNode{Node: r.Node, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
}

// openEverything opens a stream, a WebSocket, a TCP connection and a UDP session
// through a gateway.
func (r *member) openEverything(t *testing.T, port uint16) (all []io.Closer) {
	t.Helper()
	g, address := r.asGateway(), r.Serve.Edge.GatewayAddrs()[0].(*net.TCPAddr)
	res := must[*http.Response](t)(g.client.Get("http://" + address.String() + "/events"))
	all = append(all, res.Body, g.dial(t))
	for _, network := range []string{"tcp", "udp"} {
		c := must[net.Conn](t)(net.Dial(network, netip.AddrPortFrom(address.AddrPort().Addr().Unmap(), port).String()))
		_, _ = io.WriteString(c, "G")
		all = append(all, c)
	}
	t.Cleanup(func() { closeAll(all) })
	return all
}

func closeAll(all []io.Closer) {
	for _, c := range all {
		_ = c.Close()
	}
}

// testOpenTraffic checks that what is open at a disabled location and to its
// backends is counted, and that new requests avoid these backends.
func testOpenTraffic(t *testing.T, c *regionSet, port uint16) {
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	var a *api.Arrivals
	counts := func(gateways, backends api.OpenTraffic) func() bool {
		return func() bool {
			a = must[api.Location](t)(jp.Node.API.Views.Location(t.Context(), "westus2")).Arrivals
			var sum api.OpenTraffic
			for _, b := range a.Backends {
				sum.Add(b.Open)
			}
			return *a.Open == gateways && sum == backends
		}
	}
	everything := api.OpenTraffic{Requests: 1, WebSockets: 1, TCPConnections: 1, UDPSessions: 1}
	open := append(us.openEverything(t, port), eu.openEverything(t, port)...)
	wait(t, "the counts of the enabled location", counts(everything, api.OpenTraffic{}))
	us.mustSetDisabled(t, "westus2", true)
	wait(t, "the counts of the disabled location", counts(everything, api.OpenTraffic{Requests: 2, TCPConnections: 1, UDPSessions: 1}))
	if a.SafeToStop || !strings.Contains(a.Text, "1 WebSocket") || !strings.Contains(a.Text, "(us, us-tcp, us-udp)") || a.Backends[0].Node != "eu-1" {
		t.Errorf("got %+v, want the open traffic as the reason not to stop", a)
	}

	eu.asGateway().want(t, "/page", http.StatusOK, "eu")
	eu.asGateway().want(t, "/pinned", http.StatusOK, "us")
	if _, body, _ := us.visit(t, "contoso-westus2-01.direct.gtm.test"); body != "us" {
		t.Errorf("direct name: got %q, want the location's own backend", body)
	}
	explained := must[api.RequestResult](t)(eu.Serve.Inspector.Request(t.Context(), api.RequestQuery{URL: "http://contoso.gtm.test/page", Explain: true}))
	if got := explained.Forwards[0].Members[0]; got.Backend != "us" || got.Why != "locationDisabled" {
		t.Errorf("explained: got %+v, want us with locationDisabled", got)
	}
	if got := must[api.Backend](t)(eu.Serve.Inspector.Backend(t.Context(), "us")).LocationState; got != "disabled" {
		t.Errorf("got location state %q, want disabled", got)
	}

	closeAll(open)
	idle := api.OpenTraffic{UDPSessions: 1} // it ends only with its idle timeout
	wait(t, "the counts after the clients have left", counts(idle, idle))
	us.mustSetDisabled(t, "westus2", false)
	eu.asGateway().want(t, "/page", http.StatusOK, "us")
}

// testLostBackends checks what each drill mode does to the backends of the
// location, at the gateway of another one.
func testLostBackends(t *testing.T, c *regionSet) {
	eu := c.list[1]
	for _, test := range []struct {
		mode    string
		pinned  int  // status of a request that only the location's backend can serve
		avoided bool // pools are told in advance
	}{{"drain", http.StatusOK, true}, {"loss", http.StatusBadGateway, true}, {"outage", http.StatusBadGateway, false}} {
		out := must[api.Change](t)(eu.Node.Decide.Drills.StartDrill(t.Context(), api.DrillOrder{Location: "westus2", Mode: test.mode, For: "10m", Force: true}, operatorTerms()))
		eu.asGateway().want(t, "/page", http.StatusOK, "eu")
		eu.asGateway().want(t, "/pinned", test.pinned, "")
		for _, s := range eu.Serve.APIs.Pipeline().Backends().Status(time.Now()) {
			if s.Backend == "us" && s.Avoided != test.avoided {
				t.Errorf("%s: got avoided %t, want %t", test.mode, s.Avoided, test.avoided)
			}
		}
		must[api.Change](t)(eu.Node.Decide.Drills.AbortDrill(t.Context(), strings.TrimPrefix(out.Object, "drill/"), operatorTerms()))
		eu.asGateway().want(t, "/page", http.StatusOK, "us")
		c.awaitNoSuspects(t)
	}
}

// testRegionalHealth checks that only the gateway that uses a failed pool reports
// itself as down.
func testRegionalHealth(t *testing.T, c *regionSet) {
	terms := operatorTerms()
	terms.Bypass = []string{catalogue.CheckEmptyPool}
	must[api.Change](t)(c.list[0].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "backend/eu", Property: "backendStatus", Text: "Disabled"}}, terms))
	for _, r := range c.list {
		r.Serve.APIs.Pipeline().Observe(time.Now())
		r.Serve.APIs.Pipeline().Observe(time.Now().Add(time.Minute))
		want := http.StatusOK
		if r.location == "westeurope" {
			want = http.StatusServiceUnavailable
		}
		r.asGateway().want(t, "/status-0123456789abcdef?deep=1", want, "")
	}
}
