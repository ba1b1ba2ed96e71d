//go:build linux

package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// regionalCluster has three regions, each with a backend that responds with its name.
type regionalCluster struct {
	*harness.Cluster
	origins map[string]*harness.Origin // by name: us, eu, jp
}

// shopPolicy sends POST requests to one backend.
const shopPolicy = `<policies>
  <inbound>
    <base />
    <choose>
      <when condition="@(context.Request.Method == "POST")">
        <set-backend-service backend-id="eu" />
      </when>
    </choose>
  </inbound>
  <backend><base /></backend>
  <outbound><base /></outbound>
  <on-error><base /></on-error>
</policies>
`

// startRegional starts a cluster whose pool has "prefer: region". The API shop has a policy, and
// the API near has none.
func startRegional(t *testing.T) *regionalCluster {
	t.Helper()
	out := &regionalCluster{origins: map[string]*harness.Origin{}}
	extra := "backends:\n"
	for i, name := range []string{"us", "eu", "jp"} {
		o := harness.NewOrigin(t, name, "127.0.0.1:0")
		out.origins[name] = o
		extra += fmt.Sprintf(`  - name: %s
    url: %s
    azureRegion: %s
    circuitBreaker: {rules: [{name: r, failureCondition: {count: 3, interval: PT1M, statusCodeRanges: [{min: 500, max: 599}]}, tripDuration: PT10M}]}
`, name, o.URL, harness.Places()[i])
	}
	out.Cluster = harness.NewCluster(t, harness.ClusterOptions{TTL: 1, Allow: "127.0.0.0/8", Extra: extra + `  - {name: nearest, type: Pool, pool: {services: [{id: us}, {id: eu}, {id: jp}], prefer: region}}
apis:
  - {name: near, path: /near, backend: nearest}
  - name: shop
    path: /shop
    backend: nearest
    policies: {file: shop.xml}
    operations: [{name: get, method: GET, urlTemplate: "/items/{id}"}, {name: add, method: POST, urlTemplate: /items}]
`})
	for _, r := range out.Regions {
		file := strings.Replace(hosttest.Read(t, r.Path("node.yaml")), "gateway: {",
			"gateway: {accessLog: {file: access.log}, ", 1)
		hosttest.Write(t, r.Dir, "node.yaml", file, "shop.xml", shopPolicy)
		r.Start(t)
	}
	for _, r := range out.Regions {
		r.Ready(t)
	}
	out.Settled(t, out.Regions...)
	return out
}

// gatewayURL is the URL of a path at the region's gateway.
func gatewayURL(r *harness.Region, path string) string {
	return "http://" + netip.AddrPortFrom(r.Address, harness.HTTPPort).String() + path
}

// servedBy sends a request to the region's gateway and returns the name of the backend.
func servedBy(t *testing.T, r *harness.Region, path string) string {
	t.Helper()
	status, body := harness.Get(t, http.DefaultClient, gatewayURL(r, path))
	who, _, _ := strings.Cut(body, " ")
	if status != http.StatusOK {
		t.Fatalf("%s: GET %s: got %d %q, want 200", r.Name, path, status, body)
	}
	return who
}

// backendsUsed sends requests to the region's gateway and returns the names of the backends.
func backendsUsed(t *testing.T, r *harness.Region, path string, requests int) string {
	t.Helper()
	seen := map[string]bool{}
	var out []string
	for range requests {
		if who := servedBy(t, r, path); !seen[who] {
			seen[who] = true
			out = append(out, who)
		}
	}
	return strings.Join(out, " ")
}

// TestGatewayOperator manages the backends of three gateways, always from another node than the
// affected one.
func TestGatewayOperator(t *testing.T) {
	harness.Parallel(t)
	c := startRegional(t)
	t.Run("local", c.local)
	t.Run("names", c.wrongNames)
	t.Run("explain", c.explained)
	t.Run("disable", c.disabled)
	t.Run("trip", c.tripped)
	t.Run("location off", c.locationOff)
	t.Run("loss", c.loss)
	t.Run("access log", c.accessLog)
}

func (c *regionalCluster) local(t *testing.T) {
	for i, want := range []string{"us", "eu", "jp"} {
		if got := backendsUsed(t, c.Regions[i], "/near/x", 5); got != want {
			t.Errorf("%s: got answers of %s, want its own backend %s", c.Regions[i].Name, got, want)
		}
	}
}

