package routing

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// privateFixture is like newFixture, with a client table that has public and unroutable networks.
func privateFixture(t *testing.T, sketch string) *fixture {
	t.Helper()
	const german, american, unroutable = 1, 2, 3
	clients, err := NewClientTable(slices.Values([]Block{
		{netip.MustParsePrefix("10.0.0.0/9"), unroutable},
		{netip.MustParsePrefix("10.128.0.0/9"), american},
		{netip.MustParsePrefix("11.0.0.0/8"), american},
		{netip.MustParsePrefix("81.0.0.0/8"), german},
		{netip.MustParsePrefix("2a00::/16"), german},
		{netip.MustParsePrefix("fc00::/7"), unroutable},
	}), []ClassInfo{
		{Geo: World}, {Geo: "DE", Rank: []LocationID{0, 1}}, {Geo: "US", Rank: []LocationID{1, 0}}, {Geo: World, Unroutable: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	b := newFixture(t, sketch)
	b.s = b.s.WithClients(clients)
	return b
}

func TestUnroutableSubnetUsesResolver(t *testing.T) {
	const (
		near   = "profile p Performance\n a 192.0.2.1 in=eu\n b 192.0.2.2 in=us"
		mapped = "profile p Geographic\n a 192.0.2.1 geo=DE\n b 192.0.2.2 geo=WORLD"
		nested = "profile p Priority\n n >q\nprofile q Geographic\n a 192.0.2.1 geo=DE\n b 192.0.2.2 geo=WORLD"
		ranges = "profile p Subnet\n a 192.0.2.1 subnets=81.0.0.0-81.255.255.255,10.1.0.0-10.1.255.255\n" +
			" c 192.0.2.3 subnets=10.2.0.0-10.2.255.255\n b 192.0.2.2"
	)
	for _, tt := range []struct {
		name, sketch, subnet, resolver, want string
		scope                                uint8
	}{
		{"nearest", near, "10.3.0.0/24", "81.0.0.1", "a", 9},
		{"IPv6 subnet", near, "fd00:1::/56", "81.0.0.1", "a", 7},
		{"IPv6 resolver", mapped, "10.3.0.0/24", "2a00::1", "a", 9},
		{"nested", nested, "10.3.0.0/24", "81.0.0.1", "a", 9},
		{"subnet with a position", mapped, "10.200.0.0/24", "81.0.0.1", "b", 9},
		{"public scope excludes unroutable networks", mapped, "11.0.0.0/24", "81.0.0.1", "b", 8},
		{"unknown public subnet", mapped, "200.0.0.0/24", "81.0.0.1", "b", 1},
		{"range of the resolver", ranges, "10.3.0.0/24", "81.0.0.1", "a", 16},
		{"range of the subnet", ranges, "10.2.0.0/24", "81.0.0.1", "c", 16},
		{"no range but a position", ranges, "10.200.0.0/24", "81.0.0.1", "b", 9},
		{"internal resolver", ranges, "10.3.0.0/24", "10.1.0.53", "b", 16},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := privateFixture(t, tt.sketch)
			s, subnet := b.publish().Exact(), netip.MustParsePrefix(tt.subnet)
			q := &Query{Client: Client{subnet.Addr(), uint8(subnet.Bits())}, Resolver: netip.MustParseAddr(tt.resolver)}
			got := outcomeOf(s, q)
			if !strings.HasSuffix(got.Endpoints[0], "/"+tt.want) || got.Scope != tt.scope {
				t.Errorf("got %v with scope %d, want %s with scope %d", got.Endpoints, got.Scope, tt.want, tt.scope)
			}
			trace := s.Explain(q)
			if !slices.Equal(trace.Outcome.Endpoints, got.Endpoints) || tt.want == "a" && !strings.Contains(trace.String(), tt.resolver) {
				t.Errorf("got the trace\n%vwant %v, and the resolver if it was used", trace, got.Endpoints)
			}
			s.Odds(q, func(c Chance) {
				if !slices.Equal(s.Set(c.Set).IPv4, []netip.Addr{netip.MustParseAddr(got.Addresses[0])}) {
					t.Errorf("got a chance of %v, want only %v", s.Set(c.Set).IPv4, got.Addresses)
				}
			})
		})
	}
}

func TestSteeringKeepsTheScopeOfOtherClients(t *testing.T) {
	for _, sketch := range []string{
		"profile p Performance\n a @eu\n b @us",
		"profile p Geographic\n a @eu geo=DE\n b @us geo=WORLD",
		"profile p Subnet\n a @eu subnets=81.0.0.0-81.255.255.255\n b @us",
	} {
		b := privateFixture(t, sketch)
		scope := func(addr string) uint8 {
			return outcomeOf(b.publish().Exact(), &Query{Client: Client{netip.MustParseAddr(addr), 24}}).Scope
		}
		before := scope("11.0.0.0")
		b.set("p/a=steered:1024")
		if other, moved := scope("11.0.0.0"), scope("81.0.0.0"); other != before || moved != 24 {
			t.Errorf("%q: got scopes %d and %d, want %d and 24", sketch, other, moved, before)
		}
	}
}
