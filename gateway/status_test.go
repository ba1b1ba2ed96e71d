package gateway

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/stats"
)

// TestStatusPaths checks that the status paths describe this gateway, are never
// relayed and need no credentials, also on the relay listener.
// HAProxy's "option httpchk PATH" sends OPTIONS over HTTP/1.0, without a Host header.
func TestStatusPathAcceptsOptions(t *testing.T) {
	t.Parallel()
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, says("app"))})
	for _, want := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		c := sendPrefix(t, g.Addrs()[0], "OPTIONS "+StatusPath+" HTTP/1.0\r\n\r\n")
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		if res.Body.Close(); res.StatusCode != want {
			t.Errorf("got %d, want %d", res.StatusCode, want)
		}
		g.Apply(State{Off: true, Since: time.Now()})
	}
}

func TestStatusPaths(t *testing.T) {
	p := newRelayPair(t, mirror{}, mirror{}, nil)
	check := func(g *Gateway, status int, word string) {
		t.Helper()
		for _, path := range []string{StatusPath, StatusPathShort} {
			res, _ := get(t, h1(t), "http://"+g.Addrs()[0].String()+path)
			if res.StatusCode != status || res.Header.Get("Meridian-Gateway") != word {
				t.Errorf("%s: got %d %q, want %d %q", path, res.StatusCode, res.Header.Get("Meridian-Gateway"), status, word)
			}
		}
	}
	check(p.off, 200, "")
	p.off.Apply(State{Off: true, Since: time.Now()})
	check(p.off, 503, "disabled")
	p.off.Apply(State{})
	check(p.off, 200, "")
	res, _ := get(t, &http.Client{Transport: p.toPeer}, "http://relay"+StatusPath)
	if res.StatusCode != http.StatusOK {
		t.Errorf("over the relay listener: got %d, want 200", res.StatusCode)
	}
	res, err := h1(t).Post(p.url()+StatusPath, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if res.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("POST: got %d, want 405", res.StatusCode)
	}
	if c := p.off.Counts(); c.Outcomes[stats.OutcomeRelayed].Requests != 0 ||
		c.Outcomes[stats.OutcomeStatus].Requests != 7 || c.Outcomes[stats.OutcomeStatus].Errors != 0 {
		t.Errorf("got %+v, want 7 status requests, none relayed, none an error", c.Outcomes)
	}
}

// TestRefusals checks the status and the counters for each refusal reason.
func TestRefusals(t *testing.T) {
	route := newSwitchable(Route{})
	g := start(t, Options{Local: mirror{}, Router: route})
	for reason, want := range map[Reason]struct {
		status int
		retry  bool
		facts  disposition.Facts
	}{
		ReasonNoMatch:      {503, false, noMatch},
		ReasonDrillLoss:    {503, true, disposition.Outage},
		ReasonDirectDenied: {403, false, disposition.DirectDenied},
	} {
		route.set(Route{Decision: routeFor(want.facts).Decision, OffSince: time.Now().Add(-time.Minute)})
		res, _ := get(t, h1(t), "http://"+g.Addrs()[0].String()+"/")
		if res.StatusCode != want.status || res.Header.Get("Meridian-Reason") != string(reason) || (res.Header.Get("Retry-After") != "") != want.retry {
			t.Errorf("got %d %v, want %d %s", res.StatusCode, res.Header, want.status, reason)
		}
		eventually(t, "it is counted", func() bool { return g.Counts().Refused[string(reason)] == 1 })
	}
	late := g.Counts().Late
	if late.Requests != 1 || g.Counts().LateTotal != 2 {
		t.Errorf("got %d late of %d; want 1 of the newest time off, of 2", late.Requests, g.Counts().LateTotal)
	}
	if len(late.Networks) != 1 || late.Networks[0].Prefix != netip.MustParsePrefix("127.0.0.0/24") {
		t.Errorf("got networks %v", late.Networks)
	}
	if q := late.Ages.Quantile(0.5); q < 55*time.Second || q > 65*time.Second {
		t.Errorf("got age %s, want about a minute", q)
	}
}