// wrongNames checks that an unknown name is refused and quoted in the error.
func (c *regionalCluster) wrongNames(t *testing.T) {
	at := c.Regions[1].Server()
	for _, verb := range []string{"show", "disable", "enable"} {
		harness.ExitsWith(t, 1, `backend "atlantis" is not in the plan`, at, "backend", verb, "atlantis")
	}
	harness.ExitsWith(t, 1, `backend "atlantis" is not in the plan`, at, "breaker", "trip", "atlantis", "--for", "1m", "--reason", "test")
	harness.ExitsWith(t, 1, `backend "atlantis" is not in the plan`, at, "breaker", "reset", "atlantis")
	harness.ExitsWith(t, 1, `"nearest" is a pool, not a backend; its members are us, eu, jp`, at, "backend", "disable", "nearest", "--reason", "a pool")
	harness.ExitsWith(t, 1, `"nearest" is a pool, not a backend; its members are us, eu, jp`, at, "backend", "show", "nearest")
	harness.ExitsWith(t, 1, "--reason", at, "breaker", "trip", "us", "--for", "1m")
	harness.ExitsWith(t, 1, `--for is required`, at, "breaker", "trip", "us", "--reason", "test")
	harness.ExitsWith(t, 1, "soon", at, "breaker", "trip", "us", "--for", "soon", "--reason", "test")
	harness.ExitsWith(t, 1, "atlantis", at, "request", "http://contoso.gtm.test/near/x", "--location", "atlantis")
	harness.ExitsWith(t, 1, "nowhere", at, "request", "http://contoso.gtm.test/near/x", "--client", "nowhere")
	harness.ExitsWith(t, 4, "could not connect to any server", "127.0.0.1:1", "backend", "list")
}

// explained traces requests at another node's gateway, and compares the traces with real requests.
func (c *regionalCluster) explained(t *testing.T) {
	for _, q := range []struct {
		at, location int
		method, path string
		want         []string
	}{
		{0, 2, "GET", "/shop/items/7", []string{"api shop /shop, operation get", "id=7", "choose", "shop.xml:4:5", "not sent, assuming status 200", "chosen jp", "standby"}},
		{2, 1, "POST", "/shop/items", []string{"api shop /shop, operation add", "set-backend-service", "shop.xml:6:9", "backend eu", "chosen eu"}},
		{1, 0, "GET", "/near/x?y=1", []string{"api near /near", "policies: only forward the request", "pool nearest", "chosen us"}},
		{1, 0, "DELETE", "/shop/items", []string{"api shop", "404"}},
	} {
		to := c.Regions[q.location]
		out := harness.ExitsWith(t, 0, "at "+to.ID+", traced by "+to.Name, c.Regions[q.at].Server(), "request",
			"http://contoso.gtm.test"+q.path,
			"--method", q.method, "--client", "203.0.113.7", "--location", to.ID, "--explain")
		for _, want := range q.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s %s at %s: got\n%s\nwant %q", q.method, q.path, to.Name, out, want)
			}
		}
		c.asExplained(t, to, q.method, q.path)
	}
}

// asExplained compares a real request with its trace.
func (c *regionalCluster) asExplained(t *testing.T, to *harness.Region, method, path string) {
	t.Helper()
	said := api.RequestResult{}
	text := hosttest.Run(t, "meridian", "--server", c.Regions[0].Server(), "request", "http://contoso.gtm.test"+path,
		"--method", method, "--location", to.ID, "-o", "json")
	if err := json.Unmarshal([]byte(text), &said); err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, gatewayURL(to, path), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "contoso.gtm.test"
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	if said.Status != 0 {
		if res.StatusCode != said.Status || res.Header.Get("Meridian-Reason") != said.Reason {
			t.Errorf("%s %s: got %d %q %s, said %d %q", method, path, res.StatusCode, res.Header.Get("Meridian-Reason"), body, said.Status, said.Reason)
		}
		return
	}
	f := said.Forwards[len(said.Forwards)-1]
	who, url, _ := strings.Cut(string(body), " ")
	if who != f.Chosen || !strings.HasSuffix(f.URL, url) || "http://"+f.Address != c.origins[who].URL {
		t.Errorf("%s %s: answered by %s for %s, said %s, %s, %s", method, path, who, url, f.Chosen, f.URL, f.Address)
	}
}

