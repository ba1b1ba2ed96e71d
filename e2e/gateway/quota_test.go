//go:build linux

package gateway

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const openAIPackage = "openai@7.83.0"

// startModel starts a mock of OpenAI's API that reports 40 tokens for each call. A stream
// has 20 words, and pauses after the first until /resume is requested.
func startModel(t *testing.T) string {
	t.Helper()
	const usage = `{"choices":[],"usage":{"prompt_tokens":15,"completion_tokens":25,"total_tokens":40}}`
	resume := make(chan struct{}, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Stream  bool
			Options map[string]bool `json:"stream_options"`
		}
		json.NewDecoder(r.Body).Decode(&request)
		body, word, end := usage, `{"choices":[{"delta":{"content":" word"}}]}`, "[DONE]"
		switch r.URL.Path {
		case "/resume":
			resume <- struct{}{}
			return
		case "/embeddings":
			body = `{"data":[{"embedding":[0.5]}],"usage":{"prompt_tokens":40,"total_tokens":40}}`
		case "/completions":
			word = `{"choices":[{"text":" word"}]}`
		case "/responses":
			word = `{"type":"response.output_text.delta","delta":" word"}`
			end = `{"type":"response.completed","response":{"usage":{"input_tokens":15,"output_tokens":25}}}`
		}
		if !request.Stream {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			io.WriteString(z, body)
			z.Close()
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		send := func(data string) {
			fmt.Fprintf(w, "data: %s\n\n", data)
			w.(http.Flusher).Flush()
		}
		send(word)
		select {
		case <-resume:
		case <-r.Context().Done():
		}
		for range 19 {
			send(word)
		}
		if request.Options["include_usage"] {
			send(usage)
		}
		send(end)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestOpenAIClient(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "npm", "node")
	dir, model := t.TempDir(), startModel(t)
	script, err := os.ReadFile("testdata/openai.mjs")
	if err != nil {
		t.Fatal(err)
	}
	hosttest.Write(t, dir, "client.mjs", string(script))
	hosttest.Run(t, "npm", "install", "--silent", "--ignore-scripts", "--no-audit", "--prefer-offline", "--prefix", dir,
		openAIPackage)
	n, gateway := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress),
		harness.APIService("West US", fmt.Sprintf("apis: [{name: ai, path: /v1, serviceUrl: %q, policies: {file: ai.xml}}]\n", model)),
		"ai.xml", `<inbound>
  <set-variable name="team" value="@(context.Request.Headers.GetValueOrDefault("X-Team", ""))" />
  <llm-token-limit counter-key="@(context.Variables["team"])" tokens-per-minute="95" remaining-tokens-header-name="X-Left" />
  <llm-emit-token-metric namespace="ai"><dimension name="Team" value="@(context.Variables["team"])" /></llm-emit-token-metric>
  <emit-metric name="cost" namespace="ai" value="0.5"><dimension name="API ID" /></emit-metric>
</inbound>`)
	got := hosttest.Run(t, "node", filepath.Join(dir, "client.mjs"), gateway+"/v1", model+"/resume")
	// The header of a stream includes only its estimated prompt: 10 tokens for chat, otherwise 3.
	const want = `chat 55 15 0 token_limit
usage 85 45 5 token_limit
estimated 85 55 25 0 token_limit
completions 92 69 46 23 0 token_limit
responses 92 52 12 token_limit
embeddings 55 15 0 token_limit`
	if diff := cmp.Diff(want, strings.TrimSpace(got)); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	n.Metric(t, `meridian_llm_tokens_total{metric_namespace="ai",team="usage",token_type="completion"} 75`)
	n.Metric(t, `meridian_llm_tokens_total{metric_namespace="ai",team="estimated",token_type="prompt"} 40`)
	n.Metric(t, `meridian_custom_metric_sum{api_id="ai",metric="cost",metric_namespace="ai"} 10.5`)
}

