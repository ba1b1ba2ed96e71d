//go:build linux

package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestLargeJSONBodies has 50 clients send 4 MB of JSON each to policies that parse it. With
// the default settings, the node must stay under 600 MiB and keep answering DNS queries.
func TestLargeJSONBodies(t *testing.T) {
	const clients, size, maxResidentMiB = 50, 4_000_000, 600
	t.Setenv("GOGC", "100") // the default, whatever the tests run with
	backend := startOrigin(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body) // the client checks the length
		fmt.Fprint(w, r.Header.Get("X-Id"), " ", n)
	}))
	n, url := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
backends: [{name: b, url: %q}]
apis: [{name: orders, path: /, backend: b, policies: {file: parse.xml}}]
`, backend)), "parse.xml", `<policies><inbound>
  <set-variable name="order" value="@(context.Request.Body.As<JObject>(preserveContent: true))" />
  <set-header name="X-Id"><value>@{ var o = (JObject)context.Variables["order"]; return o["items"].HasValues ? (string)o["id"] : ""; }</value></set-header>
</inbound></policies>`)

	ctx, stop := context.WithCancel(t.Context())
	var resolver sync.WaitGroup
	defer resolver.Wait()
	defer stop()
	at, queries := n.DNS(t), 0
	resolver.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
			if r, err := harness.AskWithin(at, "SOA gtm.test", harness.StartTime); err != nil || r.Status() != "NOERROR" {
				t.Errorf("DNS during the load: got %s, %v", r.Text, err)
			}
			queries++
		}
	})

	var bodies []string
	for _, item := range []string{"0", "{}", `{"sku":"A-1","count":2}`, "[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]", `"` + strings.Repeat("x", 100_000) + `"`} {
		bodies = append(bodies, `{"id":7,"items":[`+strings.Repeat(item+",", size/(len(item)+1))+`0]}`)
	}
	var senders sync.WaitGroup
	var served atomic.Int64
	for i := range clients {
		senders.Go(func() {
			if postJSON(t, url, bodies[i%len(bodies)]) {
				served.Add(1)
			}
		})
	}
	senders.Wait()
	stop()
	resolver.Wait()

	peak := peakResidentMiB(t, n.Process)
	t.Logf("%d of %d requests served and the rest refused with 503, %d DNS queries answered, peak resident memory %d MiB", served.Load(), clients, queries, peak)
	if peak >= maxResidentMiB || served.Load() == 0 {
		t.Errorf("got a peak of %d MiB and %d requests served, want less than %d MiB and at least one request", peak, served.Load(), maxResidentMiB)
	}
	if !postJSON(t, url, bodies[0]) {
		t.Error("a request was refused after the load had ended")
	}
}

// postJSON reports whether a request was served. The only other valid result is a refusal
// for lack of memory.
func postJSON(t *testing.T, url, body string) bool {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{}, Timeout: 2 * time.Minute}
	defer client.CloseIdleConnections()
	r, err := client.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return false
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body) // the text is compared below
	refused := r.StatusCode == http.StatusServiceUnavailable && r.Header.Get("Retry-After") != "" && r.Header.Get("Meridian-Reason") == "body_memory"
	if want := fmt.Sprint("7 ", len(body)); !refused && string(text) != want {
		t.Errorf("got %s, %v, %q, want %q or a 503 with Retry-After", r.Status, r.Header, text, want)
	}
	return r.StatusCode == http.StatusOK
}

// peakResidentMiB returns the highest resident set size of the process (VmHWM in
// proc_pid_status(5)).
func peakResidentMiB(t *testing.T, p *hosttest.Process) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		t.Fatalf("reading VmHWM: %v", err)
	}
	return kib >> 10
}
