package backend_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/peerlink"
	"meridian/gateway/wire/h1"
)

// loginServer is a backend that authenticates connections, as NTLM does. The token
// "hello" starts a handshake, and the next token on that connection is the user's name.
type loginServer struct{ loggedIn atomic.Int64 } // number of open connections with a user

type loginState struct {
	challenged bool
	user       string
}

type loginKey struct{}

func (s *loginServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	state := r.Context().Value(loginKey{}).(*loginState)
	words := strings.Fields(r.Header.Get("Authorization") + r.Header.Get("Proxy-Authorization"))
	switch {
	case len(words) == 0:
	case words[len(words)-1] == "hello":
		state.challenged = true
	case state.challenged && state.user == "":
		state.user = words[len(words)-1]
		s.loggedIn.Add(1)
	}
	if state.user == "" {
		w.WriteHeader(http.StatusUnauthorized)
	}
	io.WriteString(w, state.user)
}

// serve serves on l. With TLS, the server prefers HTTP/2.
func (s *loginServer) serve(t *testing.T, l net.Listener, secure bool) {
	var states sync.Map
	server := &httptest.Server{Listener: l, EnableHTTP2: secure, TLS: &tls.Config{NextProtos: []string{"h2", "http/1.1"}}, Config: &http.Server{
		Handler: s,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			state := &loginState{}
			states.Store(c, state)
			return context.WithValue(ctx, loginKey{}, state)
		},
		ConnState: func(c net.Conn, now http.ConnState) {
			if state, _ := states.Load(c); now == http.StateClosed && state.(*loginState).user != "" {
				s.loggedIn.Add(-1)
			}
		},
	}}
	if secure {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
}

// loginPool returns a pool of two backends with two addresses each.
func loginPool(t *testing.T, secure bool) (*loginServer, *backend.Backends, *backend.Target) {
	server, hosts := &loginServer{}, &names{}
	listeners, port := listen(t, "127.0.12.1", "127.0.12.2", "127.0.12.3", "127.0.12.4")
	for _, l := range listeners {
		server.serve(t, l, secure)
	}
	hosts.set("a.test", nil, "127.0.12.1", "127.0.12.2")
	hosts.set("b.test", nil, "127.0.12.3", "127.0.12.4")
	config := backend.Config{Pools: []backend.Pool{pool("p", "a", "b")}}
	for _, name := range []string{"a", "b"} {
		one := single(t, name, "http://"+name+".test:"+port, nil)
		if secure {
			one.URL.Scheme, one.TLS = "https", backend.TLS{SkipChain: true, SkipName: true}
		}
		config.Backends = append(config.Backends, one)
	}
	b := start(t, backend.Options{Names: hosts})
	return server, b, find(t, build(t, b, config), "p")
}

// forwardTo is a gateway.Options.Local for target. Like a policy, it turns the header
// X-Login into Proxy-Authorization.
func forwardTo(target *backend.Target) http.RoundTripper {
	return &trip{do: func(r *http.Request) (*http.Response, error) {
		if login := r.Header["X-Login"]; login != nil {
			r.Header["Proxy-Authorization"] = login
		}
		return target.Do(r, &backend.Call{Retry: true})
	}}
}

type fixedRoute gateway.Route

func (r fixedRoute) Arrive(string, netip.Addr) gateway.Route { return gateway.Route(r) }

type peers map[string]*h1.Transport

func (p peers) RelayTransport(node string) http.RoundTripper { return p[node] }

// startGateway starts a gateway and returns its URL.
func startGateway(t *testing.T, o gateway.Options) string {
	t.Helper()
	o.Listen, o.Limits.KeepAliveGrace = []gateway.Listener{{Address: "127.0.0.1:0"}}, 1
	if o.Router == nil {
		o.Router = fixedRoute{}
	}
	g, err := gateway.New(o)
	if err == nil {
		err = g.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Shutdown(context.Background()) })
	return "http://" + g.Addrs()[0].String()
}

