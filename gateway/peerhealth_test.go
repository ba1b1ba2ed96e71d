package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"meridian/gateway/peerlink"
	"meridian/gateway/stats"
)

// rawPeer is a peer that passes each connection to serve and counts the connections.
func rawPeer(t *testing.T, serve func(net.Conn, *http.Request)) (addr string, conns *atomic.Int64) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	conns = &atomic.Int64{}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			conns.Add(1)
			req, err := http.ReadRequest(bufio.NewReader(c))
			if err == nil {
				serve(c, req)
			}
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String(), conns
}

// closedAddr is an address on which nothing listens. Unlike a port that was free a
// moment ago, it is never assigned to another test.
const closedAddr = "127.0.0.1:9"

// TestNextMember checks that an unreachable or unknown node is skipped without
// consuming the request body.
func TestNextMember(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	p.peers.add(t, "dead-1", closedAddr)
	away := p.away
	away.Nodes = []string{"unknown", "dead-1", "on-1"}
	p.route.set(away)
	for i := range 6 {
		res, err := h1(t).Post(p.url(), "text/plain", strings.NewReader("the body"))
		if err != nil {
			t.Fatal(err)
		}
		data, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if s := parseSeen(t, string(data)); s.Body != "the body" {
			t.Errorf("request %d: got body %q, want it whole", i, s.Body)
		}
	}
	if _, wait, err := p.off.peers.Relay("dead-1", &http.Request{}); !errors.Is(err, peerlink.ErrEjected) || wait <= 0 {
		t.Errorf("got %s %v after 6 failed connects, want the member out", wait, err)
	}
}

// TestNeverTwice checks that no other node is tried once any part of the request may
// have been sent.
func TestNeverTwice(t *testing.T) {
	for name, serve := range map[string]func(net.Conn, *http.Request){
		"closed without an answer": func(net.Conn, *http.Request) {},
		"closed in the header":     func(c net.Conn, _ *http.Request) { fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Le") },
		"nonsense":                 func(c net.Conn, _ *http.Request) { fmt.Fprint(c, "SSH-2.0-x\r\n\r\n") },
		"101 not asked for": func(c net.Conn, _ *http.Request) {
			fmt.Fprint(c, "HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
		},
		"reset": func(c net.Conn, _ *http.Request) {
			_ = c.(*net.TCPConn).SetLinger(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newRelayPair(t, mirror{}, mirror{}, nil)
			addr, conns := rawPeer(t, serve)
			p.peers.add(t, "odd-1", addr)
			away := p.away
			away.Nodes = []string{"odd-1", "on-1"}
			p.route.set(away)
			for range 2 {
				res, _ := get(t, h1(t), p.url())
				if res.StatusCode != http.StatusBadGateway || res.Header.Get("Meridian-Reason") != "relay_failed" {
					t.Errorf("got %d %q, want 502 relay_failed", res.StatusCode, res.Header.Get("Meridian-Reason"))
				}
			}
			if got := p.on.Counts().Outcomes[stats.OutcomeRelayedIn].Requests; got != 0 || conns.Load() != 2 {
				t.Errorf("%d requests went on to the next member, %d to the first; want 0 and 2", got, conns.Load())
			}
		})
	}
}

// TestPeerDiesMidResponse checks that the client can tell that the response is
// incomplete.
func TestPeerDiesMidResponse(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	for kind, head := range map[string]string{"length": "Content-Length: 100", "chunks": "Transfer-Encoding: chunked"} {
		addr, _ := rawPeer(t, func(c net.Conn, _ *http.Request) {
			fmt.Fprintf(c, "HTTP/1.1 200 OK\r\n%s\r\n\r\n5\r\nhello\r\n", head)
		})
		p.peers.add(t, kind, addr)
		away := p.away
		away.Nodes = []string{kind}
		p.route.set(away)
		for name, client := range map[string]*http.Client{"h1": h1(t), "h2c": h2c(t)} {
			res, err := client.Get(p.url())
			if err != nil {
				t.Fatal(err)
			}
			data, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err == nil {
				t.Errorf("%s %s: got %q as a whole answer", kind, name, data)
			}
		}
	}
	eventually(t, "they are counted as errors", func() bool { return p.off.Counts().Outcomes[stats.OutcomeRelayed].Errors == 4 })
}

// TestNoReachablePeer checks that the response is a 503 with a reason, and is immediate
// while the nodes are ejected.
func TestNoReachablePeer(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	dials := &atomic.Int64{}
	tr := peerlink.NewTransport(func(context.Context) (net.Conn, error) {
		dials.Add(1)
		return nil, errors.New("handshake failed")
	})
	p.peers.m["dead-1"] = tr
	away := p.away
	for _, nodes := range []string{"", "unknown", "dead-1"} {
		want := int64(0)
		if nodes == "dead-1" {
			want = peerlink.EjectAfter
		}
		away.Nodes = strings.Fields(nodes)
		p.route.set(away)
		for range 8 {
			res, _ := get(t, h1(t), p.url())
			if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Meridian-Reason") != "relay_unavailable" || res.Header.Get("Retry-After") == "" {
				t.Errorf("%q: got %d %v, want 503 relay_unavailable and Retry-After", nodes, res.StatusCode, res.Header)
			}
		}
		if got := dials.Load(); got != want {
			t.Errorf("%q: got %d dials, want %d", nodes, got, want)
		}
	}
}

// TestOverload checks that requests beyond the relay limit get a 503 with a reason.
func TestOverload(t *testing.T) {
	begun, end := make(chan struct{}), make(chan struct{})
	p := newRelayPair(t, mirror{}, backend(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		close(begun)
		<-end
	})), func(off, _ *Options) { off.Limits.Relays = 1 })
	first := make(chan error, 1)
	client := h1(t)
	go func() {
		res, err := client.Get(p.url())
		if err == nil {
			res.Body.Close()
		}
		first <- err
	}()
	<-begun
	res, _ := get(t, h1(t), p.url())
	if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Meridian-Reason") != "relay_overload" || res.Header.Get("Retry-After") == "" {
		t.Errorf("got %d %v, want 503 relay_overload and Retry-After", res.StatusCode, res.Header)
	}
	close(end)
	if err := <-first; err != nil {
		t.Error(err)
	}
	if got := p.off.Counts().Refused[string(ReasonOverload)]; got != 1 {
		t.Errorf("got %d counted, want 1", got)
	}
}

