package healthprobe

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// One response gives each service its own result, and no target counts a response twice.
func TestSharedProbe(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 { // later responses name no service
			w.Header().Set(headerUnhealthy, "aaaa,cccc")
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	var targets []Target
	for _, service := range []string{"", "aaaa", "bbbb"} {
		check := Check{Port: at.Port(), Path: "/", Interval: time.Minute, Timeout: time.Minute, Gateway: true}
		targets = append(targets, Target{ID: TargetID("t" + service), Addr: at.Addr(), Check: check, Service: service})
	}
	Share(targets)
	p := &SharingProber{NetProber: NewNetProber(ProberOptions{})}
	for round, want := range [][]bool{{true, false, true}, {false, false, false}} {
		var probes sync.WaitGroup
		for i, target := range targets {
			probes.Go(func() {
				if r := p.Probe(t.Context(), target); r.OK() != want[i] {
					t.Errorf("round %d, %s: got %s (%s), want success: %t", round, target.ID, r.Reason, r.Detail, want[i])
				}
			})
		}
		if probes.Wait(); int(requests.Load()) != round+1 {
			t.Fatalf("got %d requests after round %d, want one for each round", requests.Load(), round)
		}
	}
}
