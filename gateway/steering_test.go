package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/simnet"
	"meridian/routing"
	"meridian/routing/outlier"
)

// fixedGate gives the same reason for every request that can be moved.
type fixedGate struct {
	Gate
	why    disposition.Facts
	meters outlier.Meters
}

func (g *fixedGate) Admit(_ time.Time, _ netip.Addr, movable, _ bool) disposition.Facts {
	if movable {
		return g.why
	}
	return 0
}

func (*fixedGate) Arrived() {}

func (g *fixedGate) HasRoom(time.Time) bool { return true }

func (g *fixedGate) Repeats() *Repeats { return nil }

func (g *fixedGate) Limited() bool { return false }

func (g *fixedGate) Applies() bool { return true }

func (g *fixedGate) Meters() *outlier.Meters { return &g.meters }

// TestSteering checks that a failing request reaches exactly one backend, and where it is counted.
func TestSteering(t *testing.T) {
	for name, tt := range map[string]struct {
		why                disposition.Facts
		peer, header, want string
		errors             [3]float64 // served here, moved, and served by the peer
	}{
		"admitted":         {0, "on-1", "X-Any", "here", [3]float64{1, 0, 0}},
		"avoided":          {disposition.Avoided, "on-1", "X-Any", "there", [3]float64{0, 1, 1}},
		"full":             {disposition.Full, "on-1", "X-Any", "there", [3]float64{0, 0, 1}},
		"unreachable peer": {disposition.Avoided, "unknown", "X-Any", "here", [3]float64{1, 0, 0}},
		"NTLM":             {disposition.Full, "on-1", "Authorization", "here", [3]float64{1, 0, 0}},
		"probe":            {disposition.Avoided, "on-1", headerProbe, "here", [3]float64{}},
	} {
		t.Run(name, func(t *testing.T) {
			received := make(chan string, 4)
			app := func(name string) http.RoundTripper {
				return backend(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body)
					received <- name + string(body)
					w.WriteHeader(http.StatusInternalServerError)
				}))
			}
			here, there := &fixedGate{why: tt.why}, &fixedGate{why: tt.why}
			p := newRelayPair(t, app("here"), app("there"), func(off, on *Options) {
				off.IsHealthCheck = func(*http.Request) bool { return true }
				off.GateOf, on.GateOf = func(string) Gate { return here }, func(string) Gate { return there }
				off.Alternatives = func(*http.Request, Arrival, disposition.Reason, record.CanServe) []Peer {
					return []Peer{{tt.peer, "b"}}
				}
			})
			p.route.set(Route{})
			r, _ := http.NewRequest(http.MethodPost, p.url(), strings.NewReader(" body"))
			r.Header.Set(tt.header, "NTLM TlRMTVNTUAAB")
			do(t, h1(t), r)
			eventually(t, "the request has ended", func() bool { return p.off.Counts().InFlight+p.on.Counts().InFlight == 0 })
			if len(received) != 1 || <-received != tt.want+" body" {
				t.Errorf("the request did not arrive exactly once, at the backend %s", tt.want)
			}
			now := time.Now()
			own, other := here.meters.Take(now, 0), there.meters.Take(now, 0)
			if got := [3]float64{own.Served.Errors, own.Moved.Errors, other.Received.Errors}; got != tt.errors {
				t.Errorf("got the errors %v, want %v", got, tt.errors)
			}
		})
	}
}

// TestAbandonedUpload checks that a client that leaves counts against a plan only if it has waited for the backend.
func TestAbandonedUpload(t *testing.T) {
	for body, want := range map[string]uint64{"half": 0, "complete": 1} {
		clocktest.Bubble(t, func(t *testing.T) {
			network := simnet.New(1)
			g := start(t, Options{
				Router:    routeFunc(here),
				ProfileOf: func(string) (routing.ProfileName, bool) { return "shop", false },
				Bind: func(string, func() (net.Listener, error)) (net.Listener, error) {
					return network.Host("10.0.0.1").Listen("10.0.0.1:80")
				},
				Local: localFunc(func(r *http.Request) (*http.Response, error) {
					if _, err := io.Copy(io.Discard, r.Body); err != nil {
						return nil, err
					}
					<-r.Context().Done()
					return nil, r.Context().Err()
				}),
			})
			conn, err := network.Host("10.0.0.2").Dial(t.Context(), "10.0.0.1:80")
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 8\r\n\r\n%s", body)
			time.Sleep(2 * time.Second)
			_ = conn.Close()
			time.Sleep(time.Second)
			var bad uint64
			for _, results := range g.Stats().Results("shop") {
				bad += results.TrialCounts().Bad()
			}
			if bad != want {
				t.Errorf("%s body: got %d bad requests, want %d", body, bad, want)
			}
		})
	}
}
