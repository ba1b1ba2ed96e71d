//go:build linux

package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// failingBackend serves requests until die is called.
type failingBackend struct {
	*harness.Origin
	dying atomic.Pointer[http.HandlerFunc]
}

func newFailingBackend(t *testing.T, name string) *failingBackend {
	t.Helper()
	return newFailingBackendAt(t, name, porttest.Reserve(t, "127.0.0.1").String())
}

func newFailingBackendAt(t *testing.T, name, address string) *failingBackend {
	t.Helper()
	m := &failingBackend{Origin: harness.NewOrigin(t, name, address)}
	well := m.Server.Config.Handler
	m.Server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h := m.dying.Load(); h != nil {
			(*h)(w, r)
			return
		}
		well.ServeHTTP(w, r)
	})
	return m
}

// die makes the backend fail in one of the ways that backends fail.
func (m *failingBackend) die(t *testing.T, how string) {
	t.Helper()
	ways := map[string]http.HandlerFunc{
		"reset": func(w http.ResponseWriter, _ *http.Request) {
			conn, _, err := w.(http.Hijacker).Hijack()
			if err == nil {
				_ = conn.(*net.TCPConn).SetLinger(0) // sends RST instead of FIN
				_ = conn.Close()
			}
		},
		"hang": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"5xx":  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"slow": func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-time.After(5 * time.Second):
				w.WriteHeader(http.StatusOK)
			case <-r.Context().Done():
			}
		},
	}
	if h, ok := ways[how]; ok {
		m.dying.Store(&h)
		return
	}
	if how != "refuse" {
		t.Fatalf("die %q: want refuse, reset, hang, 5xx or slow", how)
	}
	m.Server.CloseClientConnections()
	m.Server.Close()
}

// shortTimeouts are those of breakerOf.
const shortTimeouts = "timeouts: {connect: 500ms, response: 200ms}"

// breakerOf is a backend in a document whose breaker trips at 3 failures.
func breakerOf(name, url string) string {
	return fmt.Sprintf(`
  - name: %s
    url: %s
    %s
    circuitBreaker: {rules: [{name: r, failureCondition: {count: 3, interval: PT1M, statusCodeRanges: [{min: 500, max: 599}]}, tripDuration: PT5M}]}`, name, url, shortTimeouts)
}

// TestBackendDies makes one of three backends fail in five ways. At most 1 % of its requests may
// fail, and none after its breaker has tripped.
func TestBackendDies(t *testing.T) {
	harness.Parallel(t)
	ways := []string{"refuse", "reset", "hang", "5xx", "slow"}
	mortals := map[string]*failingBackend{}
	document := "backends:"
	apis := "\napis:"
	for _, way := range ways {
		m := newFailingBackend(t, way)
		mortals[way] = m
		document += breakerOf(way, m.URL)
	}
	for i := range 2 {
		name := fmt.Sprintf("well%d", i)
		document += strings.Replace(breakerOf(name, harness.NewOrigin(t, name, "127.0.0.1:0").URL), shortTimeouts,
			"timeouts: {connect: 10s, response: 10s}", 1)
	}
	for _, way := range ways {
		document += fmt.Sprintf("\n  - {name: %[1]s-pool, type: Pool, pool: {services: [{id: %[1]s}, {id: well0}, {id: well1}]}}", way)
		apis += fmt.Sprintf("\n  - {name: %[1]s, path: /%[1]s, backend: %[1]s-pool, secondAttempt: false}", way)
	}
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", strings.ReplaceAll(document, shortTimeouts, "timeouts: {connect: 2s, response: 2s}")+apis+"\n"))
	for _, way := range ways {
		t.Run(way, func(t *testing.T) {
			const before, after, settled = 30, 1200, 90
			m := mortals[way]
			if failed := countFailed(t, url+"/"+way+"/x", before); failed > 0 {
				t.Fatalf("%d of %d requests failed while all are well", failed, before)
			}
			m.die(t, way)
			failed, share := countFailed(t, url+"/"+way+"/x", after), after/3
			t.Logf("%d of %d requests failed", failed, after)
			if failed > share/100 {
				t.Errorf("%d requests failed, want at most 1 %% of the share of one backend, %d", failed, share/100)
			}
			harness.ExitsWith(t, 0, "open (3 failures in 1m0s)", n.Server(), "backend", "show", way)
			if failed := countFailed(t, url+"/"+way+"/x", settled); failed > 0 {
				t.Errorf("%d requests failed after the breaker has tripped, want none", failed)
			}
		})
	}
}

