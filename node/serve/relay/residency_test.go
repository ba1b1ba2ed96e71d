package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/internal/testing/longtest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// regions lists the locations. Every address in region i ends in i+1.
func regions() []string {
	return []string{"westus2", "westeurope", "northeurope", "japaneast", "eastus"}
}

func regionOf(a netip.Addr) string { return regions()[a.As16()[15]-1] }

func regionsDocument() string {
	text := nodetest.Header + "safety: {minEnabledLocations: 0}\nlocations:\n"
	for i, name := range regions() {
		text += fmt.Sprintf("  - {name: %s, gateways: [{name: %[1]s, addresses: [192.0.2.%d%s]}]}\n", name, i+1, strings.Repeat(fmt.Sprintf(", '2001:db8::%d'", i+1), i%2))
	}
	return text + "profiles:\n"
}

// reachablePeers is a cluster in which every node is reachable.
type reachablePeers struct{ Peers }

func (reachablePeers) Connected() bool                   { return true }
func (reachablePeers) Reaches(cluster.NodeID) bool       { return true }
func (reachablePeers) Reachable() []members.Registration { return nil }

func (reachablePeers) Reports() map[cluster.NodeID]members.Report {
	all := map[cluster.NodeID]members.Report{}
	for _, name := range regions() {
		all[cluster.NodeID(name)] = members.Report{}
	}
	return all
}

func routerAt(l *snapshot.Live, here string, leaving bool) *Router {
	rt := New(Options{
		Node: here, Location: routing.LocationName(here), Config: &nodefile.Gateway{}, Clustered: true,
		Live: func() *snapshot.Live { return l }, Peers: reachablePeers{}, Leaving: func() bool { return leaving },
		Steering: func() *steering.Decisions { return &steering.Decisions{} },
	})
	ids := map[string]cluster.NodeID{}
	for _, name := range regions() {
		ids[name] = cluster.NodeID(name)
	}
	rt.SetNodeIDs(ids)
	rt.Follow(l)
	return rt
}

// override returns an operator's override, or that of a drill if mode is set.
func override(o intent.Object, p intent.Property, text, mode string) intent.Held {
	h := intent.Held{Object: o, Property: p, Text: text}
	if mode != "" {
		h.Layer, h.For, h.Detail = intent.Drill, 1<<50, fmt.Appendf(nil, `{"id":"d","mode":%q}`, mode)
	}
	return h
}

func oneOf(rng *rand.Rand, values ...string) string { return values[rng.IntN(len(values))] }

// mapping is the oracle. It holds the locations that the generator has given each code.
type mapping map[string][]string

func (m mapping) boundary(code string) []string {
	continent := map[string]string{"DE": "GEO-EU", "US": "GEO-NA", "JP": "GEO-AS"}[code]
	if own := slices.Concat(m[code], m[continent]); len(own) > 0 {
		return own
	}
	return m["WORLD"]
}

func (m mapping) allows(country, reached, to string) bool {
	var around [][]string
	for code := range m {
		if b := m.boundary(code); slices.Contains(b, reached) {
			around = append(around, b)
		}
	}
	if own := m.boundary(country); around == nil || country != "" {
		return slices.Contains(own, to)
	}
	return !slices.ContainsFunc(around, func(b []string) bool { return !slices.Contains(b, to) })
}

// randomPlan returns a document in which profile has residency and alias nests it.
func randomPlan(rng *rand.Rand, profile string) (string, mapping) {
	m, children := mapping{}, ""
	text := regionsDocument() + fmt.Sprintf(`  - {name: alias, steering: apply, trafficRoutingMethod: Priority, endpoints: [{name: a, profile: %s}]}
  - name: %[1]s
    trafficRoutingMethod: Geographic
    geographic: residency
    noMatch: nodata
    steering: apply
    partialFamilies: %t
    endpoints:
`, profile, rng.IntN(2) == 0)
	for e := range 2 + rng.IntN(5) {
		order := rng.Perm(len(regions()))
		at := []string{regions()[order[0]]}
		target := "location: " + at[0]
		switch rng.IntN(4) {
		case 0:
			target += fmt.Sprintf(", target: 198.51.%d.%d", e, order[0]+1)
		case 1:
			target, at = fmt.Sprintf("profile: c%d", e), append(at, regions()[order[1]])
			children += fmt.Sprintf("  - {name: c%d, trafficRoutingMethod: %s, endpoints: [{name: a, location: %s}, {name: b, location: %s}]}\n",
				e, oneOf(rng, "Performance", "Priority", "Weighted"), at[0], at[1])
		}
		var codes []string
		for _, i := range rng.Perm(6)[:1+rng.IntN(2)] {
			code := []string{"WORLD", "GEO-EU", "DE", "GEO-NA", "US", "JP"}[i]
			m[code], codes = append(m[code], at...), append(codes, code)
		}
		text += fmt.Sprintf("      - {name: e%d, %s, priority: %d, geoMapping: [%s]}\n", e, target, 1+rng.IntN(2), strings.Join(codes, ", "))
	}
	return text + children, m
}

