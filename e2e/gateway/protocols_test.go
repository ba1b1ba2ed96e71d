//go:build linux

package gateway

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/interop"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// startProtocolBackend serves every HTTP-based protocol on one port, and returns its URL.
// Each response names the backend.
func startProtocolBackend(t *testing.T, name string, secure bool) string {
	t.Helper()
	calls := grpc.NewServer()
	testpb.RegisterTestServiceServer(calls, interop.NewTestServer())
	mux := http.NewServeMux()
	mux.Handle("/grpc.testing.TestService/", calls)
	mux.Handle("/socket", websocket.Handler(func(ws *websocket.Conn) {
		fmt.Fprintln(ws, name)
		harness.Echo(ws)
	}))
	mux.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "data: hello\n\n")
		http.NewResponseController(w).Flush()
		<-r.Context().Done() // the event must arrive while the response is open
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Backend-Name", name)
		mux.ServeHTTP(w, r)
	}))
	if secure {
		s.EnableHTTP2, s.TLS = true, &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
		s.StartTLS()
	} else {
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
	}
	t.Cleanup(s.Close)
	return s.URL
}

// protocolClient calls one host at one gateway listener. Its methods return the name of
// the backend that responded.
type protocolClient struct {
	address, host string
	secure        bool
}

func (c protocolClient) request(version int, path string) (string, error) {
	const line = "data: hello\n"
	transport := &http.Transport{Protocols: new(http.Protocols), TLSClientConfig: c.tls()}
	transport.Protocols.SetHTTP1(version == 1)
	transport.Protocols.SetHTTP2(version == 2)
	transport.Protocols.SetUnencryptedHTTP2(version == 2)
	defer transport.CloseIdleConnections()
	req, _ := http.NewRequest(http.MethodPost, "http://"+c.address+path, strings.NewReader(line))
	if path == "/events" {
		req, _ = http.NewRequest(http.MethodGet, req.URL.String(), nil)
	}
	if req.Host = c.host; c.secure {
		req.URL.Scheme = "https"
	}
	res, err := (&http.Client{Transport: transport, Timeout: hosttest.CommandTime}).Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	if got, _ := bufio.NewReader(res.Body).ReadString('\n'); got != line || res.ProtoMajor != version {
		return "", fmt.Errorf("got %s %s and %q, want %q", res.Proto, res.Status, got, line)
	}
	return res.Header.Get("Backend-Name"), nil
}

func (c protocolClient) tls() *tls.Config {
	return &tls.Config{ServerName: c.host, InsecureSkipVerify: true}
}

func (c protocolClient) webSocket() (string, error) {
	conn, err := net.Dial("tcp", c.address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if conn.SetDeadline(time.Now().Add(hosttest.CommandTime)); c.secure {
		conn = tls.Client(conn, c.tls())
	}
	config, _ := websocket.NewConfig("ws://"+c.host+"/socket", "http://"+c.host)
	ws, err := websocket.NewClient(config, conn)
	if err != nil {
		return "", err
	}
	peer := echoClient{ws, bufio.NewReader(ws)}
	name, err := peer.lines.ReadString('\n')
	return strings.TrimSpace(name), cmp.Or(err, peer.says("hello"))
}

// grpc makes a unary call, and then exchanges messages on a bidirectional stream.
func (c protocolClient) grpc() (string, error) {
	transport := insecure.NewCredentials()
	if c.secure {
		transport = credentials.NewTLS(c.tls())
	}
	cc, err := grpc.NewClient("passthrough:///"+c.address, grpc.WithAuthority(c.host), grpc.WithTransportCredentials(transport), grpc.WithNoProxy())
	if err != nil {
		return "", err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(context.Background(), hosttest.CommandTime)
	defer cancel()
	client := testpb.NewTestServiceClient(cc)
	var header metadata.MD
	if _, err := client.EmptyCall(ctx, &testpb.Empty{}, grpc.Header(&header)); err != nil {
		return "", fmt.Errorf("unary call: %w", err)
	}
	stream, err := client.FullDuplexCall(ctx)
	if err != nil {
		return "", err
	}
	for _, size := range []int32{1, 100_000} {
		stream.Send(&testpb.StreamingOutputCallRequest{ResponseParameters: []*testpb.ResponseParameters{{Size: size}}})
		if res, err := stream.Recv(); len(res.GetPayload().GetBody()) != int(size) {
			return "", fmt.Errorf("receiving %d bytes: %w", size, err)
		}
	}
	stream.CloseSend()
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("ending the stream: %w", err)
	}
	return strings.Join(header.Get("backend-name"), ","), nil
}

// chunkedGRPC makes a unary call over HTTP/1.1 without a Content-Length, as a proxy in front
// of the gateway may.
func (c protocolClient) chunkedGRPC() (string, error) {
	emptyMessage := io.MultiReader(strings.NewReader("\x00\x00\x00\x00\x00"))
	req, _ := http.NewRequest(http.MethodPost, "http://"+c.address+"/grpc.testing.TestService/EmptyCall", emptyMessage)
	req.Host, req.Header = c.host, http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: hosttest.CommandTime}).Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	if io.Copy(io.Discard, res.Body); res.Trailer.Get("Grpc-Status") != "0" {
		return "", fmt.Errorf("got headers %v and trailers %v", res.Header, res.Trailer)
	}
	return res.Header.Get("Backend-Name"), nil
}

