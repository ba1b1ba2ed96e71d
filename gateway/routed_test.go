package gateway

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/clientconn"
	"meridian/gateway/disposition"
)

// startBackup starts a gateway whose only address is a backup.
func startBackup(t *testing.T, router Router) (url string, b *clientconn.Backup) {
	b = &clientconn.Backup{}
	g := start(t, Options{Router: router, Local: backend(t, says("yes")), Location: "westeurope", Routed: Routed{
		Backups: map[netip.Addr]*clientconn.Backup{netip.MustParseAddr("127.0.0.1"): b},
	}})
	return "http://" + g.Addrs()[0].String(), b
}

func TestBackupDoesNotImpersonate(t *testing.T) {
	url, _ := startBackup(t, routeFunc(here))
	for _, tt := range []struct {
		host, path string
		probe      bool
		status     int
		backup     string
	}{
		{"www.test", "/orders", false, http.StatusOK, ""},
		{"www.test", "/orders", true, http.StatusServiceUnavailable, "westeurope"},
		{"www.test", StatusPath, false, http.StatusServiceUnavailable, "westeurope"},
		{"www.test", StatusPathShort, false, http.StatusServiceUnavailable, "westeurope"},
	} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url+tt.path, http.NoBody)
		if req.Host = tt.host; tt.probe {
			req.Header.Set(headerProbe, "1")
		}
		if res, _ := do(t, h1(t), req); res.StatusCode != tt.status || res.Header.Get(headerBackup) != tt.backup {
			t.Errorf("%+v: got %d from backup %q", tt, res.StatusCode, res.Header.Get(headerBackup))
		}
	}
}

func TestBackupFollowsTheRules(t *testing.T) {
	for facts, want := range map[disposition.Facts]Reason{
		disposition.Inactive:                             ReasonNoActive,
		disposition.Disabled | disposition.AnswerNoMatch: ReasonNoMatch,
	} {
		url, _ := startBackup(t, newSwitchable(routeFor(facts)))
		if res, body := get(t, h1(t), url); res.Header.Get(headerReason) != string(want) {
			t.Errorf("got %d %q, want the refusal %s", res.StatusCode, body, want)
		}
	}
}

func TestAddressMovesBeforeListenersClose(t *testing.T) {
	for _, covered := range []bool{false, true} {
		var g *Gateway
		withdrawn := false
		withdraw := func(context.Context) {
			withdrawn = true
			if res, body := get(t, h1(t), "http://"+g.Addrs()[0].String()); body != "yes" || !res.Close {
				t.Errorf("while the route moves: got %q and close %t, want a response that closes", body, res.Close)
			}
		}
		g = start(t, Options{
			Router: routeFunc(here), Local: backend(t, says("yes")), Limits: Limits{Linger: time.Millisecond},
			Routed: Routed{Covered: func() bool { return covered }, Withdraw: withdraw},
		})
		if err := g.Leave(t.Context(), 0); err != nil || withdrawn != covered {
			t.Errorf("covered %t: got error %v and withdrawn %t", covered, err, withdrawn)
		}
	}
}

func TestAddressAndListenersStayForALongRequest(t *testing.T) {
	t.Parallel()
	var finished atomic.Bool
	begun, finish := make(chan struct{}), make(chan struct{})
	slow := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/long" {
			close(begun)
			<-finish
		}
	})
	withdrawn := false
	g := start(t, Options{
		Router: routeFunc(here), Local: backend(t, slow), Limits: Limits{Linger: time.Millisecond},
		Routed: Routed{Covered: func() bool { return true }, Withdraw: func(context.Context) { withdrawn = finished.Load() }},
	})
	url := "http://" + g.Addrs()[0].String()
	var tasks sync.WaitGroup
	tasks.Go(func() { get(t, h1(t), url+"/long") })
	<-begun
	tasks.Go(func() { _ = g.Leave(t.Context(), 0) })
	<-time.After(handOverTime + time.Second)
	if res, _ := get(t, h1(t), url); res.StatusCode != http.StatusOK {
		t.Errorf("a late client got %d", res.StatusCode)
	}
	finished.Store(true)
	close(finish)
	if tasks.Wait(); !withdrawn {
		t.Error("the address did not move, or moved before the request had ended")
	}
}
