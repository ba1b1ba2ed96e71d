package gateway

import (
	"net/http"
	"testing"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
)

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
				off.Router = newSwitchable(test.route)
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
