package gateway

import (
	"net/http"
	"net/netip"
	"testing"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
)

func isHealthCheck(r *http.Request) bool { return r.URL.Path == "/healthz" }

func TestProbesAreNotRelayed(t *testing.T) {
	for name, test := range map[string]struct {
		route       Route
		body, state string
	}{
		"in service": {Route{}, "local", ""},
		"down":       {routeFor(disposition.GatewayDown), "local", ""},
		"not ready":  {routeFor(disposition.NotReady), "not-ready\n", "not-ready"},
		"disabled":   {lateRoute(""), "disabled\n", "disabled"},
		"loss drill": {routeFor(disposition.Outage), "disabled\n", "disabled"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newRelayPair(t, backend(t, says("local")), backend(t, says("peer")), func(off, _ *Options) {
				off.Router, off.IsHealthCheck = newSwitchable(test.route), isHealthCheck
				off.Alternatives = func(*http.Request, Arrival, disposition.Reason, record.CanServe) []Peer {
					t.Error("the gateway tried to relay a probe")
					return nil
				}
			})
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url()+"/healthz", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set(headerProbe, "1")
			res, body := do(t, h1(t), req)
			if state := res.Header.Get(headerGateway); body != test.body || state != test.state {
				t.Errorf("got body %q and state %q, want %q and %q", body, state, test.body, test.state)
			}
			if late := p.off.Counts().LateTotal; late != 0 {
				t.Errorf("got %d late requests, want none", late)
			}
		})
	}
}

// TestOnlyHealthChecksStay sends requests to a standby, and to a gateway outside the sender's boundary.
func TestOnlyHealthChecksStay(t *testing.T) {
	for name, change := range map[string]func(off *Options){
		"standby": func(off *Options) {
			standby := &scriptedActivity{script: []disposition.Facts{standbyFacts}, peer: "on-1"}
			off.Router, off.ActivityOf = routeFunc(here), standby.of
		},
		"outside": func(off *Options) {
			off.Router = routeFunc(func(_ string, client netip.Addr) Route {
				facts := (disposition.Outside | disposition.AnswerElsewhere).If(!client.IsUnspecified())
				return Route{Decision: disposition.Decide(facts, nil), Nodes: []string{"on-1"}}
			})
		},
	} {
		p := newRelayPair(t, backend(t, says("local")), backend(t, says("peer")), func(off, _ *Options) {
			off.IsHealthCheck = isHealthCheck
			change(off)
		})
		for path, want := range map[string]string{"/healthz": "local", "/redeem": "peer"} {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url()+path, nil)
			req.Header.Set(headerProbe, "1")
			if _, got := do(t, h1(t), req); got != want {
				t.Errorf("%s, %s: got %q, want %q", name, path, got, want)
			}
		}
	}
}

func TestRelayIntoBoundaryOmitsLocation(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, func(off, _ *Options) { off.Location = "westus2" })
	for facts, want := range map[disposition.Facts]string{disposition.Disabled: "westus2", disposition.Outside: ""} {
		p.route.set(Route{Decision: disposition.Decide(facts|disposition.AnswerElsewhere, nil), Nodes: []string{"on-1"}})
		_, text := get(t, h1(t), p.url())
		if got := parseSeen(t, text).Arrival; !got.Relayed || got.Via != want {
			t.Errorf("got %+v, want a relay via %q", got, want)
		}
	}
}
