package gateway

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/gateway/accesslog"
	"meridian/gateway/l4"
	"meridian/gateway/peerlink"
	"meridian/gateway/stats"
	"meridian/gateway/tunnel"
)

// relayStream opens a stream on a gateway's relay listener.
func relayStream(t *testing.T, relays net.Addr, s Stream) (net.Conn, error) {
	t.Helper()
	g := &Gateway{peers: peerlink.New(peerlink.Options{})}
	c, err := g.RelayStream(t.Context(), "b", func(context.Context) (net.Conn, error) { return net.Dial("tcp", relays.String()) }, s)
	if err == nil {
		t.Cleanup(func() { c.Close() })
	}
	return c, err
}

func relayListener(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestListenerStreams checks that a relayed layer 4 connection carries all client
// details, lets the server speak first, and forwards half-closes.
func TestListenerStreams(t *testing.T) {
	want := Stream{
		ALPN:     "http/1.1",
		Listener: "mqtt", Client: netip.MustParseAddrPort("[2001:db8::7]:40000"), Local: netip.MustParseAddrPort("192.0.2.1:8883"),
		ServerName: "a&b=c\r\nd.example.com", Postgres: true,
	}
	l := relayListener(t)
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, says("")), Relays: l, Streams: func(s Stream) func(net.Conn) {
		if diff := cmp.Diff(want, s, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
			t.Errorf("stream (-want +got):\n%s", diff)
		}
		return func(c net.Conn) {
			_, _ = io.WriteString(c, "hello ")
			received, err := io.ReadAll(c)
			if err != nil {
				t.Errorf("reading to the end: %v", err)
			}
			_, _ = c.Write(received)
			_ = tunnel.CloseWrite(c)
		}
	}})
	c, err := relayStream(t, l.Addr(), want)
	if err != nil {
		t.Fatal(err)
	}
	first := make([]byte, 6)
	if _, err := io.ReadFull(c, first); err != nil || string(first) != "hello " {
		t.Fatalf("got %q, %v before the client sent anything; want the server's first words", first, err)
	}
	if n := g.Counts().Tunnels; n != 1 {
		t.Errorf("got %d tunnels, want 1", n)
	}
	_, _ = io.WriteString(c, "world")
	if err := tunnel.CloseWrite(c); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(c); err != nil || string(got) != "world" {
		t.Errorf("got %q, %v after the end of the client's stream; want what it sent", got, err)
	}
	eventually(t, "nothing is open", func() bool { n := g.Counts(); return n.Tunnels == 0 && n.Connections == 0 && n.InFlight == 0 })
	if n := g.Counts().Outcomes[stats.OutcomeRelayedIn].Requests; n != 0 {
		t.Errorf("got %d relayed requests; want none, a stream is none", n)
	}
}

// TestStreamsRefused checks that a node refuses a stream without contacting a backend
// if it does not have the listener or does not support streams.
func TestStreamsRefused(t *testing.T) {
	none := func(Stream) func(net.Conn) { return nil }
	for name, test := range map[string]struct {
		streams func(Stream) func(net.Conn)
		client  string
		want    string
	}{
		"no listener":  {none, "192.0.2.7:1", "no_listener"},
		"no streams":   {nil, "192.0.2.7:1", "bad_relay_field"},
		"no client":    {none, "", "bad_relay_field"},
		"long request": {none, "192.0.2.7:1", "bad_relay_field"},
	} {
		t.Run(name, func(t *testing.T) {
			l := relayListener(t)
			start(t, Options{Router: routeFunc(here), Relays: l, Streams: test.streams, Local: roundTrip(func(*http.Request) (*http.Response, error) {
				t.Error("it was passed to a backend")
				return nil, io.EOF
			})})
			s := Stream{Listener: "mqtt", Local: netip.MustParseAddrPort("192.0.2.1:1")}
			if test.client != "" {
				s.Client = netip.MustParseAddrPort(test.client)
			}
			if name == "long request" {
				s.ServerName = strings.Repeat("x", maxRelayHeader)
			}
			if _, err := relayStream(t, l.Addr(), s); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v; want one with %s", err, test.want)
			}
		})
	}
}