// TestLeave checks that a leaving gateway reports that, relays for slightly longer
// than the TTL and then stops listening, and that in-flight requests complete.
func TestLeave(t *testing.T) {
	t.Parallel()
	p := newRelayPair(t, mirror{}, backend(t, says("there")), func(off, _ *Options) { off.Limits.Linger = 2 * time.Second })
	client := h1(t)
	get(t, client, p.url())
	left, end := make(chan error, 1), time.Now().Add(2100*time.Millisecond)
	go func() { left <- p.off.Leave(context.Background(), 100*time.Millisecond) }()
	eventually(t, "the status says leaving", func() bool {
		res, _ := get(t, client, p.url()+StatusPath)
		return res.Header.Get("Meridian-Gateway") == "leaving" && res.StatusCode == 503
	})
	p.off.Apply(State{}) // leaving is for good
	requests := 0
	for ; time.Until(end) > 0; requests++ {
		res, err := client.Get(p.url())
		if err != nil && time.Until(end) <= 0 {
			break // it listens no longer
		}
		if err != nil {
			t.Fatalf("%v before the end: %v", time.Until(end), err)
		}
		text, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || string(text) != "there" {
			t.Fatalf("got %q %v while leaving, want it relayed", text, err)
		}
	}
	if err := <-left; err != nil || requests == 0 {
		t.Errorf("got %v after %d requests", err, requests)
	}
	client.CloseIdleConnections()
	if c, err := net.Dial("tcp", p.off.Addrs()[0].String()); err == nil {
		c.Close()
		t.Error("it still listens")
	}
	if err := p.off.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestShutdown checks that in-flight requests complete, and that the rest are aborted
// when the context is done.
func TestShutdown(t *testing.T) {
	begun, end := make(chan struct{}, 2), make(chan struct{})
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun <- struct{}{}
		select {
		case <-end:
		case <-r.Context().Done():
		}
		_, _ = io.WriteString(w, "whole")
	}))})
	var wg sync.WaitGroup
	client := h1(t)
	url := "http://" + g.Addrs()[0].String()
	wg.Go(func() {
		if _, text := get(t, client, url); text != "whole" {
			t.Errorf("got %q, want whole", text)
		}
	})
	<-begun
	close(end)
	if err := g.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	wg.Wait()

	stuck := start(t, Options{Router: routeFunc(here), Local: backend(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		begun <- struct{}{}
		<-r.Context().Done()
	}))})
	wg.Go(func() {
		if res, err := client.Get("http://" + stuck.Addrs()[0].String()); err == nil {
			res.Body.Close()
			t.Errorf("got %d of a request that was cut off", res.StatusCode)
		}
	})
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := stuck.Shutdown(ctx); err == nil {
		t.Error("got nil, want the deadline")
	}
	wg.Wait()
}

// TestStatusBehindBalancer checks that a load balancer keeps the gateways that have to
// relay, and that probes learn whether it has others.
func TestStatusBehindBalancer(t *testing.T) {
	disable := func(g *Gateway) { g.Apply(State{Off: true}) }
	noPlan := func(g *Gateway) { g.Apply(State{Off: true, NoPlan: true}) }
	leave := func(g *Gateway) { g.leave(time.Hour) }
	for name, tc := range map[string]struct {
		change   func(*Gateway)
		siblings bool
		query    string
		status   int
		header   string
	}{
		"disabled":                  {disable, true, "", 200, ""},
		"stopping":                  {leave, true, "", 503, "serving"},
		"stopping without backends": {leave, true, "?deep=1", 503, ""},
		"last to stop":              {leave, false, "", 200, ""},
		"starting":                  {noPlan, true, "", 503, "serving"},
		"first to start":            {noPlan, false, "", 503, ""},
	} {
		g := start(t, Options{
			Local: mirror{}, Router: newSwitchable(Route{}), Deep: func() bool { return false },
			Balanced: func() (bool, bool) { return true, tc.siblings },
		})
		tc.change(g)
		res, _ := get(t, h1(t), "http://"+g.Addrs()[0].String()+StatusPath+tc.query)
		if got := res.Header.Get(headerBalancer); res.StatusCode != tc.status || got != tc.header {
			t.Errorf("%s: got %d %q, want %d %q", name, res.StatusCode, got, tc.status, tc.header)
		}
	}
}
