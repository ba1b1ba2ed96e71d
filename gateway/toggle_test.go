package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/gateway/servercert"
	"meridian/gateway/stats"
)

// TestNoRequestFails checks that no request fails while the location is repeatedly
// disabled and enabled and connections are closed. The clients never resolve the name
// again. They use HTTP/1.1, h2c and TLS, with and without keep-alive, bodies and
// WebSockets.
func TestNoRequestFails(t *testing.T) {
	files, leaf := certFiles(t, t.TempDir(), "api.contoso.com")
	mux := http.NewServeMux()
	mux.Handle("/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		_, _ = w.Write(data)
	}))
	p := newRelayPair(t, backend(t, mux), backend(t, mux), func(off, _ *Options) {
		off.Listen = []Listener{{Address: "127.0.0.1:0"}, {Address: "127.0.0.1:0", TLS: true}}
		off.Certificates = []servercert.Files{files}
	})
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	overTLS := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "api.contoso.com"}}
	fresh := &http.Transport{DisableKeepAlives: true}
	t.Cleanup(overTLS.CloseIdleConnections)
	clients := []struct {
		client *http.Client
		url    string
	}{
		{h1(t), p.url()}, {h2c(t), p.url()}, {&http.Client{Transport: overTLS}, "https://" + p.off.Addrs()[1].String()}, {&http.Client{Transport: fresh}, p.url()},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	var done, failed atomic.Int64
	var wg sync.WaitGroup
	for i, c := range clients {
		for n := range 2 {
			wg.Go(func() { load(ctx, t, c.client, fmt.Sprintf("%s/%d/%d", c.url, i, n), &done, &failed) })
		}
	}
	flips := flip(ctx, p)
	wg.Wait()
	var on, off stats.Counts
	eventually(t, "the ends of the last requests are counted", func() bool {
		on, off = p.on.Counts(), p.off.Counts()
		return on.Outcomes[stats.OutcomeRelayedIn].Requests == off.Outcomes[stats.OutcomeRelayed].Requests
	})
	t.Logf("%d requests, %d switches, %d relayed, %d served here, %d connections asked to close",
		done.Load(), flips, off.Outcomes[stats.OutcomeRelayed].Requests, off.Outcomes[stats.OutcomeHere].Requests, off.Closes)
	if failed.Load() != 0 || done.Load() == 0 {
		t.Errorf("%d of %d requests failed", failed.Load(), done.Load())
	}
	relayed := off.Outcomes[stats.OutcomeRelayed].Requests
	if relayed == 0 || off.Outcomes[stats.OutcomeHere].Requests == 0 || off.Closes == 0 {
		t.Errorf("got %+v, want some relayed, some served here, some asked to close", off.Outcomes)
	}
	if got := on.Outcomes[stats.OutcomeRelayedIn].Requests; got != relayed || off.RelayedTo["b"] != relayed {
		t.Errorf("relayed %d and %d to b, the peer served %d", relayed, off.RelayedTo["b"], got)
	}
}

// flip toggles the location every 20 ms and returns the number of toggles.
func flip(ctx context.Context, p *relayPair) int {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return n
		}
		if n%2 == 0 {
			p.route.set(p.away)
			p.off.Apply(State{Off: true, Since: time.Now()})
			p.off.Recycle(5 * time.Millisecond)
			continue
		}
		p.route.set(Route{})
		p.off.Apply(State{})
	}
}

// load sends requests until the test ends, alternately without and with a body.
func load(ctx context.Context, t *testing.T, c *http.Client, url string, done, failed *atomic.Int64) {
	for i := 0; ctx.Err() == nil; i++ {
		want := ""
		if i%2 == 1 {
			want = strings.Repeat(fmt.Sprintf("%s#%d", url, i), 1+i%300)
		}
		res, err := c.Post(url, "text/plain", strings.NewReader(want))
		got := ""
		if err == nil {
			data, _ := io.ReadAll(res.Body)
			res.Body.Close()
			got = string(data)
		}
		done.Add(1)
		if err != nil || res.StatusCode != http.StatusOK || got != want {
			failed.Add(1)
			t.Errorf("%s: error %v, body %t", url, err, got == want)
		}
	}
}