// TestPortExhaustionEjectsNoPeer checks that running out of local ports is reported as such
// and ejects no node.
func TestPortExhaustionEjectsNoPeer(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	addr := p.on.opts.Relays.Addr().String()
	var starving atomic.Bool
	starving.Store(true)
	tr := peerlink.NewTransport(func(ctx context.Context) (net.Conn, error) {
		if starving.Load() {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.EADDRNOTAVAIL)}
		}
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	})
	t.Cleanup(tr.CloseIdleConnections)
	p.peers.mu.Lock()
	p.peers.m["on-1"] = tr
	p.peers.mu.Unlock()
	for range 2 * peerlink.EjectAfter {
		res, _ := get(t, h1(t), p.url())
		if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Meridian-Reason") != "gateway_exhausted" || res.Header.Get("Retry-After") != "1" {
			t.Fatalf("got %d %v, want 503 gateway_exhausted", res.StatusCode, res.Header)
		}
	}
	starving.Store(false)
	if res, _ := get(t, h1(t), p.url()); res.StatusCode != http.StatusOK {
		t.Errorf("got %d %v as soon as there are ports, want 200", res.StatusCode, res.Header)
	}
}

// TestPingEndsEjection checks that relaying resumes as soon as an ejected node responds again.
func TestPingEndsEjection(t *testing.T) {
	t.Parallel()
	t.Run("after a failed ping", func(t *testing.T) { t.Parallel(); pingEndsEjection(t, true) })
	t.Run("after an outage between pings", func(t *testing.T) { t.Parallel(); pingEndsEjection(t, false) })
}

func pingEndsEjection(t *testing.T, pingDuringOutage bool) {
	t.Helper()
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	var reachable atomic.Bool
	tr := peerlink.NewTransport(func(ctx context.Context) (net.Conn, error) {
		if !reachable.Load() {
			return nil, errors.New("handshake failed")
		}
		return new(net.Dialer).DialContext(ctx, "tcp", p.relays)
	})
	t.Cleanup(tr.CloseIdleConnections)
	p.peers.m["on-1"] = tr
	p.route.set(p.away)
	if pingDuringOutage {
		if p.off.peers.Ping("on-1").Succeeded() {
			t.Fatal("a ping succeeded during the outage")
		}
	}
	for range peerlink.EjectAfter {
		if res, _ := get(t, h1(t), p.url()); res.StatusCode != http.StatusServiceUnavailable {
			t.Fatalf("got %d while the node is unreachable, want 503", res.StatusCode)
		}
	}
	reachable.Store(true)
	eventually(t, "a ping succeeds", func() bool { return p.off.peers.Ping("on-1").Succeeded() })
	if res, _ := get(t, h1(t), p.url()); res.StatusCode != http.StatusOK {
		t.Errorf("got %d %s after a successful ping, want 200", res.StatusCode, res.Header.Get("Meridian-Reason"))
	}
}
