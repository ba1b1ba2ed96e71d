//go:build linux

package harness

import (
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/internal/testing/certtest"
	"meridian/internal/testing/hosttest"
)

func (r *Region) URL() string {
	return "http://" + netip.AddrPortFrom(r.Address, HTTPPort).String() + "/some/path"
}

// Certificate returns a self-signed certificate and its key in PEM format.
func Certificate(t *testing.T, until time.Time, names ...string) (cert, key []byte) {
	t.Helper()
	c := certtest.SelfSigned(t, x509.Certificate{DNSNames: names, NotAfter: until})
	return c.PEM(), c.KeyPEM()
}

// Origin is a backend that responds with its name and a configurable status.
type Origin struct {
	URL    string
	Status atomic.Int64
	Asked  atomic.Int64
	Server *httptest.Server
}

// NewOrigin serves at an address, host:port.
func NewOrigin(t *testing.T, name, address string) *Origin {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	o := &Origin{URL: "http://" + l.Addr().String()}
	o.Status.Store(http.StatusOK)
	mux := http.NewServeMux()
	mux.Handle("/echo", websocket.Handler(Echo))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		o.Asked.Add(1)
		w.WriteHeader(int(o.Status.Load()))
		fmt.Fprintf(w, "%s %s", name, r.URL)
	})
	o.Server = httptest.NewUnstartedServer(mux)
	_ = o.Server.Listener.Close()
	o.Server.Listener = l
	o.Server.Start()
	t.Cleanup(o.Server.Close)
	return o
}

// GatewayNode returns the node file of a standalone gateway that allows loopback backends.
func GatewayNode(location, listener, resolver string) string {
	return fmt.Sprintf(`
node: {name: lone, location: %s, dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["127.0.0.1:0"]}
gateway: {listen: [{address: %q}], advertise: [127.0.0.1], backends: {allow: [127.0.0.0/8]}}
probe: {references: [%q]}
resolver: {servers: [%q]}
admin: {socket: admin.sock}
service: service.yaml
`, location, listener, ClosedAddress, resolver)
}

// APIService returns a service document with one location, followed by more.
func APIService(location, more string) string {
	return fmt.Sprintf(`
name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}, {name: ns2.gtm.test, addresses: [127.0.0.2]}]
locations: [{name: %s, primary: true}]
`, location) + more
}

// ServeGateway starts a node and returns the URL of its gateway.
func ServeGateway(t *testing.T, nodeFile, service string, files ...string) (*Node, string) {
	t.Helper()
	n := NewNode(t, "", nodeFile, service)
	WritePrivate(t, n.Path("secrets.key"), RandomHex())
	for i := 0; i < len(files); i += 2 {
		if err := os.MkdirAll(filepath.Dir(n.Path(files[i])), 0o755); err != nil {
			t.Fatal(err)
		}
		hosttest.Write(t, n.Dir, files[i], files[i+1])
	}
	n.Start(t)
	n.Ready(t)
	return n, "http://" + n.GatewayAt(t)
}

// GatewayAt returns the address of the node's first gateway listener.
func (n *Node) GatewayAt(t *testing.T) string {
	t.Helper()
	for _, l := range n.Status(t).Listeners {
		if words := strings.Fields(l); words[0] == "gateway" {
			return words[len(words)-1]
		}
	}
	t.Fatalf("the node lists no gateway listener: %q", n.Status(t).Listeners)
	return ""
}

// Get returns the status and body of a response.
func Get(t *testing.T, client *http.Client, url string) (int, string) {
	t.Helper()
	res, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(body)
}

// TryGet returns the response of the region's gateway, or status 0 if there is none.
func (r *Region) TryGet(path string) (status int, body string) {
	client := &http.Client{Timeout: 5 * time.Second}
	defer client.CloseIdleConnections()
	res, err := client.Get("http://" + netip.AddrPortFrom(r.Address, HTTPPort).String() + path)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	return res.StatusCode, string(text)
}

// SendWithHeaders sends a request. headers holds pairs of names and values.
func SendWithHeaders(t *testing.T, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	for i := 0; i < len(headers); i += 2 {
		req.Header.Add(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(data)
}