// countFailed sends requests, one after the other, and returns how many were
// not answered with 200.
func countFailed(t *testing.T, url string, requests int) (failed int) {
	t.Helper()
	for range requests {
		if status, body := harness.Get(t, http.DefaultClient, url); status != http.StatusOK {
			t.Logf("failed: %d %s", status, body)
			failed++
		}
	}
	return failed
}

// TestAllBackendsDead checks that a dead pool immediately returns 503 with Retry-After and a reason
// code, and recovers within the trip duration once its backends return.
func TestAllBackendsDead(t *testing.T) {
	harness.Parallel(t)
	document := "backends:"
	mortals := []*failingBackend{newFailingBackend(t, "a"), newFailingBackend(t, "b"), newFailingBackend(t, "c")}
	for i, m := range mortals {
		document += strings.Replace(breakerOf(string(rune('a'+i)), m.URL), "PT5M", "PT5S", 1)
		m.die(t, "hang")
	}
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", document+`
  - {name: pool, type: Pool, pool: {services: [{id: a}, {id: b}, {id: c}]}}
apis: [{name: all, path: /all, backend: pool}]
`))
	client := &http.Client{Timeout: hosttest.CommandTime}
	var slowest time.Duration
	var refused *http.Response
	hosttest.Eventually(t, 2*harness.StartTime, "all breakers being open, and said to be", func() (bool, string) {
		var burst sync.WaitGroup
		var took [9]time.Duration
		for i := range took { // at once, so that the first breaker is still open when the last one trips
			burst.Go(func() {
				begin := time.Now()
				if res, err := client.Get(url + "/all/x"); err == nil {
					_ = res.Body.Close() // that it ends is enough
				}
				took[i] = time.Since(begin)
			})
		}
		burst.Wait()
		slowest = max(slowest, slices.Max(took[:]))
		res, err := client.Get(url + "/all/x")
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close() // only the headers matter
		if refused = res; res.StatusCode != http.StatusServiceUnavailable {
			return false, res.Status
		}
		said, _ := harness.CLI(t, n.Server(), "request", "http://x.test/all/x",
			"--explain") // a busy machine may need the whole trip for it
		return strings.Contains(said, "no backend is available; retry after"), said
	})
	if slowest > 8*time.Second {
		t.Errorf("a request took %v, want no more than the attempts' timeouts of 200 ms each, and some patience", slowest)
	}
	if wait, err := strconv.Atoi(refused.Header.Get("Retry-After")); err != nil || wait < 1 || wait > 6 {
		t.Errorf("Retry-After: got %q, want 1 to 6 s: what is left of the first trip", refused.Header.Get("Retry-After"))
	}
	if got := refused.Header.Get("Meridian-Reason"); got != "breaker_open" {
		t.Errorf("Meridian-Reason: got %q, want breaker_open", got)
	}
	for _, m := range mortals {
		m.dying.Store(nil)
	}
	hosttest.Eventually(t, harness.StartTime, "service after the trip", func() (bool, string) {
		status, _ := harness.Get(t, client, url+"/all/x")
		return status == http.StatusOK, fmt.Sprint(status)
	})
}

// TestOwnZoneBackend checks that a backend whose host is one of our profiles follows the health
// status without a DNS lookup.
func TestOwnZoneBackend(t *testing.T) {
	harness.Parallel(t)
	const port = "18481"
	var ill atomic.Bool
	for i, address := range []string{"127.0.9.81", "127.0.9.82"} {
		o := harness.NewOrigin(t, fmt.Sprint("at", i), address+":"+port)
		well := o.Server.Config.Handler
		o.Server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/health" && i == 0 && ill.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			well.ServeHTTP(w, r)
		})
	}
	file := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), "references: ["+strconv.Quote(harness.ClosedAddress)+"]", `references: ["127.0.9.82:`+port+`"]`, 1)
	n, url := harness.ServeGateway(t, file, harness.APIService("West US", `
backends: [{name: orders, url: "http://orders.gtm.test:`+port+`"}]
apis: [{name: orders, path: /orders, backend: orders}]
profiles:
  - name: orders
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: HTTP, port: `+port+`, path: /health, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 1}
    endpoints: [{name: first, target: 127.0.9.81}, {name: second, target: 127.0.9.82}]
