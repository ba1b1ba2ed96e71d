//go:build linux

package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// TestBehindHAProxy runs a gateway behind HAProxy, which sends the PROXY protocol. The
// client's address must reach the backend, the policies, the pool and the access log.
func TestBehindHAProxy(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "haproxy", "curl")
	ns := hosttest.NewNamespace(t, gateway1, balancer, client1, client2)
	file := strings.Replace(harness.GatewayNode("West US", ":8080", harness.ClosedAddress), "gateway: {listen: [",
		"gateway: {accessLog: {file: access.log}, trustedProxies: ["+balancer+"], listen: ["+
			"{address: ':80', acceptProxyProtocol: true}, {address: ':443', acceptProxyProtocol: true, tls: true, certificate: web.pem, key: web.key}, ", 1)
	n := listenerNode{harness.NewNode(t, ns, file, harness.APIService("West US", `
backends:
  - {name: a, url: "http://127.0.0.1:7001"}
  - {name: b, url: "http://127.0.0.1:7002"}
  - {name: web, type: Pool, pool: {services: [{id: a}, {id: b}], balance: hash}}
apis:
  - {name: open, path: /open, backend: web}
  - {name: filtered, path: /filtered, backend: web, policies: {file: filter.xml}}
`))}
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	cert, key := harness.Certificate(t, time.Now().Add(time.Hour), "web.test")
	harness.WritePrivate(t, n.Path("web.key"), string(key))
	hosttest.Write(t, n.Dir, "web.pem", string(cert),
		"filter.xml", `<policies><inbound><ip-filter action="allow"><address>`+client1+`</address></ip-filter></inbound><backend><forward-request/></backend></policies>`,
		"haproxy.cfg", fmt.Sprintf(`
defaults
  timeout connect 10s
  timeout client 1m
  timeout server 1m
frontend backends
  mode http
  bind 127.0.0.1:7001-7002
  http-request return status 200 content-type text/plain lf-string "%%[req.fhdr(x-forwarded-for)] at %%[dst_port]"
listen v1
  bind %[1]s:7080
  server gateway %[2]s:80 send-proxy source %[1]s
listen v2
  bind %[1]s:7443
  option httpchk GET /status-0123456789abcdef
  option log-health-checks
  server gateway %[2]s:443 send-proxy-v2 proxy-v2-options crc32c source %[1]s check check-ssl check-send-proxy verify none
`, balancer, gateway1))
	n.Start(t)
	n.Ready(t)
	hosttest.Start(t, nil, n.NS.Command("haproxy", "-db", "-f", n.Path("haproxy.cfg"))...).Says(t, harness.StartTime,
		"succeeded, reason: Layer7 check passed")
	ask := func(client string, args ...string) string {
		got, _ := hosttest.Attempt(t, n.NS.Command(append([]string{"curl", "-sSk", "--interface", client, "-H", "X-Forwarded-For: 203.0.113.9"}, args...)...)...)
		return got
	}
	for _, base := range []string{"http://" + balancer + ":7080", "https://" + balancer + ":7443"} {
		for _, client := range []string{client1, client2} {
			for range 2 { // round robin would alternate
				if got, want := ask(client, base+"/open"), client+" at 7002"; got != want {
					t.Errorf("%s from %s: got %q, want %q", base, client, got, want)
				}
			}
		}
		if allowed, denied := ask(client1, base+"/filtered"), ask(client2, base+"/filtered"); !strings.HasPrefix(allowed, client1) || !strings.Contains(denied, "403") {
			t.Errorf("%s with ip-filter: got %q for the allowed client and %q for the other", base, allowed, denied)
		}
	}
	if got := hosttest.Run(t, "meridian", "--server", n.Server(), "request", "http://contoso.gtm.test/open", "--client", client1, "--explain"); !strings.Contains(got, "b is chosen because the hash of the client address selects it") {
		t.Errorf("the trace does not explain the choice:\n%s", got)
	}
	if got := ask(client1, "https://"+gateway1+"/status-0123456789abcdef"); got != "Service Operational\n" {
		t.Errorf("a direct probe: got %q", got)
	}
	if got := ask(client1, "http://"+gateway1+"/open"); !strings.Contains(got, "400") {
		t.Errorf("a direct request: got %q, want status 400", got)
	}
	hosttest.Eventually(t, harness.StartTime, "the access log having the client", func() (bool, string) {
		text := hosttest.Read(t, n.Path("access.log"))
		return strings.Contains(text, `"client":"`+client2), text
	})
}

// TestDisableClosesConnections checks that TCP connections and WebSockets outlive
// `backend disable`, unless it is given --close-connections.
func TestDisableClosesConnections(t *testing.T) {
	harness.Parallel(t)
	sockets := httptest.NewServer(websocket.Handler(func(c *websocket.Conn) { io.Copy(c, c) }))
	defer sockets.Close()
	address := porttest.Reserve(t, "127.0.0.1")
	n, base := harness.ServeGateway(t, harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), harness.APIService("West US", fmt.Sprintf(`
listeners: [{name: echo, port: %d, backend: echo}]
apis: [{name: chat, path: /chat, backend: chat, policies: {file: chat.xml}}]
backends:
  - {name: echo, url: "tcp://%s", proxyProtocol: v1}
  - {name: chat, url: %q}
`, address.Port(), startEcho(t), sockets.URL)),
		"chat.xml", `<policies><backend><forward-request timeout="10"/></backend><outbound><set-header name="X-Seen"><value>yes</value></set-header></outbound></policies>`)
	stream := connect(t, address.String())
	ws, err := websocket.Dial("ws"+strings.TrimPrefix(base, "http")+"/chat", "", base)
	if err != nil {
		t.Fatal(err)
	}
	defer ws.Close()
	ws.SetDeadline(time.Now().Add(time.Minute))
	for name, c := range map[string]*echoClient{"echo": stream, "chat": {ws, bufio.NewReader(ws)}} {
		hosttest.Run(t, "meridian", "--server", n.Server(), "backend", "disable", name, "--reason", "maintenance")
		if err := c.says("still open"); err != nil {
			t.Errorf("%s is disabled: %v", name, err)
		}
		hosttest.Run(t, "meridian", "--server", n.Server(), "backend", "disable", name, "--reason", "maintenance",
			"--close-connections")
		if _, err := c.lines.ReadByte(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s with --close-connections: got %v, want the connection to be closed", name, err)
		}
	}
}
