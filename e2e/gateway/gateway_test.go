//go:build linux

package gateway

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// TestImportedBreaker imports an Azure template with a pool of two backends, and expects the same
// responses as from API Management. With <retry>, no request may fail at 1,000 requests a second.
func TestImportedBreaker(t *testing.T) {
	good, bad := harness.NewOrigin(t, "test1", "127.0.0.1:0"), harness.NewOrigin(t, "test2", "127.0.0.1:0")
	bad.Status.Store(http.StatusServiceUnavailable)
	dir := hosttest.Folder(t)
	printed := hosttest.Read(t, "testdata/breaker.json")
	for name, o := range map[string]*harness.Origin{"test1": good, "test2": bad} {
		text := strings.NewReplacer("<URL1>", o.URL, `"test1"`, `"`+name+`"`, "(test1)", "("+name+")", "PT10M", "PT5S").Replace(printed)
		hosttest.Write(t, dir, name+".json", text)
	}
	hosttest.Run(t, "meridian", "import", "azure", dir+"/test1.json", dir+"/test2.json", "--out", dir+"/imported",
		"--name", "contoso", "--zone", "gtm.test")
	imported := hosttest.Read(t, dir+"/imported/service.yaml")
	service := harness.APIService("West US", imported[strings.Index(imported, "backends:"):]+`
  - {name: pool, type: Pool, pool: {services: [{id: test1}, {id: test2}]}}
apis:
  - {name: suffix, path: /suffix, backend: pool, secondAttempt: false}
  - {name: retried, path: /retried, backend: pool, secondAttempt: false, policies: {file: retry.xml}}
`)
	// A client with a large backlog may connect long before it sends its request.
	file := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), "gateway: {",
		"gateway: {limits: {headerTimeout: 1m}, ", 1)
	_, url := harness.ServeGateway(t, file, service, "retry.xml", `<policies><inbound><base /></inbound><backend>
  <retry condition="@(context.Response.StatusCode == 503)" count="1" interval="0" first-fast-retry="true"><forward-request buffer-request-body="true" /></retry>
</backend><outbound><base /></outbound><on-error><base /></on-error></policies>`)
	var got []string
	for range 12 {
		status, body := harness.Get(t, http.DefaultClient, url+"/suffix/foo")
		name, path, _ := strings.Cut(body, " ")
		if path != "/api/test/foo" {
			t.Fatalf("backend was asked for %q, want /api/test/foo", path)
		}
		got = append(got, fmt.Sprint(name, "=", status))
	}
	want := "test1=200 test2=503 test1=200 test2=503 test1=200 test2=503" + strings.Repeat(" test1=200", 6)
	if text := strings.Join(got, " "); text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
	tripped := bad.Asked.Load()
	hosttest.Eventually(t, harness.StartTime, "test2 being called after the trip", func() (bool, string) {
		status, _ := harness.Get(t, http.DefaultClient, url+"/suffix/foo")
		return bad.Asked.Load() > tripped && status == http.StatusServiceUnavailable, fmt.Sprint(status)
	})
	h := startSteadyClientWithTimeout(t, url+"/retried/foo", 1000, true, hosttest.CommandTime)
	<-time.After(3 * time.Second)
	h.served(t, "1,000 requests a second over the pool with <retry>", 1)
}

// TestRegionPolicy runs an unchanged API Management policy that routes by region at three gateways,
// with different spellings of the locations.
func TestRegionPolicy(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t) // the policy says port 80
	hosts := map[string]string{"contoso-backend-us.com.": "127.0.9.71", "contoso-backend-asia.com.": "127.0.9.72", "contoso-backend-other.com.": "127.0.9.73"}
	for host, address := range hosts {
		harness.NewOrigin(t, strings.TrimSuffix(host, ".com."), address+":80")
	}
	names := newNames(t, func(name string) []string { return []string{hosts[name]} })
	service := func(location string) string {
		return harness.APIService(location, `
apis: [{name: test, path: /api, serviceUrl: "http://contoso-backend-other.com/", policies: {file: region.xml}}]
`)
	}
	for _, c := range []struct{ location, want string }{
		{"West US", "contoso-backend-us /x"},
		{"westus", "contoso-backend-us /x"},
		{"East Asia", "contoso-backend-asia /x"},
		{"Japan East", "contoso-backend-other /x"},
	} {
		t.Run(c.location, func(t *testing.T) {
			_, url := harness.ServeGateway(t, harness.GatewayNode(c.location, "127.0.0.1:0", names), service(c.location),
				"region.xml", hosttest.Read(t, "testdata/region.xml"))
			if status, body := harness.Get(t, http.DefaultClient, url+"/api/x"); status != http.StatusOK || body != c.want {
				t.Errorf("got %d %q, want 200 %q", status, body, c.want)
			}
		})
	}
}

