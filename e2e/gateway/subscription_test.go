//go:build linux

package gateway

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc/codes"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const productPolicy = `<policies><inbound><base />
  <set-variable name="key" value="@(context.Subscription.Key)" />
  <choose><when condition="@(context.Request.Url.Path.EndsWith("/who"))">
    <return-response><set-body>@(context.Subscription.Id + " " + context.Product.Id + " " + context.User.Email)</set-body></return-response>
  </when></choose>
</inbound></policies>`

// keyedCluster is a cluster whose APIs require subscription keys.
type keyedCluster struct {
	*harness.Cluster
	key  string   // a key that stays valid
	keys []string // every key that has existed
}

// TestSubscriptions manages a subscription from different nodes of a cluster.
func TestSubscriptions(t *testing.T) {
	harness.Parallel(t)
	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(broken.Close)
	resolver := newNames(t, func(string) []string { return nil })
	c := &keyedCluster{key: "key-from-azure-0123456789", Cluster: harness.NewCluster(t, harness.ClusterOptions{Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`
apis:
  - {name: app, path: /app, subscriptionRequired: true}
  - {name: down, path: /down, serviceUrl: "http://%s", subscriptionRequired: true}
  - {name: grpc, path: /, serviceUrl: "http://%s", subscriptionRequired: true}