// echoSocket echoes every WebSocket message.
func echoSocket(name string) http.Handler {
	return websocket.Handler(func(ws *websocket.Conn) {
		for {
			var text string
			if websocket.Message.Receive(ws, &text) != nil || websocket.Message.Send(ws, name+text) != nil {
				return
			}
		}
	})
}

// TestWebSockets checks that open WebSockets survive disabling the location, that new
// ones are relayed and survive enabling it again, and that Shutdown closes them.
func TestWebSockets(t *testing.T) {
	t.Parallel()
	p := newRelayPair(t, backend(t, echoSocket("here ")), backend(t, echoSocket("there ")), nil)
	p.route.set(Route{})
	addr := p.off.Addrs()[0].String()
	open := func() *websocket.Conn {
		ws, err := websocket.Dial("ws://"+addr+"/chat", "", "http://"+addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ws.Close() })
		return ws
	}
	says := func(ws *websocket.Conn, text, want string) {
		t.Helper()
		var got string
		if err := websocket.Message.Send(ws, text); err != nil {
			t.Fatal(err)
		}
		if err := websocket.Message.Receive(ws, &got); err != nil || got != want {
			t.Fatalf("got %q %v, want %q", got, err, want)
		}
	}
	first := open()
	says(first, "a", "here a")
	p.route.set(p.away)
	p.off.Apply(State{Off: true, Since: time.Now()})
	second := open()
	says(second, "b", "there b")
	says(first, "c", "here c")
	p.route.set(Route{})
	p.off.Apply(State{})
	says(second, strings.Repeat("d", 100000), "there "+strings.Repeat("d", 100000))
	if c := p.off.Counts(); c.Tunnels != 2 || c.TunnelsEver != 2 || c.Relays != 1 {
		t.Errorf("got %d tunnels of %d and %d relays, want 2 of 2 and 1", c.Tunnels, c.TunnelsEver, c.Relays)
	}
	second.Close()
	eventually(t, "the tunnel that its client closed ends on both sides", func() bool {
		return p.off.Counts().Tunnels == 1 && p.on.Counts().Tunnels == 0
	})
	if err := p.off.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := websocket.Message.Receive(first, &got); err == nil {
		t.Errorf("got %q after Shutdown, want the end", got)
	}
	if c := p.off.Counts(); c.Tunnels != 0 || c.Relays != 0 || c.Connections != 0 {
		t.Errorf("after Shutdown got %d tunnels, %d relays, %d connections, want none", c.Tunnels, c.Relays, c.Connections)
	}
}

// TestConnectionsAreAskedToCloseOnce checks that a connection that is open when the
// location is disabled is asked to close after the TTL, over HTTP/1.1 and HTTP/2
// (GOAWAY), and that one opened later is not.
func TestConnectionsAreAskedToCloseOnce(t *testing.T) {
	for name, client := range map[string]func(*testing.T) *http.Client{"h1": h1, "h2c": h2c} {
		t.Run(name, func(t *testing.T) {
			p := newRelayPair(t, mirror{}, mirror{}, nil)
			c := client(t)
			reused := func() bool {
				var again atomic.Bool
				ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { again.Store(i.Reused) }})
				req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url(), nil)
				if err != nil {
					t.Fatal(err)
				}
				do(t, c, req)
				return again.Load()
			}
			reused()
			p.off.Recycle(time.Hour)
			for range 3 {
				if !reused() {
					t.Fatal("the connection was ended before the TTL")
				}
			}
			p.off.Recycle(time.Nanosecond)
			eventually(t, "the connection is asked to close", func() bool { return !reused() })
			for range 5 {
				if !reused() {
					t.Fatal("a connection opened after the change was asked to close")
				}
			}
			if got := p.off.Counts().Closes; got != 1 {
				t.Errorf("got %d connections asked to close, want 1", got)
			}
		})
	}
}
