package backend_test

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
)

// balanced builds the pool p. Its members accept every request.
func balanced(t *testing.T, o backend.Options, p backend.Pool) (*backend.Backends, *backend.Target) {
	t.Helper()
	o.Transport = func(backend.TransportOptions) http.RoundTripper { return &trip{do: status(http.StatusOK)} }
	p.Name = "p"
	config := backend.Config{Pools: []backend.Pool{p}}
	for _, m := range p.Members {
		u := fmt.Sprintf("http://192.0.2.%d", m.Backend[0])
		if o.Names != nil {
			u = "http://" + m.Backend + ".example"
		}
		config.Backends = append(config.Backends, single(t, m.Backend, u, nil))
	}
	b := start(t, o)
	return b, find(t, build(t, b, config), "p")
}

// begin sends a request with the given header names and values, and leaves it in
// progress until the response body is closed.
func begin(t *testing.T, target *backend.Target, header ...string) (*backend.Call, *http.Response) {
	t.Helper()
	r, call := get(t, "/"), &backend.Call{}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	explained := target.ExplainRequest(r, netip.MustParseAddr("198.51.100.7"), time.Now())
	res, err := target.Do(r, call)
	if err != nil {
		t.Fatal(err)
	}
	if explained.Chosen != call.Backend || explained.Addr.IsValid() && explained.Addr != call.Addr {
		t.Fatalf("the request went to %s at %v, but the explanation has %s at %v", call.Backend, call.Addr, explained.Chosen, explained.Addr)
	}
	return call, res
}

// owners returns the member that each of n tenants is sent to.
func owners(t *testing.T, target *backend.Target, n int) (out []string) {
	t.Helper()
	for i := range n {
		call, _ := begin(t, target, "X-Tenant", fmt.Sprint("tenant-", i))
		out = append(out, call.Backend)
	}
	return out
}

func TestLeastRequests(t *testing.T) {
	t.Parallel()
	b, p := balanced(t, backend.Options{}, backend.Pool{Balance: backend.LeastRequests, Members: []backend.Member{
		{Backend: "a", Weight: 3}, {Backend: "b", Weight: 1}, {Backend: "c", Weight: 0}, {Backend: "d", Weight: 9, Priority: 1},
	}})
	idle, open := map[string]int{}, map[string][]*http.Response{}
	for range 40 {
		call, res := begin(t, p)
		idle[call.Backend]++
		res.Body.Close()
	}
	if want := map[string]int{"a": 30, "b": 10}; !maps.Equal(idle, want) {
		t.Errorf("one request at a time: got %v, want %v", idle, want)
	}
	for range 40 {
		call, res := begin(t, p)
		open[call.Backend] = append(open[call.Backend], res)
	}
	if len(open["a"]) != 30 || len(open["b"]) != 10 {
		t.Fatalf("got %d and %d requests in progress, want 30 and 10", len(open["a"]), len(open["b"]))
	}
	for _, res := range open["b"] {
		res.Body.Close()
	}
	if got := strings.Join(owners(t, p, 10), ""); got != "bbbbbbbbbb" {
		t.Errorf("after b has finished its requests: got %s, want only b", got)
	}
	b.Probed(map[string]backend.Probe{"b": {Failing: true}})
	if got := strings.Join(owners(t, p, 3), ""); got != "aaa" {
		t.Errorf("while the probes of b fail: got %s, want only a", got)
	}
}

// TestLeastConnections checks that connections count while they are still being opened.
func TestLeastConnections(t *testing.T) {
	t.Parallel()
	dialing := make(chan netip.AddrPort)
	b := start(t, backend.Options{Dial: func(ctx context.Context, _ string, a netip.AddrPort) (net.Conn, error) {
		dialing <- a
		<-ctx.Done()
		return nil, ctx.Err()
	}})
	config := backend.Config{
		Backends: []backend.Backend{single(t, "a", "tcp://192.0.2.1:1", nil), single(t, "b", "tcp://192.0.2.2:2", nil)},
		Pools:    []backend.Pool{pool("p", "a", "b")},
	}
	config.Pools[0].Balance = backend.LeastRequests
	s := build(t, b, config)
	var ports []uint16
	for _, name := range []string{"a", "a", "a", "p", "p", "p"} {
		go find(t, s, name).Dial(t.Context(), backend.Client{})
		ports = append(ports, (<-dialing).Port())
	}
	if want := []uint16{1, 1, 1, 2, 2, 2}; !slices.Equal(ports, want) {
		t.Errorf("got connections to ports %v, want %v", ports, want)
	}
}