products: [{name: gold, apis: [app, down, grpc], policies: {file: gold.xml}}]
`, broken.Listener.Addr(), startInteropServer(t))})}
	for _, r := range c.Regions {
		file := strings.NewReplacer(harness.ClosedAddress+`"`, resolver+`"`, "gateway: {", "log: {level: debug}\ngateway: {accessLog: {file: access.log}, ").Replace(c.NodeFile(r))
		hosttest.Write(t, r.Dir, "node.yaml", file, "gold.xml", productPolicy, "keys.json", fmt.Sprintf(`{"primaryKey": %q}`, c.key))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	first, second, third := c.Regions[0], c.Regions[1], c.Regions[2]
	owner := []string{"--product", "gold", "--owner", "u1", "--owner-email", "ops@example.com"}
	created := strings.Fields(harness.ExitsWith(t, 0, "subscription/fabrikam", second.Server(),
		append([]string{"subscription", "create", "fabrikam", "--key-file", second.Path("keys.json")}, owner...)...))
	c.keys = []string{c.key, created[len(created)-1]}
	c.await(t, c.keys[1], http.StatusOK)
	c.await(t, "", http.StatusUnauthorized)
	harness.ExitsWith(t, 0, "gold\n:", first.Server(), "__complete", "subscription", "create", "x", "--product", "g")
	const who = "fabrikam gold ops@example.com"
	if _, got := harness.Get(t, http.DefaultClient, keyedURL(third, "/app/who", c.key)); got != who {
		t.Errorf("got %q, want %q", got, who)
	}
	harness.ExitsWith(t, 0, who, first.Server(), append([]string{"policy", "test", first.Path("gold.xml"), "http://x.test/who", "--subscription", "fabrikam"}, owner...)...)
	harness.ExitsWith(t, 0, "missing subscription key", first.Server(), "policy", "test", first.Path("gold.xml"),
		"--key-error", "missing")

	load := startSteadyClientWithTimeout(t, keyedURL(first, "/app/", c.key), 100, true, hosttest.CommandTime)
	took := harness.Timely(t, "refusing a replaced key on all nodes", time.Second,
		func() time.Duration { return c.rotate(t, third) })
	t.Logf("all nodes refused the replaced key after %v", took)
	harness.ExitsWith(t, 0, "secondaryKey", first.Server(), "subscription", "rotate", "fabrikam", "--secondary")
	load.served(t, "the primary key while the secondary key is rotated", 1)

	c.relayed(t, second)
	c.noKeyShown(t)

	third.Kill()
	harness.ExitsWith(t, 0, "suspended", first.Server(), "subscription", "suspend", "fabrikam", "--wait", "none")
	third.Start(t)
	third.Ready(t)
	c.await(t, c.key, http.StatusUnauthorized)
	harness.ExitsWith(t, 0, "the subscription is suspended", third.Server(), "request", keyedURL(third, "/app", c.key))
	harness.ExitsWith(t, 0, "active", third.Server(), "subscription", "activate", "fabrikam")
	c.await(t, c.key, http.StatusOK)
	harness.ExitsWith(t, 0, "fabrikam", second.Server(), "subscription", "delete", "fabrikam")
	c.await(t, c.key, http.StatusUnauthorized)
}

func keyedURL(r *harness.Region, path, key string) string {
	return fmt.Sprintf("http://%s%s?subscription-key=%s",
		net.JoinHostPort(r.Address.String(), fmt.Sprint(harness.HTTPPort)), path, key)
}

// await waits until all gateways respond to a key with a status.
func (c *keyedCluster) await(t *testing.T, key string, want int) {
	t.Helper()
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.ConvergeTime, fmt.Sprint(r.Name, " responding with ", want), func() (bool, string) {
			got, body := harness.Get(t, http.DefaultClient, keyedURL(r, "/app/", key))
			return got == want, body
		})
	}
}

// rotate replaces the secondary key, and returns the time from sending that request until
// all gateways refuse the old key.
func (c *keyedCluster) rotate(t *testing.T, at *harness.Region) time.Duration {
	t.Helper()
	start := time.Now()
	got, err := at.API.RotateSubscriptionKey(t.Context(), "fabrikam", api.KeyRotation{Key: "secondary"}, api.ChangeOptions{Wait: api.WaitNone})
	if err != nil {
		t.Fatal(err)
	}
	c.await(t, c.keys[len(c.keys)-1], http.StatusUnauthorized)
	took := time.Since(start)
	c.keys = append(c.keys, got.SecondaryKey)
	c.await(t, got.SecondaryKey, http.StatusOK)
	return took
}

// relayed sends gRPC and WebSocket requests to a disabled location, and looks for their
// consumer in the access log.
func (c *keyedCluster) relayed(t *testing.T, via *harness.Region) {
	t.Helper()
	via.MustSetDisabled(t, via.ID, true)
	harness.AwaitDisabled(t, harness.ConvergeTime, via.ID, true, c.Regions...)
	service := testpb.NewTestServiceClient(dialGRPC(t, false, via))
	for key, want := range map[string]codes.Code{c.key: codes.OK, c.keys[1]: codes.Unauthenticated} {
		_, err := service.EmptyCall(metadata.AppendToOutgoingContext(t.Context(), "ocp-apim-subscription-key", key), &testpb.Empty{})
		if grpcstatus.Code(err) != want {
			t.Errorf("gRPC: got %v, want %v", err, want)
		}
		ws, err := websocket.Dial("ws"+strings.TrimPrefix(keyedURL(via, "/app/echo", key), "http"), "", "http://app.test")
		if (err == nil) != (want == codes.OK) {
			t.Errorf("WebSocket: got %v, want %v", err, want)
		}
		if err == nil {
			ws.Close()
		}
	}
	for _, kind := range []string{`"grpc_status":0`, `"tunnel":true`} {
		hosttest.Eventually(t, harness.ConvergeTime, "an access log line with "+kind, func() (bool, string) {
			log := ""
			for _, r := range c.Regions {
				log += hosttest.Read(t, r.Path("access.log"))
			}
			return slices.ContainsFunc(strings.Split(log, "\n"), func(line string) bool {
				return strings.Contains(line, kind) && strings.Contains(line, "relayed_from") &&
					strings.Contains(line, `"subscription":"fabrikam","subscription_key_name":"primary","product":"gold","user":"u1"`)
			}), hosttest.Tail(log)
		})
	}
	via.MustSetDisabled(t, via.ID, false)
}

// noKeyShown searches what the nodes write and return for keys.
func (c *keyedCluster) noKeyShown(t *testing.T) {
	t.Helper()
	check := func(where string, data []byte) {
		if slices.ContainsFunc(c.keys, func(key string) bool { return strings.Contains(string(data), key) }) {
			t.Errorf("%s contains a key", where)
		}
	}
	for _, r := range c.Regions {
		if got, body := harness.Get(t, http.DefaultClient, keyedURL(r, "/down", c.key)); got != http.StatusBadGateway {
			t.Errorf("got %d %s, want a backend failure", got, body)
		}
		check("the trace", []byte(harness.ExitsWith(t, 0, "subscription fabrikam, product gold", r.Server(), "request",
			keyedURL(r, "/app", c.key), "--explain")))
		for path, want := range map[string]string{
			"/v1/subscriptions": "fabrikam", "/v1/subscriptions/fabrikam": "u1", "/v1/changes": "fabrikam", "/v1/audit": "subscription/fabrikam",
			"/v1/plan/document": "gold.xml", "/v1/status": r.Name, "/v1/events": r.Name, "/v1/backends": "backends",
			"/metrics": `meridian_subscription_requests_total{class="2xx",product="gold",subscription="fabrikam"}`,
		} {
			got := hosttest.Run(t, "curl", "-sf", "--noproxy", "*", "--unix-socket", r.Path("admin.sock"),
				"http://localhost"+path)
			if check(path, []byte(got)); !strings.Contains(got, want) {
				t.Errorf("%s: got %.300s, want it to contain %s", path, got, want)
			}
		}
		check("the access log", []byte(hosttest.Read(t, r.Path("access.log"))))
		forEachOutput(t, r.Node, check)
	}
}
