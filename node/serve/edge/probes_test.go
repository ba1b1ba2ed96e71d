package edge

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"meridian/gateway/backend"
)

// TestProbeEachAddress has a backend with two addresses, one of which fails its probe.
func TestProbeEachAddress(t *testing.T) {
	t.Parallel()
	port := 0
	for host, state := range map[string]string{"127.0.0.2": "ready", "127.0.0.3": "starting"} {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			t.Skipf("listening on %s: %v", host, err)
		}
		port = l.Addr().(*net.TCPAddr).Port
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, state) })}}
		s.Start()
		defer s.Close()
	}
	ed, apis, inspector := serve(t, twoLocations+fmt.Sprintf(`
profiles:
  - {name: app, trafficRoutingMethod: MultiValue, endpoints: [{name: a, target: 127.0.0.2, alwaysServe: Enabled}, {name: b, target: 127.0.0.3, alwaysServe: Enabled}]}
backends: [{name: app, url: "http://app.gtm.test:%d", probe: {interval: 1s, failures: 1, expectedBody: ready}}]
`, port), []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
	const want = "up map[127.0.0.2:up ok 127.0.0.3:down body] [backend_address_down]"
	for got, deadline := "", time.Now().Add(30*time.Second); got != want; <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got %s, want %s", got, want)
		}
		b, _ := inspector.Backend(t.Context(), "app")
		state, addresses, problems := b.Nodes[0], map[netip.Addr]string{}, []string{}
		for _, a := range state.Addresses {
			if a.Probe != nil {
				addresses[netip.MustParseAddrPort(a.Address).Addr()] = a.Probe.Health + " " + a.Probe.Reason
			}
		}
		for _, problem := range apis.Problems(ed.opts.Live()) {
			problems = append(problems, problem.Code)
		}
		got = fmt.Sprintf("%s %v %v", state.Probe.Health, addresses, problems)
	}
	apis.FollowProbes()
	target, _ := ed.apis.Backends().Find("app")
	for range 4 {
		res, err := target.Do(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), &backend.Call{})
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if string(body) != "ready" {
			t.Errorf("got a response from the address that is %s, want the one that is ready", body)
		}
	}
}