func randomOverrides(rng *rand.Rand, s *configs.Service, profile string) (out []intent.Held) {
	for i, at := range regions() {
		switch mode := oneOf(rng, "", "", "drain", "loss", "outage"); rng.IntN(7) {
		case 0:
			out = append(out, override(intent.LocationObject(at), intent.DisableGateway, snapshot.True, mode))
		case 1:
			out = append(out, override(intent.ProfileLocationObject(profile, at), intent.DisableLocation, snapshot.True, mode))
		case 2:
			out = append(out, override(intent.LocationObject(at), intent.Shed, oneOf(rng, "2048", "4096"), ""))
		case 3:
			out = append(out, override(intent.EndpointObject(profile, fmt.Sprint("e", i)), intent.EndpointStatus, snapshot.Disabled, ""))
		}
	}
	for _, m := range s.Monitors {
		if status := oneOf(rng, "", "", "up", "down"); status != "" {
			out = append(out, override(intent.TargetObject(string(m.ID)), intent.Verdict, status, ""))
		}
	}
	return out
}

// deadBackends has an HTTP and a TCP pool with a member in each region. All connections fail,
// so that a request tries every backend that it may use.
type deadBackends struct {
	*backend.Backends
	dialed chan string
}

func newDeadBackends(t *testing.T, rng *rand.Rand) deadBackends {
	dialed := make(chan string, 100)
	b, err := backend.New(backend.Options{Logger: slog.New(slog.DiscardHandler), Dial: func(_ context.Context, _ string, a netip.AddrPort) (net.Conn, error) {
		dialed <- regionOf(a.Addr())
		return nil, errors.New("refused")
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Shutdown(context.Background()) })
	var c backend.Config
	for _, scheme := range []string{"http", "tcp"} {
		pool := backend.Pool{Name: scheme, Balance: backend.Balance(oneOf(rng, "", "leastRequests", "hash"))}
		for i, at := range regions() {
			c.Backends = append(c.Backends, backend.Backend{Name: scheme + at, Region: at, URL: &url.URL{Scheme: scheme, Host: fmt.Sprintf("127.0.0.%d:1", i+1)}})
			pool.Members = append(pool.Members, backend.Member{Backend: scheme + at, Priority: rng.IntN(3), Weight: 1})
		}
		c.Pools = append(c.Pools, pool)
	}
	if _, err := b.Build(c); err != nil {
		t.Fatal(err)
	}
	b.SetLocations(backend.Locations{Avoided: map[string]bool{oneOf(rng, regions()...): true}})
	return deadBackends{b, dialed}
}

// tried returns the regions that one request or connection for a target is sent to.
func (b deadBackends) tried(ctx context.Context, name string, r record.Restriction) (out []string) {
	if target, _ := b.Live().Find(name); strings.HasPrefix(name, "tcp") {
		target.Dial(ctx, backend.Client{Restriction: r})
	} else {
		req, _ := http.NewRequestWithContext(record.With(ctx, &record.Record{Restriction: r}), http.MethodGet, "/", nil)
		target.Do(req, &backend.Call{Retry: true})
	}
	for len(b.dialed) > 0 {
		out = append(out, <-b.dialed)
	}
	return out
}

func TestNothingLeavesBoundary(t *testing.T) {
	longtest.Mark(t)
	seen := map[string]int{}
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		profile := oneOf(rng, "pay", "contoso")
		document, m := randomPlan(rng, profile)
		l := nodetest.Live(t, document, randomOverrides(rng, nodetest.Compile(t, document).Service, profile)...)
		shares := steering.Shares{}
		for range rng.IntN(4) {
			at := steering.Target{Profile: routing.ProfileName(oneOf(rng, profile, "alias")), Location: routing.LocationName(oneOf(rng, regions()...))}
			shares[at] = routing.Steered{Slots: routing.Slots}
		}
		l.Steer(shares)
		l = withFailedProbes(l, oneOf(rng, regions()...), oneOf(rng, regions()...))
		backends, hosts := newDeadBackends(t, rng), []string{profile + ".gtm.test", "alias.gtm.test"}
		if profile == "contoso" {
			hosts = append(hosts, "unknown.example", "contoso-westeurope-01.regional.gtm.test", "eastus.node.gtm.test")
		}
		for _, c := range [][2]string{{"DE", "194.25.0.1"}, {"DE", "2003::1"}, {"US", "8.8.8.8"}, {"JP", "133.0.0.1"}, {"", "10.0.0.1"}} {
			client := netip.MustParseAddr(c[1])
			check := func(kind, reached string, locations ...string) {
				for _, to := range locations {
					if seen[kind]++; !m.allows(c[0], reached, to) {
						t.Fatalf("seed %d: %s sends client %v from %q to %s\n%s", seed, kind, c, reached, to, document)
					}
				}
			}
			for i := range 8 {
				id, _ := l.ProfileOf(hosts[i/4])
				q, d := routing.Query{Profile: id, Family: routing.Family(i % 2), Client: routing.Client{Addr: client, Bits: uint8(i & 2 * 12)}, Draw: rng.Uint64()}, routing.Decision{}
				if l.Snapshot.Decide(&q, &d); d.Set != routing.NoSet {
					for _, a := range slices.Concat(l.Snapshot.Set(d.Set).IPv4, l.Snapshot.Set(d.Set).IPv6) {
						check("answer "+d.Reason.String(), "", regionOf(a))
					}
				}
			}
			for _, here := range regions() {
				rt, host := routerAt(l, here, rng.IntN(5) == 0), oneOf(rng, hosts...)
				route := rt.Arrive(host, client)
				if check("late relay", here, route.Nodes...); route.Action.MayServe() && c[0] != "" {
					check("served", here, here)
				}
				target := oneOf(rng, "http", "tcp") + oneOf(rng, "", "", oneOf(rng, regions()...))
				check("backend", here, backends.tried(t.Context(), target, rt.Restrict(host, client, ""))...)
				for _, why := range []disposition.Reason{
					disposition.ReasonDisabled, disposition.ReasonStopping, disposition.ReasonNotReady, disposition.ReasonGatewayDown,
					disposition.ReasonNoBackend, disposition.ReasonAvoided, disposition.ReasonFull, disposition.ReasonOutside,
				} {
					for _, p := range rt.Alternatives(host, client, why, func(string, map[string]bool) bool { return true }) {
						check(why.Code(), here, p.Node)
						check("backend after a relay", here, backends.tried(t.Context(), target, routerAt(l, p.Node, false).Restrict(host, client, here))...)
					}
				}
			}
		}
	}
	t.Log(seen)
	if len(seen) != 15 {
		t.Errorf("got %v, want all 15 kinds of decisions", seen)
	}
}