// A call quota is shared by two regions and a token quota is not. Both survive restarts.
func TestQuotaAcrossRegions(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`apis:
  - {name: calls, path: /calls, serviceUrl: %[1]q, policies: {file: calls.xml}}
  - {name: tokens, path: /tokens, serviceUrl: %[1]q, policies: {file: tokens.xml}}
`, startModel(t))})
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "calls.xml", `<quota-by-key calls="3" renewal-period="0" counter-key="@(context.Request.Url.Path)"
			increment-condition="@(!context.Request.Url.Query.ContainsKey("free"))" />`,
			"tokens.xml", `<llm-token-limit counter-key="k" token-quota="40" token-quota-period="Yearly" />`)
		r.Start(t)
	}
	us, eu := c.Regions[0], c.Regions[1]
	us.Ready(t)
	eu.Ready(t)
	c.Settled(t, us, eu)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	call := func(r *harness.Region, path string) (int, string) {
		return harness.Get(t, client, "http://"+netip.AddrPortFrom(r.Address, harness.HTTPPort).String()+path)
	}
	expect := func(r *harness.Region, path string, want ...int) {
		t.Helper()
		for i, status := range want {
			if got, body := call(r, path); got != status {
				t.Fatalf("request %d for %s at %s: got %d %s, want %d", i+1, path, r.ID, got, body, status)
			}
		}
	}
	exhausted := func(r *harness.Region, path string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, "the quota is used up at "+r.ID, func() (bool, string) {
			status, body := call(r, path+"?free=1")
			return status == http.StatusForbidden, body
		})
	}
	expect(us, "/tokens", 200, 403)
	expect(us, "/calls/a", 200, 200)
	expect(eu, "/calls/a", 200)
	exhausted(us, "/calls/a")
	exhausted(eu, "/calls/a")
	expect(eu, "/tokens", 200, 403)

	// One node crashes and loses its counters.
	eu.Kill()
	files, _ := filepath.Glob(eu.Path("state/quotas*"))
	for _, file := range files {
		os.Remove(file)
	}
	expect(us, "/calls/a", 403)
	expect(us, "/calls/b", 200, 200, 200, 403)
	eu.Start(t)
	eu.Ready(t)
	exhausted(eu, "/calls/a")
	exhausted(eu, "/calls/b")

	// Both shut down, and one returns alone.
	c.Settled(t, us, eu)
	for _, r := range []*harness.Region{eu, us} {
		expect(r, "/calls/c", 200)
		if err := r.Stop(t, syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	us.Start(t)
	us.Ready(t)
	expect(us, "/calls/a", 403)
	expect(us, "/calls/c", 200, 403)
	expect(us, "/tokens", 403)
}

func TestTokenRateOfARegion(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(
		"apis: [{name: ai, path: /ai, serviceUrl: %q, policies: {file: ai.xml}}]\n", startModel(t))})
	first, second := c.Regions[0], c.Regions[1]
	second.Display = first.Display
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "node.yaml", c.NodeFile(r), "ai.xml", `<llm-token-limit counter-key="k" tokens-per-minute="80" />
			<choose><when condition="@(context.Request.Url.Query.ContainsKey("free"))"><return-response /></when></choose>`)
		r.Start(t)
	}
	for _, step := range []struct {
		path   string
		status int
	}{{"/ai", 200}, {"/ai?free=1", 429}} { // each gateway uses half of the limit
		for _, r := range c.Regions {
			r.Ready(t)
			hosttest.Eventually(t, harness.StartTime, fmt.Sprintf("status %d at %s", step.status, r.Name), func() (bool, string) {
				status, body := harness.Get(t, http.DefaultClient, "http://"+r.GatewayAt(t)+step.path)
				return status == step.status, body
			})
		}
	}
}

func TestProductQuota(t *testing.T) {
	harness.Parallel(t)
	n, gateway := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`apis:
  - {name: a, path: /a, serviceUrl: %[1]q, subscriptionRequired: true}
  - {name: b, path: /b, serviceUrl: %[1]q, subscriptionRequired: true}
products: [{name: trial, apis: [a, b], policies: {file: trial.xml}}]
`, startModel(t))), "trial.xml", `<quota calls="2" renewal-period="86000"><api id="a" calls="1" /></quota>`)
	for _, name := range []string{"first", "second"} {
		out, err := exec.CommandContext(t.Context(), "meridian", "--server", n.Server(), "subscription", "create", name, "--product", "trial").Output()
		if err != nil {
			t.Fatal(err)
		}
		keys := strings.Fields(string(out))
		for i, path := range []string{"/a", "/a", "/b", "/b"} {
			want := []string{"total_tokens", "Out of call volume quota. Quota will be replenished in 23:"}[i%2]
			if _, body := harness.Get(t, http.DefaultClient, gateway+path+"?subscription-key="+keys[i%2]); !strings.Contains(body, want) {
				t.Errorf("%s, request %d: got %s, want %q", name, i+1, body, want)
			}
		}
	}
}