func (c *regionalCluster) disabled(t *testing.T) {
	harness.ExitsWith(t, 0, "accepted by n3", c.Regions[2].Server(), "backend", "disable", "us", "--for", "30m",
		"--reason", "disk swap", "--wait", "all")
	if got := backendsUsed(t, c.Regions[0], "/near/x", 5); strings.Contains(got, "us") {
		t.Errorf("n1 asked %s, and us is disabled", got)
	}
	at := c.Regions[1].Server()
	harness.ExitsWith(t, 0, "Disabled", at, "backend", "list")
	harness.ExitsWith(t, 0, "disk swap", at, "backend", "show", "us")
	harness.ExitsWith(t, 0, "disabled", at, "request", "http://contoso.gtm.test/near/x", "--location", c.Regions[0].ID,
		"--explain")
	harness.ExitsWith(t, 0, "accepted by n2", at, "backend", "enable", "US", "--wait", "all")
	harness.ExitsWith(t, 0, "no change needed", at, "backend", "enable", "us")
	if got := servedBy(t, c.Regions[0], "/near/x"); got != "us" {
		t.Errorf("got an answer of %s, want us: it is enabled again", got)
	}
}

func (c *regionalCluster) tripped(t *testing.T) {
	harness.ExitsWith(t, 0, "accepted by n3", c.Regions[2].Server(), "breaker", "trip", "us", "--for", "10m", "--reason",
		"corrupts orders", "--wait", "all")
	if got := backendsUsed(t, c.Regions[0], "/near/x", 5); strings.Contains(got, "us") {
		t.Errorf("n1 asked %s, and the breaker of us is tripped", got)
	}
	hosttest.Eventually(t, 10*time.Second, "the breakers of all gateways, told to n2", func() (bool, string) {
		shown := harness.ExitsWith(t, 0, "corrupts orders", c.Regions[1].Server(), "breaker", "list")
		return strings.Count(shown, "forcedOpen") == 3, shown
	})
	hosttest.Eventually(t, 10*time.Second, "three gateways shown with state and cause", func() (bool, string) { // a node that takes over a second is shown with its previous state
		shown := harness.ExitsWith(t, 0, "corrupts orders", c.Regions[1].Server(), "backend", "show", "us")
		return strings.Count(shown, "forcedOpen (corrupts orders)") == 3, shown
	})
	harness.ExitsWith(t, 0, "forcedOpen", c.Regions[0].Server(), "backend", "list")
	harness.ExitsWith(t, 0, "accepted by n2", c.Regions[1].Server(), "breaker", "reset", "us", "--for", "1s", "--reason",
		"fixed", "--wait", "all")
	if got := servedBy(t, c.Regions[0], "/near/x"); got != "us" {
		t.Errorf("got an answer of %s, want us: its breaker is reset", got)
	}
	hosttest.Eventually(t, 10*time.Second, "the end of the order", func() (bool, string) {
		shown := hosttest.Run(t, "meridian", "--server", c.Regions[2].Server(), "backend", "show", "us")
		return !strings.Contains(shown, "forced"), shown
	})
}

// locationOff disables and enables a location under load. Its late requests must be relayed.
func (c *regionalCluster) locationOff(t *testing.T) {
	quit, done := make(chan struct{}), make(chan string, 3)
	var served atomic.Int64
	for range cap(done) {
		go func() {
			done <- hammer(gatewayURL(c.Regions[0], "/near/x"), quit, &served)
		}()
	}
	for range 3 {
		c.Regions[2].MustSetDisabled(t, c.Regions[0].ID, true)
		before := served.Load()
		hosttest.Eventually(t, 10*time.Second, "answers while it is off", func() (bool, string) {
			return served.Load() > before+50, fmt.Sprint(served.Load())
		})
		hosttest.Eventually(t, 10*time.Second, "the location being said to relay", func() (bool, string) {
			said := hosttest.Run(t, "meridian", "--server", c.Regions[1].Server(), "request",
				"http://contoso.gtm.test/near/x", "--location", c.Regions[0].ID)
			return strings.Contains(said, "relay to "), said
		})
		c.Regions[1].MustSetDisabled(t, c.Regions[0].ID, false)
	}
	close(quit)
	for range cap(done) {
		if failed := <-done; failed != "" {
			t.Errorf("a request failed: %s", failed)
		}
	}
}