// acceptRelays starts a gateway that accepts relayed requests, and returns the address for
// them.
func acceptRelays(t *testing.T, o gateway.Options) string {
	listeners, _ := listen(t, "127.0.0.1")
	o.Relays, o.Node = listeners["127.0.0.1"], "far"
	startGateway(t, o)
	return o.Relays.Addr().String()
}

// relayTo starts a gateway that relays all requests to the given addresses, in order.
func relayTo(t *testing.T, addrs ...string) string {
	nodes := peers{}
	for _, addr := range addrs {
		nodes[addr] = peerlink.NewTransport(func(context.Context) (net.Conn, error) { return net.Dial("tcp", addr) })
		t.Cleanup(nodes[addr].CloseIdleConnections)
	}
	route := fixedRoute{Action: disposition.Relay, Location: "b", Nodes: addrs}
	return startGateway(t, gateway.Options{Node: "near", Local: &trip{}, Peers: nodes, Router: route})
}

// visitor is a client with a single connection.
type visitor struct {
	*http.Transport
	t   *testing.T
	url string
}

func newVisitor(t *testing.T, url string, http2 bool) visitor {
	v := visitor{&http.Transport{MaxConnsPerHost: 1, Protocols: new(http.Protocols)}, t, url}
	v.Protocols.SetHTTP1(!http2)
	v.Protocols.SetUnencryptedHTTP2(http2)
	t.Cleanup(v.CloseIdleConnections)
	return v
}

// expect sends a request with the given header names and values, and checks the status and
// body of the response.
func (v visitor) expect(want string, header ...string) {
	v.t.Helper()
	r := get(v.t, v.url)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := v.RoundTrip(r)
	if err != nil {
		v.t.Error(err)
		return
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	if got := strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", string(body))); got != want || res.Header["Meridian-Pinned"] != nil {
		v.t.Errorf("with %q: got %q and %v, want %q", header, got, res.Header, want)
	}
}

// TestLoginStaysWithItsClient checks that a login works through a pool, serves no other
// client, and ends when its client disconnects.
func TestLoginStaysWithItsClient(t *testing.T) {
	for name, test := range map[string]struct {
		header, scheme         string
		secure, http2, relayed bool
	}{
		"NTLM":              {header: "Authorization", scheme: "NTLM "},
		"lower case":        {header: "Authorization", scheme: "negotiate\t"},
		"in a list":         {header: "Authorization", scheme: "Basic eA==, Kerberos "},
		"HTTP/2 client":     {header: "Authorization", scheme: "NTLM ", http2: true},
		"HTTP/2 backend":    {header: "Authorization", scheme: "Negotiate ", secure: true},
		"added by a policy": {header: "X-Login", scheme: "NTLM "},
		"relayed":           {header: "Authorization", scheme: "NTLM ", relayed: true},
		"all together":      {header: "X-Login", scheme: "NTLM ", relayed: true, http2: true, secure: true},
	} {
		t.Run(name, func(t *testing.T) {
			server, b, target := loginPool(t, test.secure)
			o := gateway.Options{Local: forwardTo(target), Unpin: b.Unpin}
			url := startGateway(t, o)
			if test.relayed {
				url = relayTo(t, acceptRelays(t, o))
			}
			alice, bob, eve := newVisitor(t, url, test.http2), newVisitor(t, url, test.http2), newVisitor(t, url, test.http2)
			alice.expect("401")
			alice.expect("401", test.header, test.scheme+"hello")
			bob.expect("401", test.header, test.scheme+"hello")
			eve.expect("401", test.header, test.scheme+"eve")
			alice.expect("200 alice", test.header, test.scheme+"alice")
			bob.expect("200 bob", test.header, test.scheme+"bob")
			var concurrent sync.WaitGroup
			for range 8 {
				newVisitor(t, url, test.http2).expect("401")
				eve.expect("401")
				concurrent.Go(func() { alice.expect("200 alice") })
				concurrent.Go(func() { bob.expect("200 bob") })
			}
			concurrent.Wait()
			wait(t, "alice's backend connection is closed", func() bool {
				alice.CloseIdleConnections()
				return server.loggedIn.Load() == 1
			})
			bob.expect("200 bob")
		})
	}
}

