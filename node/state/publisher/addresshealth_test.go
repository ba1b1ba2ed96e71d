package publisher

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// twoAddresses is a network in which every name has two addresses, and only the first
// accepts connections.
type twoAddresses struct{}

func (twoAddresses) LookupAddrs(context.Context, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}, nil
}

func (twoAddresses) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "192.0.2.1:") {
		return nil, syscall.ECONNREFUSED
	}
	c, other := net.Pipe()
	return c, other.Close()
}

// TestDownAddressLeavesAnswers checks flattened endpoints and gateways.
func TestDownAddressLeavesAnswers(t *testing.T) {
	g := compiled(t, head+`
locations: [{name: westus2, gateways: [{name: lb, addresses: [lb.example.net]}]}]
profiles:
  - {name: contoso, flatten: true, monitorConfig: {protocol: TCP}}
  - {name: shop, trafficRoutingMethod: Priority, flatten: true, monitorConfig: {protocol: TCP}, endpoints: [{name: a, target: A.example.net}]}
  - {name: alias, trafficRoutingMethod: Priority, monitorConfig: {protocol: TCP}, endpoints: [{name: a, target: a.example.net}]}
`, nil)
	targets := g.Targets()
	for _, target := range targets {
		if want := target.ID != "alias/a"; target.EachAddress != want {
			t.Errorf("%s: got EachAddress %t, want %t", target.ID, target.EachAddress, want)
		}
	}
	clocktest.Bubble(t, func(t *testing.T) {
		m := must[*healthprobe.Monitor](t)(healthprobe.New(healthprobe.Options{
			Node: "n", Location: "here", Prober: healthprobe.NewNetProber(healthprobe.ProberOptions{Resolver: twoAddresses{}, Dialer: twoAddresses{}}),
		}))
		defer m.Shutdown(context.Background())
		if err := m.SetTargets(targets); err != nil {
			t.Fatal(err)
		}
		m.Start()
		s := newTestPublisher(t)
		s.Start(s.hooks)
		defer s.Stop()
		s.UpdateVoters([]routing.LocationName{"here"}, nil)
		s.Apply(g, true, "", nil)
		both, _ := twoAddresses{}.LookupAddrs(t.Context(), "")
		for _, name := range g.FlattenedNames() {
			s.UpdateAddresses(name, resolver.Answer{Addrs: both})
		}
		check := func(when string, want []netip.Addr) {
			s.Flush()
			l := s.Load()
			endpoint, _ := l.Structure.EndpointID("shop", "a")
			if got := l.Snapshot.EndpointState(endpoint).Addrs; !slices.Equal(got, want) {
				t.Errorf("%s: the endpoint has %v, want %v", when, got, want)
			}
			if got := l.Snapshot.LocationState(0).HostAddrs["lb.example.net."]; !slices.Equal(got, want) {
				t.Errorf("%s: the gateway has %v, want %v", when, got, want)
			}
		}
		check("before the probes", both)
		time.Sleep(5 * time.Minute)
		s.ObserveLocal(m.Row(), func(*healthprobe.Quorum) {})
		check("after the probes", both[:1])
	})
}