func TestArrivalOutsideBoundary(t *testing.T) {
	const german, pay, serve = "194.25.0.1", "pay.gtm.test", "serve "
	l := nodetest.Live(t, decisionsDocument)
	closed := nodetest.Live(t, decisionsDocument, switchOff("westeurope", "disabled")...)
	for _, c := range []struct {
		live               *snapshot.Live
		host, client, want string
	}{
		{l, pay, german, "relay residency late=false probe= ttl=30s nodes=[westeurope] peers=[westeurope]"},
		{closed, pay, german, "refuse no_match late=false"},
		{l, pay, "133.0.0.1", "refuse no_match late=false"},
		{l, pay, "8.8.8.8", serve},
		{l, pay, "10.0.0.1", serve},
		{l, pay, "0.0.0.0", serve},
		{l, "contoso.gtm.test", german, serve},
	} {
		rt, client := routerAt(c.live, "westus2", false), netip.MustParseAddr(c.client)
		if got := describeRoute(rt, c.host, client); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s from %s: got %q, want %q", c.host, client, got, c.want)
		}
		if n := testing.AllocsPerRun(10, func() { rt.Arrive(c.host, client) }); n != 0 && c.want == serve {
			t.Errorf("%s from %s: got %v allocations, want 0", c.host, client, n)
		}
	}
}

func TestOverrideOfOneProfile(t *testing.T) {
	document := regionsDocument() + `
  - {name: pay, trafficRoutingMethod: Priority, endpoints: [{name: a, location: westus2}, {name: b, location: eastus, target: 198.51.100.5}]}
`
	client := netip.MustParseAddr("8.8.8.8")
	for mode, want := range map[string]record.Access{"": record.Avoided, "drain": record.Avoided, "loss": record.Lost, "outage": record.Lost} {
		l := nodetest.Live(t, document, override(intent.ProfileLocationObject("pay", "westus2"), intent.DisableLocation, snapshot.True, mode))
		west, east := routerAt(l, "westus2", false), routerAt(l, "eastus", false)
		r := west.Arrive("pay.gtm.test", client)
		refused := r.Action == disposition.Refuse
		if !r.Reason.Late() || refused != (want == record.Lost) || !refused && !slices.Equal(r.Nodes, []string{"eastus"}) {
			t.Errorf("mode %q: got %+v for the profile's request", mode, r)
		}
		if got := east.Restrict("pay.gtm.test", client, "").Access("westus2", ""); got != want {
			t.Errorf("mode %q: got access %d, want %d", mode, got, want)
		}
		if got := east.Alternatives("pay.gtm.test", client, disposition.ReasonNoBackend, func(string, map[string]bool) bool { return true }); got != nil {
			t.Errorf("mode %q: got the alternatives %v, want none", mode, got)
		}
		if r := west.Arrive("contoso.gtm.test", client); r.Action != disposition.Serve || east.Restrict("contoso.gtm.test", client, "") != nil {
			t.Errorf("mode %q: got %+v for another service, want it served without a restriction", mode, r)
		}
	}
	rt := routerAt(nodetest.Live(t, document), "westus2", false)
	if n := testing.AllocsPerRun(10, func() { rt.Restrict("pay.gtm.test", client, "") }); n != 0 {
		t.Errorf("got %v allocations without overrides, want 0", n)
	}
}
