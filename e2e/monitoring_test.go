//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestMonitoring runs Prometheus with the shipped rules. The availability that they compute must be within
// 1 % of what the clients saw. A drill must page nobody, and a lost region must page by both routes.
func TestMonitoring(t *testing.T) {
	hosttest.Need(t, "prometheus")
	harness.Parallel(t)
	var broken, hanging, pagedAny, pagedLoss atomic.Bool
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case hanging.Load():
			<-r.Context().Done()
		case broken.Load():
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(app.Close)
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message struct {
			Data struct {
				Notices []struct{ Kind, Severity string }
			}
		}
		_ = json.NewDecoder(r.Body).Decode(&message) // without notices, the test times out
		for _, n := range message.Data.Notices {
			if n.Severity == "critical" {
				pagedAny.Store(true)
				pagedLoss.CompareAndSwap(false, n.Kind == "location_lost")
			}
		}
	}))
	t.Cleanup(pager.Close)
	c := harness.NewCluster(t, harness.ClusterOptions{
		Backend: app.URL, Allow: "127.0.0.0/8", Extra: fmt.Sprintf("notifications: [{name: pager, type: Webhook, url: %q}]\n", pager.URL),
	})
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "node.yaml", strings.NewReplacer(
			"admin: {", fmt.Sprintf(`admin: {metricsListen: "%s:9153", `, r.Address),
			"gateway: {", "gateway: {limits: {maxRelays: 16}, ",
		).Replace(c.NodeFile(r)))
	}
	c.Start(t)
	c.AwaitHealthy(t)
	p, clients := startPrometheus(t, c), &countingClients{seen: map[string]int{}}
	for _, r := range c.Regions { // Prometheus needs a first sample to compute a rate from
		clients.send(http.DefaultClient, r)
	}
	p.await(t, `count(count by (location) (meridian_service_requests_total))`, 3, 0)
	compare := func(phase string) {
		t.Helper()
		want := clients.availability()
		got := p.await(t, `profile:meridian_service_availability:ratio_rate5m{profile="contoso"}`, want, want/100)
		t.Logf("after %s: clients saw %.2f %%, the rules compute %.2f %%; responses: %v", phase, 100*want, 100*got, clients.seen)
		if want > 0.95 {
			t.Errorf("after %s: got %v, want more failures", phase, clients.seen)
		}
	}

	id := c.Regions[0].StartDrill(t, api.DrillOrder{Location: c.Regions[2].ID, Mode: "loss", For: "6s"})
	clients.run(8*time.Second, 2, c.Regions...)
	drillEnds(t, c.Regions[0], harness.StartTime, id)
	compare("a loss drill")
	if n, found := p.query(`count(count_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))`); found || pagedAny.Load() {
		t.Errorf("the drill has paged: got %v alerts, and a critical notification: %t", n, pagedAny.Load())
	}

	broken.Store(true)
	clients.run(3*time.Second, 2, c.Regions...)
	broken.Store(false)
	clients.run(2*time.Second, 2, c.Regions...)
	compare("a bad deploy")

	// The backend stops responding, and a disabled region gets more requests than it may relay.
	c.Regions[0].MustSetDisabled(t, c.Regions[1].ID, true)
	hanging.Store(true)
	clients.run(3*time.Second, 20, c.Regions...)
	hanging.Store(false)
	clients.run(2*time.Second, 2, c.Regions...)
	compare("an overload")
	if clients.seen["503 relay_overload"] == 0 || clients.seen["no response"] == 0 {
		t.Errorf("got %v, want refusals and timeouts", clients.seen)
	}

	c.Regions[2].Kill()
	p.await(t, `count(ALERTS{code="location_lost", location="japaneast", severity="critical", alertstate="firing"})`, 1, 0)
	hosttest.Eventually(t, harness.StartTime, "a critical notification", func() (bool, string) { return pagedLoss.Load(), "none" })
}

// countingClients send requests to the gateways, and count the responses by status and reason.
type countingClients struct {
	mu        sync.Mutex
	seen      map[string]int
	ok, total int
}

func (c *countingClients) send(client *http.Client, r *harness.Region) {
	result, ok := "no response", false
	if res, err := client.Get(r.URL()); err == nil {
		_, err = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close() // the body was only read
		result = strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", res.Header.Get("Meridian-Reason")))
		ok = err == nil && res.StatusCode < http.StatusInternalServerError
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[result]++
	if c.total++; ok {
		c.ok++
	}
}

// run starts n clients at each region, and returns when they have finished.
func (c *countingClients) run(d time.Duration, n int, regions ...*harness.Region) {
	var running sync.WaitGroup
	end := time.Now().Add(d)
	for i := range n * len(regions) {
		running.Go(func() {
			client := &http.Client{Transport: &http.Transport{}, Timeout: 4 * time.Second}
			defer client.CloseIdleConnections()
			tick := time.NewTicker(2 * clientPace)
			defer tick.Stop()
			for ; time.Now().Before(end); <-tick.C {
				c.send(client, regions[i%len(regions)])
			}
		})
	}
	running.Wait()
}

func (c *countingClients) availability() float64 { return float64(c.ok) / float64(c.total) }

// prometheusServer is the address of a Prometheus process.
type prometheusServer string

func startPrometheus(t *testing.T, c *harness.Cluster) prometheusServer {
	t.Helper()
	rules, err := filepath.Abs("../packaging/prometheus/meridian.rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for _, r := range c.Regions {
		targets = append(targets, strconv.Quote(r.Address.String()+":9153"))
	}
	dir, address := hosttest.Folder(t), c.Regions[0].Address.String()+":9090"
	hosttest.Write(t, dir, "prometheus.yml", fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: meridian, static_configs: [{targets: [%s]}]}]
`, rules, strings.Join(targets, ", ")))
	hosttest.Start(t, nil, "prometheus",
		"--config.file="+dir+"/prometheus.yml", "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+address)
	return prometheusServer(address)
}

// query returns the value of an expression, if it has exactly one.
func (p prometheusServer) query(expression string) (value float64, found bool) {
	res, err := http.Get("http://" + string(p) + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return 0, false
	}
	defer res.Body.Close()
	var body struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	if json.NewDecoder(res.Body).Decode(&body) != nil || len(body.Data.Result) != 1 {
		return 0, false
	}
	value, err = strconv.ParseFloat(fmt.Sprint(body.Data.Result[0].Value[1]), 64)
	return value, err == nil
}

// await waits until an expression is within a tolerance of want, and returns its value.
func (p prometheusServer) await(t *testing.T, expression string, want, tolerance float64) (got float64) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, fmt.Sprintf("%s being %v", expression, want), func() (found bool, seen string) {
		got, found = p.query(expression)
		return found && math.Abs(got-want) <= tolerance, fmt.Sprint(got, found)
	})
	return got
}