`))
	verdict := func(want string) (bool, string) {
		v := n.TargetHealth(t)["orders/first"]
		return v.Verdict == want, fmt.Sprintf("%s %s", v.Verdict, v.Detail)
	}
	hosttest.Eventually(t, harness.StartTime, "first being up", func() (bool, string) { return verdict("up") })
	if status, body := harness.Get(t, http.DefaultClient, url+"/orders/x"); status != http.StatusOK || body != "at0 /x" {
		t.Fatalf("got %d %q, want the first address", status, body)
	}
	ill.Store(true)
	var moved time.Time
	hosttest.Eventually(t, harness.StartTime, "the second address", func() (bool, string) {
		status, body := harness.Get(t, http.DefaultClient, url+"/orders/x")
		if status != http.StatusOK {
			t.Fatalf("got %d %q, want no failure on the way", status, body)
		}
		moved = time.Now()
		return body == "at1 /x", body
	})
	down := n.TargetHealth(t)["orders/first"]
	if down.Verdict != "down" {
		t.Fatalf("it moved, and the verdict is %s", down.Verdict)
	}
	took := moved.Sub(down.Since)
	t.Logf("the gateway followed %v after the verdict", took)
	if took > 5*time.Second {
		t.Errorf("the gateway followed %v after the verdict, want 1 s and some patience", took)
	}
	harness.ExitsWith(t, 0, "zone", n.Server(), "backend", "show", "orders")
}

// TestDeadResolver stops a gateway's resolver. The gateway must use stale addresses without
// delaying requests, and report this.
func TestDeadResolver(t *testing.T) {
	harness.Parallel(t)
	const address = "127.0.9.83:18483"
	harness.NewOrigin(t, "b", address)
	var asked, dead atomic.Int64
	quit := make(chan struct{})
	s, err := dnstest.NewServer("127.0.0.1:0", false, func(name, rrtype string) dnstest.Answer {
		asked.Add(1)
		if dead.Load() > 0 {
			<-quit
		}
		if rrtype == "A" {
			return dnstest.Answer{Answer: []string{name + " 1 IN A 127.0.9.83"}}
		}
		return dnstest.Answer{}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		close(quit)
		s.Close()
	})
	file := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", s.Addr().String()), "allow: [127.0.0.0/8]",
		"allow: [127.0.0.0/8], refresh: 1s", 1)
	n, url := harness.ServeGateway(t, file, harness.APIService("West US", `
backends: [{name: b, url: "http://backend.example.net:18483"}]
apis: [{name: b, path: /, backend: b}]
`))
	before := longest(t, url+"/x", 500*time.Millisecond)
	dead.Store(1)
	at := asked.Load()
	hosttest.Eventually(t, harness.StartTime, "a look-up that is not answered",
		func() (bool, string) { return asked.Load() > at, "" })
	after := longest(t, url+"/x", 3500*time.Millisecond)
	t.Logf("the slowest request took %v with a resolver, %v without", before, after)
	if after > before+1500*time.Millisecond { // a question that is not answered takes 2 s
		t.Errorf("the slowest request took %v with a resolver, %v without: want none to wait for it", before, after)
	}
	hosttest.Eventually(t, harness.StartTime, "being shown as stale", func() (bool, string) {
		out := hosttest.Run(t, "meridian", "--server", n.Server(), "backend", "show", "b")
		return strings.Contains(out, "stale") && strings.Contains(out, "lookup: "), out
	})
}

// longest sends requests for a period, expects 200 for each, and returns the highest latency.
func longest(t *testing.T, url string, during time.Duration) (most time.Duration) {
	t.Helper()
	for end := time.Now().Add(during); time.Now().Before(end); {
		begin := time.Now()
		if status, body := harness.Get(t, http.DefaultClient, url); status != http.StatusOK {
			t.Fatalf("got %d %q, want 200", status, body)
		}
		most = max(most, time.Since(begin))
	}
	return most
}

// TestBackendSecret checks that a plan is held until its backend's secret is set, and that the
// secret can be rotated without a restart.
func TestBackendSecret(t *testing.T) {
	harness.Parallel(t)
	o := harness.NewOrigin(t, "b", "127.0.0.1:0")
	o.Server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Authorization")) // the client may have gone
	})
	plan := func(credentials string) string {
		return harness.APIService("West US", fmt.Sprintf(`