// TestStreamsOfClients checks that a client cannot pose as a peer to open a stream.
func TestStreamsOfClients(t *testing.T) {
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, says("a request")), Streams: func(Stream) func(net.Conn) {
		t.Error("a client opened a stream")
		return nil
	}})
	s := Stream{Listener: "mqtt", Client: netip.MustParseAddrPort("192.0.2.7:1"), Local: netip.MustParseAddrPort("192.0.2.1:1")}
	if _, err := relayStream(t, g.Addrs()[0], s); err == nil || !strings.Contains(err.Error(), "200 OK") {
		t.Errorf("got error %v; want the answer to a request", err)
	}
}

// TestStreamToSilentNode checks that a node that accepts but never responds holds up the
// caller only until its context is done.
func TestStreamToSilentNode(t *testing.T) {
	l := relayListener(t)
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := openStream(ctx, c, Stream{Listener: "mqtt"}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got error %v from a node that says nothing; want a deadline exceeded", err)
	}
	if _, err := c.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got error %v of the connection; want it closed", err)
	}
}

// TestStreamsToDeadNode checks that a node is ejected after three failed connections.
func TestStreamsToDeadNode(t *testing.T) {
	g, dials := &Gateway{peers: peerlink.New(peerlink.Options{})}, 0
	for range 5 {
		_, err := g.RelayStream(t.Context(), "b", func(context.Context) (net.Conn, error) {
			dials++
			return nil, io.ErrUnexpectedEOF
		}, Stream{})
		if err == nil {
			t.Error("got no error from a dead node")
		}
	}
	if dials != peerlink.EjectAfter {
		t.Errorf("got %d dials, want %d", dials, peerlink.EjectAfter)
	}
}

// TestConnectionsInAccessLog checks that a layer 4 connection is logged with the same
// keys as a request, and that a late one counts as a late request.
func TestConnectionsInAccessLog(t *testing.T) {
	var out logged
	g := start(t, Options{Local: mirror{}, Router: routeFunc(here), AccessLog: &out, Location: "a"})
	client := netip.MustParseAddrPort("192.0.2.7:1234")
	c := l4.Connection{
		Listener: "db", Protocol: "TCP", Client: client, ServerName: "x\"y", Outcome: l4.OutcomeRelayed,
		Duration: 1500 * time.Millisecond, Received: 10, Sent: 20,
	}
	g.AccessLog().Add(time.Now(), false, func(w *accesslog.Line) { c.LogFields(w, g.opts.Location, "b") })
	g.ArrivedLate(Route{Decision: lateRoute("").Decision, OffSince: time.Now().Add(-time.Minute)}, client.Addr())
	g.ArrivedLate(Route{Decision: routeFor(noMatch).Decision}, client.Addr())
	if late := g.Counts().Late; late.Requests != 2 || late.Last.IsZero() {
		t.Errorf("got late clients %+v; want 2", late)
	}
	if err := g.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, got, _ := strings.Cut(out.all.String(), "Z")
	want := `","location":"a","outcome":"relayed","client":"192.0.2.7","protocol":"TCP","listener":"db","server_name":"x\"y",` +
		`"relayed_to":"b","bytes_in":10,"bytes_out":20,"total_ms":1500.000,"late":true}` + "\n"
	if got != want {
		t.Errorf("access log:\ngot  %swant %s", got, want)
	}
}

func TestStreamToDeadPeerEnds(t *testing.T) {
	t.Parallel()
	l := relayListener(t)
	start(t, Options{Router: routeFunc(here), Local: mirror{}, Relays: l, Streams: func(Stream) func(net.Conn) {
		return func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }
	}})
	p, address := newRelayPair(t, mirror{}, mirror{}, nil), netip.MustParseAddrPort("192.0.2.7:1")
	dial := func(context.Context) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
	c, err := p.off.RelayStream(t.Context(), frozenPeer(t, p).Node, dial, Stream{Listener: "l", Client: address, Local: address})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	eventually(t, "the stream fails", func() bool {
		p.off.PeerLinks().DisconnectDead(func(string) bool { return true })
		_, err := io.WriteString(c, "a")
		return err != nil
	})
}