func TestHash(t *testing.T) {
	t.Parallel()
	const tenants = 4000
	members := []backend.Member{{Backend: "a", Weight: 1}, {Backend: "b", Weight: 1}, {Backend: "c", Weight: 2}, {Backend: "d", Weight: 9, Priority: 1}}
	hashed := func(members ...backend.Member) (*backend.Backends, *backend.Target) {
		return balanced(t, backend.Options{}, backend.Pool{Balance: backend.Hash, HashHeader: "X-Tenant", SessionCookie: "s", Members: members})
	}
	b, p := hashed(members...)
	before := owners(t, p, tenants)
	for name, want := range map[string]float64{"a": 0.25, "b": 0.25, "c": 0.5, "d": 0} {
		if got := float64(strings.Count(strings.Join(before, ""), name)) / tenants; math.Abs(got-want) > 0.03 {
			t.Errorf("%s got a share of %.3f, want %.2f", name, got, want)
		}
	}
	if got, want := strings.Join(before[:24], ""), "ccbaaaccbbcbacccccacccac"; got != want {
		t.Errorf("got %s, want %s: nodes of all releases must choose the same members", got, want)
	}
	if _, other := hashed(members[3], members[2], members[1], members[0]); !slices.Equal(owners(t, other, tenants), before) {
		t.Error("another node, with the members in another order, chooses differently")
	}

	_, smaller := hashed(members[1:]...)
	after := owners(t, smaller, tenants)
	for i := range before {
		if before[i] != "a" && after[i] != before[i] {
			t.Fatalf("tenant %d moved from %s to %s when a was removed", i, before[i], after[i])
		}
	}
	for name, withdraw := range map[string]func(on bool){
		"disabled": func(on bool) { b.SetOverrides(map[string]backend.Override{"a": {Disabled: on}}) },
		"failing":  func(on bool) { b.Probed(map[string]backend.Probe{"a": {Failing: on}}) },
	} {
		if withdraw(true); !slices.Equal(owners(t, p, 200), after[:200]) {
			t.Errorf("a is %s: the choices differ from those of a pool without it", name)
		}
		if withdraw(false); !slices.Equal(owners(t, p, 200), before[:200]) {
			t.Errorf("a is no longer %s: its tenants did not return", name)
		}
	}

	keyless := map[string]int{}
	for range 8 {
		call, res := begin(t, p)
		keyless[call.Backend]++
		cookie, _, _ := strings.Cut(res.Header.Get("Set-Cookie"), ";")
		if bound, _ := begin(t, p, "X-Tenant", "tenant-0", "Cookie", cookie); bound.Backend != call.Backend {
			t.Errorf("the session cookie of %s led to %s", call.Backend, bound.Backend)
		}
		owners(t, p, 1)
	}
	if want := map[string]int{"a": 2, "b": 2, "c": 4}; !maps.Equal(keyless, want) {
		t.Errorf("without the header: got %v, want %v", keyless, want)
	}
}

// TestHashOfClient checks that requests and connections of one client reach one member,
// whatever their source port.
func TestHashOfClient(t *testing.T) {
	t.Parallel()
	client := netip.MustParseAddr("198.51.100.7")
	config := backend.Config{Pools: []backend.Pool{pool("p", "a", "b", "c")}}
	config.Pools[0].Balance = backend.Hash
	for _, name := range []string{"a", "b", "c"} {
		config.Backends = append(config.Backends, single(t, name, "udp://127.0.0.1:9", nil))
	}
	sessions := find(t, build(t, start(t, backend.Options{}), config), "p")
	_, requests := balanced(t, backend.Options{ClientOf: func(context.Context) netip.Addr { return client }}, config.Pools[0])
	begin(t, requests)
	used := map[string]bool{}
	for port := range uint16(40) {
		c, err := sessions.Dial(t.Context(), backend.Client{Addr: netip.AddrPortFrom(client, port)})
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		var call backend.Call
		if _, err := ask(t, requests, &call); err != nil || call.Backend != c.Backend {
			t.Errorf("%v: the session went to %s, and the request to %s (%v)", client, c.Backend, call.Backend, err)
		}
		used[c.Backend], client = true, client.Next()
	}
	if len(used) != 3 {
		t.Errorf("40 clients reached only %v", used)
	}
}

// TestBalanceOverAddresses checks that the method also chooses among the addresses of one
// member.
func TestBalanceOverAddresses(t *testing.T) {
	t.Parallel()
	node := func(method backend.Balance, addrs ...string) *backend.Target {
		n := &names{}
		n.set("a.example", nil, addrs...)
		_, p := balanced(t, backend.Options{Names: n}, backend.Pool{Balance: method, HashHeader: "X-Tenant", Members: []backend.Member{{Backend: "a"}}})
		return p
	}
	one, other := node(backend.Hash, "192.0.2.1", "192.0.2.2", "192.0.2.3"), node(backend.Hash, "192.0.2.3", "192.0.2.1", "192.0.2.2")
	used := map[netip.AddrPort]bool{}
	for i := range 40 {
		x, _ := begin(t, one, "X-Tenant", fmt.Sprint(i))
		y, _ := begin(t, other, "X-Tenant", fmt.Sprint(i))
		if used[x.Addr] = true; x.Addr != y.Addr {
			t.Errorf("tenant %d: one node chose %v, and the other %v", i, x.Addr, y.Addr)
		}
	}
	if len(used) != 3 {
		t.Errorf("40 tenants reached only %v", used)
	}
	least := node(backend.LeastRequests, "192.0.2.1", "192.0.2.2")
	busy, _ := begin(t, least)
	for range 4 {
		call, res := begin(t, least)
		if res.Body.Close(); call.Addr == busy.Addr {
			t.Errorf("got the busy address %v, want the idle one", call.Addr)
		}
	}
}