backends: [{name: b, url: %q%s}]
apis: [{name: b, path: /, backend: b}]
`, o.URL, credentials))
	}
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), plan(""))
	hosttest.Write(t, n.Dir, "service.yaml", plan(", credentials: {authorization: {scheme: Bearer, secret: orders-token}}"))
	hosttest.Eventually(t, harness.StartTime, "the plan being held for a secret", func() (bool, string) {
		out, _ := harness.CLI(t, n.Server(), "status")
		return strings.Contains(out, "orders-token") && strings.Contains(out, "meridian secret set"), out
	})
	bearer := func(want string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, "the backend seeing "+want, func() (bool, string) {
			_, body := harness.Get(t, http.DefaultClient, url+"/x")
			return body == want, body
		})
	}
	bearer("")
	values := []string{harness.RandomHex(), harness.RandomHex()}
	for _, value := range values {
		hosttest.Write(t, n.Dir, "value", value+"\n")
		harness.ExitsWith(t, 0, "orders-token", n.Server(), "secret", "set", "orders-token", "--file", n.Path("value"),
			"--reason", "test")
		bearer("Bearer " + value)
	}
	out := harness.ExitsWith(t, 0, "backends[0].credentials.authorization.secret", n.Server(), "secret", "list")
	for _, text := range []string{out, n.Log.String()} {
		if strings.Contains(text, values[0]) || strings.Contains(text, values[1]) {
			t.Errorf("the value of a secret is shown:\n%s", text)
		}
	}
}

// TestPolicyOffline tests policy documents with the CLI before they are deployed.
func TestPolicyOffline(t *testing.T) {
	harness.Parallel(t)
	dir := hosttest.Folder(t)
	const broken = `<policies>
  <inbound>
    <base />
    <set-header name="X-A">
      <value>@(context.Request.Nothing)</value>
    </set-header>
    <validate-jwt />
  </inbound>
</policies>
`
	hosttest.Write(t, dir, "shop.xml", shopPolicy, "broken.xml", broken, "good.yaml", harness.APIService("West US", `
backends: [{name: us, url: "http://192.0.2.1"}, {name: eu, url: "http://192.0.2.2"}]
apis: [{name: shop, path: /shop, backend: us, policies: {file: shop.xml}}]
`), "broken.yaml", harness.APIService("West US", `
backends: [{name: us, url: "http://192.0.2.1"}]
apis:
  - {name: shop, path: /shop, backend: us, policies: {file: shop.xml}}
  - {name: broken, path: /broken, backend: us, policies: {file: broken.xml}}
`))
	out := hosttest.Run(t, "meridian", "policy", "test", dir+"/shop.xml", "--request", "POST",
		"https://api.contoso.com/items", "--body", "{}", "--backend-response", "503")
	for _, want := range []string{"shop.xml:6:9", "backend: eu", "POST ", "503"} {
		if !strings.Contains(out, want) {
			t.Errorf("got\n%s\nwant %q", out, want)
		}
	}
	if out, err := hosttest.Attempt(t, "meridian", "policy", "test", dir+"/broken.xml"); err == nil ||
		!strings.Contains(out, "broken.xml:5:") || !strings.Contains(out, "broken.xml:7:5") {
		t.Errorf("got %v\n%s\nwant lines 5 and 7 to be refused", err, out)
	}
	hosttest.Run(t, "meridian", "check", dir+"/good.yaml")
	out, err := hosttest.Attempt(t, "meridian", "check", dir+"/broken.yaml")
	if err == nil {
		t.Errorf("check takes a document whose policy is broken:\n%s", out)
	}
	for _, want := range []string{"broken.xml:5:", "Nothing", "broken.xml:7:5", "validate-jwt", `shop.xml:6:`, `eu`} {
		if !strings.Contains(out, want) {
			t.Errorf("got\n%s\nwant %q", out, want)
		}
	}
	if _, err := os.Stat(dir + "/state"); err == nil {
		t.Error("check has made a data directory")
	}
}
