package inspection

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/peerlink"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/limit"
	"meridian/gateway/record"
	"meridian/gateway/wire/h1"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// site is a real gateway with a pipeline, a backend and an Inspector. The test chooses its facts.
type site struct {
	Edge
	APIs
	members.Peers
	name      string
	facts     atomic.Uint32
	peer      atomic.Pointer[site] // nil if it has no alternative
	gateway   *gateway.Gateway
	pipeline  *pipeline.Pipeline
	inspector *Inspector
	methods   rpc.Mux
	transport *h1.Transport // to its relay listener
}

func (s *site) Gateway() *gateway.Gateway                            { return s.gateway }
func (s *site) Pipeline() *pipeline.Pipeline                         { return s.pipeline }
func (*site) Gossip() map[cluster.NodeID]cluster.Member              { return nil }
func (*site) NodeID(name string) (cluster.NodeID, bool)              { return cluster.NodeID(name), true }
func (*site) Restrict(string, netip.Addr, string) record.Restriction { return nil }

func (s *site) RelayTransport(string) http.RoundTripper {
	if peer := s.peer.Load(); peer != nil {
		return peer.transport
	}
	return nil
}

func (s *site) Arrive(string, netip.Addr) gateway.Route {
	return gateway.Route{Decision: disposition.Decide(disposition.Facts(s.facts.Load()), nil)}
}

// activityFacts are those that the gateway gets from an Activity rather than from its Router.
const activityFacts = disposition.Active | disposition.Inactive | disposition.ActiveElsewhere | disposition.Switching

// siteActivity implements gateway.Activity. No switch ever ends.
type siteActivity struct{ *site }

func (s *site) activityOf(string) gateway.Activity {
	if disposition.Facts(s.facts.Load())&activityFacts == 0 {
		return nil
	}
	return siteActivity{s}
}

func (a siteActivity) Facts() (disposition.Facts, []gateway.Peer) {
	return disposition.Facts(a.facts.Load()) & activityFacts, a.Alternatives("", netip.Addr{}, 0, nil)
}

func (siteActivity) Wait(context.Context, time.Time) bool     { return false }
func (siteActivity) Fence() func() error                      { return nil }
func (siteActivity) Enter(func()) (leave func(bool), ok bool) { return func(bool) {}, true }

func (s *site) Alternatives(string, netip.Addr, disposition.Reason, record.CanServe) []gateway.Peer {
	if peer := s.peer.Load(); peer != nil {
		return []gateway.Peer{{Node: peer.name, Location: routing.LocationName(peer.name)}}
	}
	return nil
}

func (s *site) Call(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	return s.peer.Load().methods[method](ctx, cluster.NodeID(s.name), body)
}

