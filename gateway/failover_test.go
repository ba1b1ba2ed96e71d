package gateway

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"meridian/gateway/clientconn"
	"meridian/gateway/disposition"
	"meridian/gateway/record"
)

// frozenPeer adds a node whose connections are established but never served.
func frozenPeer(t *testing.T, p *relayPair) Peer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	p.peers.add(t, "frozen", l.Addr().String())
	return Peer{"frozen", "c"}
}

func TestGatewayDown(t *testing.T) {
	app := func(t *testing.T, name string) http.RoundTripper {
		return backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			io.WriteString(w, name+" "+string(body)+r.Header.Get(headerRelay))
		}))
	}
	for name, tt := range map[string]struct {
		peers []Peer
		ping  bool
		want  string
	}{
		"no peer":          {nil, false, "here body"},
		"unreachable peer": {[]Peer{{"unknown", "c"}}, false, "here body"},
		"second peer":      {[]Peer{{"unknown", "c"}, {"on-1", "b"}}, false, "there body"},
		"frozen peer":      {[]Peer{{"frozen", "c"}}, true, "here body"},
		"past frozen peer": {[]Peer{{"frozen", "c"}, {"on-1", "b"}}, true, "there body"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gateway := make(chan *Gateway, 1)
			p := newRelayPair(t, app(t, "here"), app(t, "there"), func(off, _ *Options) {
				off.Alternatives = func(*http.Request, Arrival, disposition.Reason, record.CanServe) []Peer {
					if tt.ping {
						return (<-gateway).FirstResponsive(tt.peers)
					}
					return tt.peers
				}
			})
			gateway <- p.off
			frozenPeer(t, p)
			p.route.set(routeFor(disposition.GatewayDown))
			r, _ := http.NewRequest(http.MethodPost, p.url(), strings.NewReader("body"))
			if _, got := do(t, h1(t), r); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if got, want := metric(t, p.off, "relay_reasons_total", "gateway_down"), strings.Count(tt.want, "there"); got != want {
				t.Errorf("got %d relays because the gateway is down, want %d", got, want)
			}
			eventually(t, "no relay is in flight", func() bool { return p.off.Counts().Relays == 0 })
		})
	}
}

// TestUnreadChunkedBody checks that a response which ignores the request body does not make
// the next request on the same connection fail.
func TestUnreadChunkedBody(t *testing.T) {
	deny := localFunc(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusUnauthorized, Header: http.Header{}, Body: http.NoBody}, nil
	})
	p, client := newRelayPair(t, deny, deny, nil), h1(t)
	for _, route := range []Route{{}, p.away} {
		p.route.set(route)
		for range 50 {
			r, _ := http.NewRequest(http.MethodPost, p.url(), io.MultiReader(strings.NewReader("body")))
			if res, body := do(t, client, r); res.StatusCode != http.StatusUnauthorized {
				t.Fatalf("served locally %t: got %d %q, want 401", route.Action.MayServe(), res.StatusCode, body)
			}
		}
	}
}

func TestRelayToDeadPeerEnds(t *testing.T) {
	t.Parallel()
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	p.route.set(lateRoute("", frozenPeer(t, p).Node))
	status, client := make(chan int, 1), h1(t)
	go func() {
		if res, err := client.Get(p.url()); err == nil {
			res.Body.Close()
			status <- res.StatusCode
		}
	}()
	eventually(t, "the request ends", func() bool {
		p.off.PeerLinks().DisconnectDead(func(string) bool { return true })
		return len(status) > 0
	})
	if got := <-status; got != http.StatusGatewayTimeout {
		t.Errorf("got status %d, want 504", got)
	}
}

// TestSilentPeer checks that requests stop going to a peer that accepts connections but does not respond.
func TestSilentPeer(t *testing.T) {
	t.Parallel()
	frozen, healthy := Peer{"frozen", "c"}, Peer{"on-1", "b"}
	p := newRelayPair(t, mirror{}, mirror{}, func(off, _ *Options) {
		off.Alternatives = func(*http.Request, Arrival, disposition.Reason, record.CanServe) []Peer {
			return []Peer{frozen, healthy}
		}
	})
	frozenPeer(t, p)
	x := &exchange{g: p.off, conn: &clientconn.Conn{}}
	eventually(t, "an optional relay leaves the silent peer out", func() bool {
		return slices.Equal(x.alternatives(disposition.ReasonFull, nil), []Peer{healthy})
	})
	eventually(t, "a necessary relay tries the silent peer last", func() bool {
		return slices.Equal(x.alternatives(disposition.ReasonNoBackend, nil), []Peer{healthy, frozen})
	})
}
