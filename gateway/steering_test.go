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

func TestAbandonedUploadIsNoEvidence(t *testing.T) {
	for body, want := range map[string]float64{"half": 0, "complete": 1} {
		gate := &fixedGate{}
		app := backend(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		}))
		p := newRelayPair(t, app, app, func(off, _ *Options) { off.GateOf = func(string) Gate { return gate } })
		p.route.set(Route{})
		conn, err := net.Dial("tcp", p.off.Addrs()[0].String())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 8\r\n\r\n%s", body)
		eventually(t, "the request has begun", func() bool { return p.off.Counts().InFlight == 1 })
		time.Sleep(1500 * time.Millisecond)
		_ = conn.Close()
		eventually(t, "the request has ended", func() bool { return p.off.Counts().InFlight == 0 })
		if got := gate.meters.Take(time.Now(), 0).Served; got.Requests != want {
			t.Errorf("%s body: got %+v, want %v counted requests", body, got.Totals, want)
		}
	}
}