func TestLoginBehindTrustedProxy(t *testing.T) {
	_, b, target := loginPool(t, false)
	o := gateway.Options{Local: forwardTo(target), Unpin: b.Unpin, Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	proxy := newVisitor(t, startGateway(t, o), false)
	proxy.expect("401", "X-Forwarded-For", "192.0.2.1", "Authorization", "NTLM hello")
	proxy.expect("200 alice", "X-Forwarded-For", "192.0.2.1", "Authorization", "NTLM alice")
	for range 8 {
		proxy.expect("401", "X-Forwarded-For", "192.0.2.2")
		proxy.expect("200 alice", "X-Forwarded-For", "192.0.2.1")
	}
}

// TestRelayedLoginHeaders checks that a relayed login is pinned only if the peer names the client connection.
func TestRelayedLoginHeaders(t *testing.T) {
	const relay = "hops=1&id=a&client=192.0.2.1:1&scheme=http&ttl=1"
	server, b, target := loginPool(t, false)
	peer := newVisitor(t, "http://"+acceptRelays(t, gateway.Options{Local: forwardTo(target), Unpin: b.Unpin}), false)
	for range 8 {
		for _, token := range []string{"hello", "alice"} {
			peer.expect("401", "Meridian-Relay", relay, "Authorization", "NTLM "+token)
		}
	}
	if n := server.loggedIn.Load(); n != 0 {
		t.Errorf("%d connections of unknown clients were reused", n)
	}

	// Release 0.6.0 uses another header.
	r := get(t, peer.url)
	r.Header.Set("Meridian-Relay-Login", relay+"&conn=1")
	r.Header.Set("Authorization", "NTLM hello")
	res, err := peer.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusUnauthorized || res.Header["Meridian-Pinned"] == nil {
		t.Errorf("got status %d and %v, want 401 and a pinned connection", res.StatusCode, res.Header)
	}
}

// TestWebSocketHeaderSpelling uses a device and a client that compare header names exactly.
func TestWebSocketHeaderSpelling(t *testing.T) {
	readHead := func(c net.Conn) (head string) {
		for in := bufio.NewScanner(c); in.Scan() && in.Text() != ""; {
			head += in.Text() + "\n"
		}
		return head
	}
	listeners, port := listen(t, "127.0.0.1")
	go func() {
		for {
			c, err := listeners["127.0.0.1"].Accept()
			if err != nil {
				return
			}
			if head := readHead(c); strings.Contains(head, "\nSec-WebSocket-Key: k\n") && strings.Contains(head, "\nSec-WebSocket-Version: 13\n") {
				io.WriteString(c, "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: a\r\n\r\n")
			} else {
				io.WriteString(c, "HTTP/1.1 426 No\r\nConnection: close\r\nContent-Length: 0\r\nSec-WebSocket-Version: 13\r\n\r\n")
			}
			c.Close()
		}
	}()
	config := backend.Config{Backends: []backend.Backend{single(t, "a", "http://127.0.0.1:"+port, nil)}}
	o := gateway.Options{Local: forwardTo(find(t, build(t, start(t, backend.Options{}), config), "a"))}
	for _, url := range []string{startGateway(t, o), relayTo(t, acceptRelays(t, o))} {
		for version, want := range map[string]string{"13": "\nSec-WebSocket-Accept: a\n", "8": "\nSec-WebSocket-Version: 13\n"} {
			c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: k\r\nSec-WebSocket-Version: "+version+"\r\n\r\n")
			if got := readHead(c); !strings.Contains(got, want) {
				t.Errorf("version %s: got %q, want it to contain %q", version, got, want)
			}
			c.Close()
		}
	}
}
