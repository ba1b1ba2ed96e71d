package healthprobe

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"
)

// With every protocol, a gateway can recognize a probe and say that it is only disabled.
func TestProbesOfGatewaysAreMarked(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(headerProbe) != "" {
			w.Header().Set("Meridian-Gateway", "disabled")
		}
		http.Error(w, "disabled", http.StatusServiceUnavailable)
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	for _, check := range []Check{{Path: "/app"}, {Protocol: GRPC}} {
		check.Port, check.Timeout = at.Port(), time.Minute
		for _, check.Gateway = range []bool{true, false} {
			if r := NewNetProber(ProberOptions{}).Probe(t.Context(), Target{Addr: at.Addr(), Check: check}); r.OK() != check.Gateway {
				t.Errorf("%s, gateway %t: got %s (%s)", check.Protocol, check.Gateway, r.Reason, r.Detail)
			}
		}
	}
}