// hammer sends requests until it is told to quit or one fails, which it returns.
func hammer(url string, quit chan struct{}, served *atomic.Int64) string {
	client := &http.Client{Timeout: 10 * time.Second}
	defer client.CloseIdleConnections()
	for {
		select {
		case <-quit:
			return ""
		default:
		}
		req, err := http.NewRequest(http.MethodGet, url, nil)
		if err != nil {
			return err.Error()
		}
		req.Host = "contoso.gtm.test"
		res, err := client.Do(req)
		if err != nil {
			return err.Error()
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close() // it has been read
		if err != nil || res.StatusCode != http.StatusOK {
			return fmt.Sprintf("%d %s %v", res.StatusCode, body, err)
		}
		served.Add(1)
	}
}

// loss kills a region's backend. The gateway must fail over, and every node must show the cause.
func (c *regionalCluster) loss(t *testing.T) {
	us := c.origins["us"]
	us.Server.CloseClientConnections()
	us.Server.Close()
	if got := backendsUsed(t, c.Regions[0], "/near/x", 20); strings.Contains(got, "us") {
		t.Errorf("n1 got answers of %s, and us is dead", got)
	}
	for i, want := range []string{"eu", "jp"} {
		if got := backendsUsed(t, c.Regions[i+1], "/near/x", 3); got != want {
			t.Errorf("%s asks %s, want %s as before", c.Regions[i+1].Name, got, want)
		}
	}
	wanted := []string{"at n1 in westus2: open (3 failures in 1m0s)", "BackendConnectionFailure", "connection refused", "at n2 in westeurope: closed"}
	hosttest.Eventually(t, 10*time.Second, "n3 telling of us: "+strings.Join(wanted, ", "), func() (bool, string) { // a node that takes over a second is shown with its previous state
		shown := hosttest.Run(t, "meridian", "--server", c.Regions[2].Server(), "backend", "show", "us")
		return !slices.ContainsFunc(wanted, func(want string) bool { return !strings.Contains(shown, want) }), shown
	})
	out := harness.ExitsWith(t, 0, "open", c.Regions[2].Server(), "request", "http://contoso.gtm.test/near/x",
		"--location", c.Regions[0].ID, "--explain")
	if strings.Contains(out, "chosen us") {
		t.Errorf("us is chosen, and its breaker is open:\n%s", out)
	}
}

// accessLog checks the access log fields that operators rely on.
func (c *regionalCluster) accessLog(t *testing.T) {
	r := c.Regions[0]
	var line map[string]any
	hosttest.Eventually(t, 10*time.Second, "line of a request", func() (bool, string) { // lines may be dropped after the earlier load
		servedBy(t, r, "/shop/items/9")
		lines := strings.Split(strings.TrimSpace(hosttest.Read(t, r.Path("access.log"))), "\n")
		last := lines[len(lines)-1]
		line = nil
		return json.Unmarshal([]byte(last), &line) == nil && line["path"] == "/shop/items/9", last
	})
	for _, key := range []string{"request_id", "address", "backend_ms", "total_ms", "bytes_out", "time", "client"} {
		if line[key] == nil {
			t.Errorf("%s is missing in %v", key, line)
		}
	}
	for key, want := range map[string]any{"location": r.ID, "api": "shop", "operation": "get", "attempts": 1.0, "status": 200.0, "outcome": "here"} {
		if line[key] != want {
			t.Errorf("%s: got %v, want %v in %v", key, line[key], want, line)
		}
	}
	if who, _ := line["backend"].(string); who != "eu" && who != "jp" {
		t.Errorf("backend: got %q, want eu or jp", who)
	}
	relayed := ""
	for _, other := range c.Regions[1:] {
		relayed += hosttest.Read(t, other.Path("access.log"))
	}
	if !strings.Contains(relayed, `"relayed_from":"`+r.Name+`","relayed_via":"`+r.ID+`"`) {
		t.Errorf("no line of the others says relayed_from %s", r.Name)
	}
	if text := hosttest.Read(t, r.Path("access.log")); !strings.Contains(text, `"relayed_to"`) || !strings.Contains(text, `"outcome":"relayed"`) {
		t.Errorf("no line of %s says what was relayed", r.Name)
	}
}
