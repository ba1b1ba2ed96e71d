package gateway

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/fairshare"
	"meridian/gateway/record"
	"meridian/routing"
)

// hangingServices has a profile for each host. Requests for hosts that begin with "hung" get no response,
// unless they have the header Quick.
type hangingServices struct {
	*relayPair
	t       *testing.T
	hanging chan struct{}
	clients sync.WaitGroup
}

func newHangingServices(t *testing.T, change func(off, on *Options)) *hangingServices {
	t.Helper()
	s := &hangingServices{t: t, hanging: make(chan struct{}, 1)}
	local := roundTrip(func(r *http.Request) (*http.Response, error) {
		if strings.HasPrefix(r.Host, "hung") && r.Header["Quick"] == nil {
			s.hanging <- struct{}{}
			<-t.Context().Done()
		}
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
	})
	s.relayPair = newRelayPair(t, local, local, func(off, on *Options) {
		off.ProfileOf = func(host string) (routing.ProfileName, bool) { return routing.ProfileName(host), false }
		on.ProfileOf = off.ProfileOf
		change(off, on)
	})
	t.Cleanup(s.clients.Wait)
	return s
}

// send returns "hangs", the reason of a refusal, an error message, or "" for a success.
func (s *hangingServices) send(c *http.Client, host string, headers ...string) string {
	result := make(chan string, 1)
	s.clients.Go(func() {
		r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.url(), nil)
		r.Host = host
		for _, name := range headers {
			r.Header.Set(name, "1")
		}
		res, err := c.Do(r)
		if err != nil {
			result <- err.Error()
			return
		}
		res.Body.Close()
		result <- res.Header.Get(headerReason)
	})
	select {
	case <-s.hanging:
		return "hangs"
	case text := <-result:
		return text
	}
}

// fill sends requests until one is refused, and returns how many hang.
func (s *hangingServices) fill(client func(*testing.T) *http.Client, host string, headers ...string) (n int) {
	for ; n < 200; n++ {
		if got := s.send(client(s.t), host, headers...); strings.HasSuffix(got, "overload") {
			break
		} else if got != "hangs" {
			s.t.Fatalf("%s: got %q, want an overload", host, got)
		}
	}
	return n
}

func TestHungServicesLeaveRoom(t *testing.T) {
	connections := func(off, _ *Options) { off.Limits.Connections = 100 }
	for name, c := range map[string]struct {
		client func(*testing.T) *http.Client
		limit  func(off, on *Options)
		want   fairshare.Resource
	}{
		"HTTP1":       {h1, connections, fairshare.Connections},
		"HTTP2":       {h2c, connections, fairshare.Connections},
		"descriptors": {h1, func(off, _ *Options) { off.OpenFiles = 100 }, fairshare.Descriptors},
		"relays":      {h1, func(off, _ *Options) { off.Limits.Relays = 50 }, fairshare.Relays},
		"relay port":  {h1, func(_, on *Options) { on.Limits.Connections = 100 }, fairshare.Connections},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHangingServices(t, c.limit)
			s.send(c.client(t), "healthy")
			for _, host := range []string{"hung1", "hung2", "hung3"} {
				s.fill(c.client, host)
			}
			if got := s.send(c.client(t), "healthy"); got != "" {
				t.Errorf("healthy service: got %q, want a success", got)
			}
			got := append(s.off.shares.Refusals(), s.on.shares.Refusals()...)
			if len(got) != 3 || got[0].Name != "hung1" || got[0].Resource != c.want {
				t.Errorf("got %+v, want three services that are short of %s", got, c.want)
			}
		})
	}
}

// TestFullServiceOverflows fills the share of one service, with and without another gateway to relay to.
func TestFullServiceOverflows(t *testing.T) {
	for name, peers := range map[string][]Peer{"relayed": {{"on-1", "b"}}, "nowhere to go": nil} {
		t.Run(name, func(t *testing.T) {
			full, other := &fixedGate{}, &fixedGate{}
			s := newHangingServices(t, func(off, _ *Options) {
				off.Limits.Connections = 100
				off.GateOf = func(host string) Gate { return map[bool]Gate{true: full, false: other}[host == "hung"] }
				off.Alternatives = func(_ *http.Request, _ Arrival, why disposition.Reason, _ record.CanServe) []Peer {
					if !why.Overflows() {
						t.Errorf("got the reason %q, want one that steering controls", why.Code())
					}
					return peers
				}
			})
			s.route.set(Route{})
			s.send(h1(t), "healthy")
			for len(s.off.shares.Refusals()) == 0 {
				if got := s.send(h1(t), "hung"); got != "hangs" {
					t.Fatalf("got %q, want no refusal at the share", got)
				}
			}
			if s.fill(h1, "hung", "Upgrade") == 0 || s.send(h1(t), "hung", "Quick") != "" {
				t.Error("tunnels must overflow too, and leave room for other requests")
			}
			if got := s.send(h1(t), "healthy"); got != "" {
				t.Errorf("healthy service: got %q, want a success", got)
			}
			if got := s.on.Counts().InFlight; (got > 0) != (peers != nil) || got > 10 {
				t.Errorf("the peer has %d requests, want a few exactly if it is an alternative", got)
			}
			now := time.Now()
			failed, others := full.meters.Take(now, 0).Served.Errors, other.meters.Take(now, 0).Served.Errors
			if want := float64(1 + len(peers)); failed != want || others != 0 {
				t.Errorf("steering got %v errors and %v for the other service, want %v and 0", failed, others, want)
			}
		})
	}
}

func TestFewProbesExceedTheShare(t *testing.T) {
	s := newHangingServices(t, func(off, _ *Options) {
		off.Limits.Connections, off.IsHealthCheck = 100, func(*http.Request) bool { return true }
	})
	s.route.set(Route{})
	s.send(h1(t), "healthy")
	s.fill(h1, "hung")
	if got := s.fill(h1, "hung", headerProbe); got != 16 {
		t.Errorf("got %d probes, want 16", got)
	}
}

func TestHungServiceLeavesStreams(t *testing.T) {
	s := newHangingServices(t, func(off, _ *Options) { off.Limits.Streams = 8 })
	c := h2c(t)
	c.Transport.(*http.Transport).HTTP2 = &http.HTTP2Config{StrictMaxConcurrentRequests: true}
	for i := range 20 {
		if got := s.send(c, "healthy"); got != "" {
			t.Fatalf("after %d hung requests: got %q, want a success", i, got)
		}
		s.send(c, "hung")
	}
}