// check expects every protocol to reach the backend want.
func (c protocolClient) check(t *testing.T, want string) {
	t.Helper()
	protocols := map[string]func() (string, error){
		"HTTP/1.1":             func() (string, error) { return c.request(1, "/") },
		"HTTP/2":               func() (string, error) { return c.request(2, "/") },
		"events over HTTP/1.1": func() (string, error) { return c.request(1, "/events") },
		"events over HTTP/2":   func() (string, error) { return c.request(2, "/events") },
		"WebSocket":            c.webSocket,
		"gRPC":                 c.grpc,
	}
	if !c.secure {
		protocols["gRPC over HTTP/1.1"] = c.chunkedGRPC
	}
	for name, call := range protocols {
		if got, err := call(); err != nil || got != want {
			t.Errorf("%s to %+v: got backend %q and error %v, want %q", name, c, got, err, want)
		}
	}
}

func startDatagramEcho(t *testing.T) string {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for buf := make([]byte, 100); ; {
			n, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			conn.WriteTo(buf[:n], from)
		}
	}()
	return conn.LocalAddr().String()
}

// TestProtocolsAndBackends sends every protocol through every way to name a backend, first
// directly and then through a disabled location.
func TestProtocolsAndBackends(t *testing.T) {
	harness.Parallel(t)
	named, unnamed := startProtocolBackend(t, "named", false), startProtocolBackend(t, "unnamed", false)
	routes := []struct{ name, keys, policy, want string }{
		{"backend", "backend: named", "", "named"},
		{"tls-backend", "backend: secure", "", "secure"},
		{"pool", "backend: pool", "", "named"},
		{"service-url", `serviceUrl: "` + unnamed + `"`, "", "unnamed"},
		{"service-url-of-backend", `serviceUrl: "` + named + `"`, "", "named"},
		{"base-url", "", `base-url="` + unnamed + `"`, "unnamed"},
		{"base-url-of-backend", "", `base-url="` + named + `"`, "named"},
		{"base-url-expression", "", `base-url="@(context.Request.Headers.GetValueOrDefault("absent", "` + unnamed + `"))"`, "unnamed"},
		{"backend-id", "", `backend-id="named"`, "named"},
		{"backend-id-pool", "", `backend-id="pool"`, "named"},
		{"backend-id-expression", "", `backend-id="@(context.Request.Headers.GetValueOrDefault("absent", "secure"))"`, "secure"},
		{"api-without-backend", "", "", "local"},
		{"no-api", "", "", "local"},
	}
	extra := fmt.Sprintf(`backends:
  - {name: named, url: %q}
  - {name: secure, url: %q, tls: {validateCertificateChain: false, validateCertificateName: false}}
  - {name: tcp, url: "tcp://%s", proxyProtocol: v1}
  - {name: udp, url: "udp://%s"}
  - {name: pool, type: Pool, pool: {services: [{id: named}]}}
  - {name: tcp-pool, type: Pool, pool: {services: [{id: tcp}]}}
  - {name: udp-pool, type: Pool, pool: {services: [{id: udp}]}}
listeners:
  - {name: tcp, port: 9000, backend: tcp}
  - {name: tcp-pool, port: 9001, backend: tcp-pool}
  - {name: udp, protocol: UDP, port: 9002, backend: udp}
  - {name: udp-pool, protocol: UDP, port: 9003, backend: udp-pool}
apis:
`, named, startProtocolBackend(t, "secure", true), startEcho(t), startDatagramEcho(t))
	cert, key := harness.Certificate(t, time.Now().Add(365*24*time.Hour), "*.example.com")
	files := []string{"cert.pem", string(cert)}
	for _, r := range routes {
		if r.policy != "" {
			r.keys = "policies: {file: " + r.name + ".xml}"
			files = append(files, r.name+".xml", "<policies><inbound><set-backend-service "+r.policy+" /></inbound></policies>")
		}
		if r.name != "no-api" {
			extra += fmt.Sprintf("  - {name: %[1]s, path: /, hosts: [%[1]s.example.com], %s}\n", r.name, r.keys)
		}
	}
	// The regions have different local backends, which shows whether requests are relayed.
	locals := []string{startProtocolBackend(t, "direct", false), startProtocolBackend(t, "relayed", false)}
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Allow: "127.0.0.0/8", Backend: locals[0], Extra: extra})
	for i, r := range c.Regions {
		listen := fmt.Sprintf(`gateway: {listen: [{address: "%s:%d", tls: true, certificate: cert.pem, key: key.pem}, `, r.Address, grpcTLSPort)
		hosttest.Write(t, r.Dir, "node.yaml", strings.NewReplacer("gateway: {listen: [", listen, locals[0],
			locals[i]).Replace(hosttest.Read(t, r.Path("node.yaml"))))
		hosttest.Write(t, r.Dir, files...)
		harness.WritePrivate(t, r.Path("key.pem"), string(key))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	first := c.Regions[0]
	at := func(port uint16) string { return netip.AddrPortFrom(first.Address, port).String() }
	all := func(t *testing.T, local string) {
		for _, r := range routes {
			want := strings.Replace(r.want, "local", local, 1)
			protocolClient{at(harness.HTTPPort), r.name + ".example.com", false}.check(t, want)
			protocolClient{at(grpcTLSPort), r.name + ".example.com", true}.check(t, want)
		}
		for i := range uint16(2) {
			udp, err := net.Dial("udp", at(9002+i))
			if err != nil {
				t.Fatal(err)
			}
			udp.SetDeadline(time.Now().Add(hosttest.CommandTime))
			for _, peer := range []*echoClient{connect(t, at(9000+i)), {udp, bufio.NewReader(udp)}} {
				if err := peer.says("hello"); err != nil {
					t.Errorf("listener %s: %v", peer.RemoteAddr(), err)
				}
				peer.Close()
			}
		}
	}
	t.Run("direct", func(t *testing.T) { all(t, "direct") })
	first.MustSetDisabled(t, first.ID, true)
	harness.AwaitDisabled(t, harness.StartTime, first.ID, true, c.Regions...)
	t.Run("relayed", func(t *testing.T) { all(t, "relayed") })
}

// TestProtocolsWithDeadApplication sends every protocol to a gateway that is healthy, but
// whose backend for the API refuses connections.
func TestProtocolsWithDeadApplication(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Allow: "127.0.0.0/8", Backend: startProtocolBackend(t, "local", false), Extra: fmt.Sprintf(`backends:
  - {name: dead, url: "http://%s"}
  - {name: alive, url: %q}
apis: [{name: app, path: /, hosts: [app.example.com], policies: {file: app.xml}}]
`, porttest.Reserve(t, "127.0.0.1"), startProtocolBackend(t, "alive", false))})
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "app.xml", `<policies><inbound><choose>
<when condition="@(context.Deployment.GatewayId == "`+c.Regions[0].ID+`")"><set-backend-service backend-id="dead"/></when>
<otherwise><set-backend-service backend-id="alive"/></otherwise></choose></inbound></policies>`)
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	protocolClient{address: netip.AddrPortFrom(c.Regions[0].Address, harness.HTTPPort).String(), host: "app.example.com"}.check(t, "alive")
}