// newNames starts a DNS server for A records and returns its address.
func newNames(t *testing.T, addresses func(name string) []string) string {
	t.Helper()
	s, err := dnstest.NewServer("127.0.0.1:0", false, func(name, rrtype string) dnstest.Answer {
		var a dnstest.Answer
		for _, address := range addresses(name) {
			if rrtype == "A" && address != "" {
				a.Answer = append(a.Answer, name+" 5 IN A "+address)
			}
		}
		return a
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s.Addr().String()
}

// TestBackendMoves changes a backend's address. The gateway must follow at the next refresh, or
// earlier if the old address is dead. No request may fail.
func TestBackendMoves(t *testing.T) {
	harness.Parallel(t)
	t.Run("refreshed", func(t *testing.T) { backendMoves(t, "refresh: 1s, ", 15*time.Second, false) })
	t.Run("one of two refuses", func(t *testing.T) { backendMoves(t, "", 15*time.Second, true, "127.0.9.76") })
	t.Run("the only one refuses", func(t *testing.T) { backendMoves(t, "", 15*time.Second, true) })
}

func backendMoves(t *testing.T, refresh string, within time.Duration, gone bool, others ...string) {
	t.Helper()
	var current atomic.Pointer[string]
	old, next := "127.0.9.74", "127.0.9.75"
	current.Store(&old)
	// Each subtest needs a new port, because a process that another test has forked keeps closed
	// sockets open until it calls exec.
	port := fmt.Sprint(porttest.Reserve(t, old).Port())
	first := harness.NewOrigin(t, "old", old+":"+port)
	harness.NewOrigin(t, "new", next+":"+port)
	for _, other := range others {
		harness.NewOrigin(t, "old", other+":"+port)
	}
	names := newNames(t, func(string) []string { return append([]string{*current.Load()}, others...) })
	node := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", names), "backends: {", "backends: {"+refresh, 1)
	_, url := harness.ServeGateway(t, node, harness.APIService("West US", `
backends: [{name: b, url: "http://backend.example.net:`+port+`"}]
apis: [{name: b, path: /, backend: b}]
`))
	if status, body := harness.Get(t, http.DefaultClient, url+"/x"); status != http.StatusOK || body != "old /x" {
		t.Fatalf("got %d %q, want the old address", status, body)
	}
	current.Store(&next)
	if gone {
		first.Server.CloseClientConnections()
		first.Server.Close()
	}
	hosttest.Eventually(t, within, "the new address", func() (bool, string) {
		status, body := harness.Get(t, http.DefaultClient, url+"/x")
		if status != http.StatusOK {
			t.Errorf("a request on the way got %d %q", status, body)
		}
		return body == "new /x", fmt.Sprint(status, body)
	})
}

// TestBackendMovesQuietly moves a backend whose old address still responds. After the confirmation
// window that address must get no requests, and none may fail. The refresh interval is shortened to
// one second.
func TestBackendMovesQuietly(t *testing.T) {
	harness.Parallel(t)
	var current atomic.Pointer[string]
	old, next := "127.0.9.94", "127.0.9.95"
	current.Store(&old)
	const port = "18494"
	first := harness.NewOrigin(t, "old", old+":"+port)
	second := harness.NewOrigin(t, "new", next+":"+port)
	names := newNames(t, func(string) []string { return []string{*current.Load()} })
	file := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", names), "allow: [127.0.0.0/8]",
		"allow: [127.0.0.0/8], refresh: 1s", 1)
	_, url := harness.ServeGateway(t, file, harness.APIService("West US", `
backends: [{name: b, url: "http://backend.example.net:`+port+`"}]
apis: [{name: b, path: /, backend: b}]
`))
	h := startSteadyClient(t, url+"/x", 50, true)
	hosttest.Eventually(t, harness.StartTime, "requests at the old address", func() (bool, string) {
		return first.Asked.Load() > 10, ""
	})
	current.Store(&next)
	quiet, since := first.Asked.Load(), second.Asked.Load()
	hosttest.Eventually(t, 2*harness.StartTime, "50 requests at the new address and none at the old one", func() (bool, string) {
		if n := first.Asked.Load(); n != quiet {
			quiet, since = n, second.Asked.Load()
		}
		return second.Asked.Load() >= since+50, fmt.Sprint(quiet, since)
	})
	harness.Always(t, 2*time.Second, "the old address being left alone", func() (bool, string) {
		return first.Asked.Load() == quiet, fmt.Sprint(first.Asked.Load())
	})
	h.served(t, "while the backend moves", 1)
}

// TestSocketsSurvivePlans checks that 500 WebSockets survive 50 unrelated plan changes.
func TestSocketsSurvivePlans(t *testing.T) {
	harness.Parallel(t)
	o := harness.NewOrigin(t, "o", "127.0.0.1:0")
	plan := func(i int) string {
		return harness.APIService("West US", fmt.Sprintf(`
backends: [{name: b, url: %q}, {name: other, url: "http://127.0.0.1:%d"}]
apis: [{name: b, path: /, backend: b}, {name: other, path: /other, backend: other}]
`, o.URL, 20000+i))
	}
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), plan(0))
	var sockets []*websocket.Conn
	for range 500 {
		ws, err := websocket.Dial("ws"+strings.TrimPrefix(url, "http")+"/echo", "", "http://o.test/")
		if err != nil {
			t.Fatal(err)
		}
		defer ws.Close()
		sockets = append(sockets, ws)
	}
	serial := n.Status(t).Plan.Serial
	for i := 1; i <= 50; i++ {
		hosttest.Write(t, n.Dir, "service.yaml", plan(i))
		hosttest.Eventually(t, harness.StartTime, "plan", func() (bool, string) {
			now := n.Status(t).Plan.Serial
			return now >= serial+1, fmt.Sprint(now)
		})
		serial = n.Status(t).Plan.Serial
	}
	lost := 0
	for _, ws := range sockets {
		_ = ws.SetDeadline(time.Now().Add(10 * time.Second)) // it is a TCP connection
		reply := make([]byte, 8)
		if _, err := ws.Write([]byte("still?")); err != nil {
			lost++
		} else if k, err := ws.Read(reply); err != nil || string(reply[:k]) != "still?" {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of 500 WebSockets were lost over 50 plans that do not touch them", lost)
	}
}

// TestColdStart starts a node that has nothing but its data directory: it serves
// the plan and the backend addresses that it had.
func TestColdStart(t *testing.T) {
	harness.Parallel(t)
	harness.NewOrigin(t, "b", "127.0.9.76:18476")
	answers := newNames(t, func(string) []string { return []string{"127.0.9.76"} })
	nodeFile := harness.GatewayNode("West US", "127.0.0.1:0", answers)
	n, url := harness.ServeGateway(t, nodeFile, harness.APIService("West US", `
backends: [{name: b, url: "http://backend.example.net:18476"}]
apis: [{name: b, path: /, backend: b}]
`))
	if status, body := harness.Get(t, http.DefaultClient, url+"/x"); status != http.StatusOK {
		t.Fatalf("got %d %q", status, body)
	}
	if err := n.Stop(t, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(n.Path("service.yaml")); err != nil {
		t.Fatal(err)
	}
	hosttest.Write(t, n.Dir, "node.yaml", strings.Replace(nodeFile, answers, harness.ClosedAddress, 1))
	n.Start(t)
	n.Ready(t)
	if status, body := harness.Get(t, http.DefaultClient, "http://"+n.GatewayAt(t)+"/x"); status != http.StatusOK ||
		body != "b /x" {
		t.Errorf("got %d %q, want the backend's answer", status, body)
	}
}

// TestHTTP2Load sends 20,000 cleartext HTTP/2 requests with h2load.
func TestHTTP2Load(t *testing.T) {
	hosttest.Need(t, "h2load")
	o := harness.NewOrigin(t, "o", "127.0.0.1:0")
	_, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
backends: [{name: b, url: %q}]
apis: [{name: b, path: /, backend: b}]
`, o.URL)))
	out := hosttest.Run(t, "h2load", "-n", "20000", "-c", "20", "-m", "32", url+"/x")
	if !strings.Contains(out, "20000 succeeded, 0 failed, 0 errored, 0 timeout") || !strings.Contains(out, "status codes: 20000 2xx") {
		t.Errorf("got\n%s\nwant 20000 answers with status 200", out)
	}
}