func startSite(t *testing.T, name string, l *snapshot.Live) *site {
	t.Helper()
	s := &site{name: name, methods: rpc.Mux{}}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
	t.Cleanup(app.Close)
	relays, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.transport = peerlink.NewTransport(func(context.Context) (net.Conn, error) { return net.Dial("tcp", relays.Addr().String()) })
	if s.pipeline, err = pipeline.New(pipeline.Options{Limiter: limit.New(limit.Options{})}); err != nil {
		t.Fatal(err)
	}
	s.gateway, err = gateway.New(gateway.Options{
		Listen: []gateway.Listener{{Address: "127.0.0.1:0"}}, Relays: relays, Node: name, Location: name,
		Local: s.pipeline, Router: s, Peers: s, ActivityOf: s.activityOf, Limits: gateway.Limits{KeepAliveGrace: 1},
		NotReady: func() (aside, stale bool) {
			stale = disposition.Facts(s.facts.Load())&disposition.Stale != 0
			return stale, stale
		},
		Alternatives: func(_ *http.Request, _ gateway.Arrival, why disposition.Reason, _ record.CanServe) []gateway.Peer {
			return s.Alternatives("", netip.Addr{}, why, nil)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	backends := []backend.Backend{{Name: name, URL: &url.URL{Scheme: "http", Host: app.Listener.Addr().String()}}}
	err = s.pipeline.Apply(pipeline.Config{Backends: backend.Config{Backends: backends}, Default: name})
	if err := errors.Join(err, s.gateway.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.transport.CloseIdleConnections()
		if err := errors.Join(s.gateway.Shutdown(context.Background()), s.pipeline.Shutdown(context.Background())); err != nil {
			t.Error(err)
		}
	})
	s.inspector = New(Options{
		Node: name, Location: routing.LocationName(name), Config: &nodefile.Gateway{}, RPC: s.methods,
		Edge: s, APIs: s, Router: s, Peers: s, Serving: func() (*snapshot.Live, error) { return l, nil },
	})
	return s
}

// send returns the backend that responds to a real request, or the status and reason of its refusal.
func (s *site) send(t *testing.T) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.gateway.Addrs()[0].String()+"/", nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, _ := io.ReadAll(res.Body); res.StatusCode == http.StatusOK {
		return string(body)
	}
	return fmt.Sprint(res.StatusCode, " ", res.Header.Get("Meridian-Reason"))
}

// trace is like send for a traced request. It also returns the explanation of a relay or refusal.
func (s *site) trace(t *testing.T) (outcome, why string) {
	t.Helper()
	got, err := s.inspector.Request(t.Context(), api.RequestQuery{URL: "http://contoso.gtm.test/"})
	if err != nil {
		t.Fatal(err)
	}
	if got.Relay != nil {
		why = got.Relay.Why
	}
	if len(got.Forwards) > 0 {
		return got.Forwards[0].Target, why
	}
	return fmt.Sprint(got.Status, " ", got.Reason), why
}

// TestTraceAgreesWithRequest triggers every rule, with and without a gateway to relay to.
func TestTraceAgreesWithRequest(t *testing.T) {
	l := nodetest.Live(t, nodetest.Services)
	near, far := startSite(t, "near", l), startSite(t, "far", l)
	far.peer.Store(near)
	const late, unavailable = disposition.Disabled | disposition.AnswerElsewhere, "503 relay_unavailable"
	const standby, noActive = disposition.Inactive | disposition.ActiveElsewhere, "503 no_active_location"
	covered := map[disposition.Reason]bool{}
	for _, tt := range []struct {
		near, far       disposition.Facts
		withPeer, alone string
	}{
		{0, 0, "near", "near"},
		{late, late, "far", unavailable},
		{late, disposition.Stale, "503 node_not_ready", unavailable},
		{disposition.NoPlan, 0, unavailable, unavailable},
		{disposition.Direct | disposition.DirectDenied, 0, "403 direct_denied", "403 direct_denied"},
		{disposition.Direct | disposition.DirectElsewhere, 0, "421 misdirected", "421 misdirected"},
		{disposition.Direct | standby, 0, "403 direct_standby", "403 direct_standby"},
		{disposition.Outage, 0, "503 drill_loss", "503 drill_loss"},
		{disposition.Disabled | disposition.AnswerNoMatch, 0, "503 no_match", "503 no_match"},
		{disposition.Disabled | disposition.AnswerEmpty, 0, unavailable, unavailable},
		{late | disposition.Loss, 0, "503 drill_loss", "503 drill_loss"},
		{disposition.Maintenance, 0, "503 maintenance", "503 maintenance"},
		{late | disposition.Maintenance, 0, "503 maintenance", "503 maintenance"},
		{late | disposition.Stopping, 0, "far", unavailable},
		{late | disposition.Unassigned, 0, "far", unavailable},
		{disposition.Outside | disposition.AnswerElsewhere, 0, "far", unavailable},
		{disposition.Outside | disposition.AnswerNoMatch, 0, "503 no_match", "503 no_match"},
		{disposition.Stale, 0, "far", unavailable},
		{disposition.NotReady, 0, "far", "near"},
		{disposition.GatewayDown, 0, "far", "near"},
		{disposition.Avoided, 0, "far", "near"},
		{disposition.Full, 0, "far", "near"},
		{disposition.Failed, 0, "far", "near"},
		{disposition.NoBackend, 0, "far", "near"},
		{disposition.DistantBackend, 0, "far", "near"},
		{late | disposition.Active, standby, "near", "near"},
		{standby, disposition.Active, "far", noActive},
		{late | standby, disposition.Active, "far", noActive},
		{disposition.Inactive | disposition.Switching, 0, noActive, noActive},
		{disposition.Inactive, 0, noActive, noActive},
	} {
		near.facts.Store(uint32(tt.near))
		far.facts.Store(uint32(tt.far))
		reason := near.Arrive("", netip.Addr{}).Reason
		covered[reason], covered[far.gateway.RouteRelayed().Reason] = true, true
		sentence := reason.Sentence("near", "near", "")
		for peer, want := range map[*site]string{far: tt.withPeer, nil: tt.alone} {
			near.peer.Store(peer)
			traced, why := near.trace(t)
			if sent := near.send(t); sent != want || traced != want || want != "near" && !strings.HasPrefix(why, sentence) {
				t.Errorf("%s: the request got %q and the trace %q (%s), want %q", sentence, sent, traced, why, want)
			}
		}
	}
	if got, want := len(covered), len(disposition.Reasons()); got != want {
		t.Errorf("got %d rules covered, want all %d", got, want)
	}
}
