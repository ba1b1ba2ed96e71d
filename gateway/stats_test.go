package gateway

import (
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"meridian/gateway/stats"
)

// statusRefusal is an Options.Local that refuses each request with the status in its path.
type statusRefusal struct{ status int }

func (statusRefusal) RoundTrip(r *http.Request) (*http.Response, error) {
	status, _ := strconv.Atoi(r.URL.Path[1:])
	return nil, statusRefusal{status}
}

func (statusRefusal) Error() string { return "refused" }

func (s statusRefusal) Refusal() (int, string, time.Duration, []byte, string) {
	return s.status, "test", 0, nil, ""
}

// TestClientCounts checks that a refused request counts once, where its client sent it.
func TestClientCounts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	peers := &peerMap{}
	peers.add(t, "serving", l.Addr().String())
	serving := start(t, Options{Local: statusRefusal{}, Peers: peers, Relays: l, Node: "serving", Router: routeFunc(here)})
	relaying := start(t, Options{
		Local: mirror{}, Peers: peers, Node: "relaying",
		Router: routeFunc(func(string, netip.Addr) Route { return lateRoute("z", "serving") }),
	})
	for _, g := range []*Gateway{relaying, serving} {
		for _, path := range []string{"/401", "/404", "/500"} {
			get(t, h1(t), "http://"+g.Addrs()[0].String()+path)
		}
	}
	eventually(t, "each gateway has counted its own clients", func() bool {
		r, s := relaying.Counts(), serving.Counts()
		return r.Clients == stats.ClientCounts{Requests: 3, Rejected: 2} && r.Outcomes[stats.OutcomeRelayed].Errors == 1 &&
			s.Clients == stats.ClientCounts{Requests: 3, Rejected: 2, Refused: 1}
	})
}
