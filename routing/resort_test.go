package routing

import (
	"net/netip"
	"slices"
	"testing"
)

// TestAnswersHaveTheLikeliestAddress checks a law on random states: whatever the method and the
// nesting, a query gets an address that is as likely to work as any of its family.
func TestAnswersHaveTheLikeliestAddress(t *testing.T) {
	for _, plan := range []string{
		"profile p Priority\n a @us\n b @eu\n c @asia",
		"profile p Weighted\n a @us\n b @eu\n c @asia",
		"profile p Performance\n a @us\n b @eu\n c @asia",
		"profile p Geographic\n a @us geo=WORLD\n b @eu geo=GEO-EU\n c @asia geo=JP",
		"profile p Priority\n a >q\n b @asia\nprofile q Weighted\n a @us\n b @eu",
	} {
		b, random := newFixture(t, plan), newRand(1)
		var snap *Snapshot
		for range 300 {
			chances, best := randomDualStack(b, random.IntN)
			snap = b.s.Publish(b.st, snap)
			for _, f := range []Family{IPv4, IPv6} {
				q := Query{Profile: b.profileID("p"), Family: f, Client: client(t, "de", 0), Draw: random.Uint64()}
				b.query(snap, q) // Explain must agree
				var d Decision
				snap.Decide(&q, &d)
				got := [2][]netip.Addr{snap.Set(d.Set).IPv4, snap.Set(d.Set).IPv6}[f]
				if len(got) == 0 || slices.ContainsFunc(got, func(a netip.Addr) bool { return chances[a] < best[f] }) {
					t.Fatalf("got %v for %s, with the chances %v:\n%s", got, f, chances, snap.Explain(&q))
				}
			}
		}
	}
}

// randomDualStack gives each location a gateway with two addresses of random health. It returns how
// likely each address is to work, and the best value of each family.
func randomDualStack(b *fixture, intN func(int) int) (chances map[netip.Addr]int, best [2]int) {
	chances, resorts := map[netip.Addr]int{}, []Resort{Broken, Unresponsive, Impaired, Held}
	for i := range b.st.Locations {
		var gateways []Gateway
		for f, a := range []netip.Addr{netip.AddrFrom4([4]byte{203, 0, 113, byte(i)}), netip.AddrFrom16([16]byte{0x20, 1, 15: byte(i)})} {
			g := Gateway{Node: "n", Addr: a, Health: Up}
			if chances[a] = intN(len(resorts) + 1); chances[a] < len(resorts) {
				g.Health, g.Detail.Resort = Down, resorts[chances[a]]
			}
			gateways, best[f] = append(gateways, g), max(best[f], chances[a])
		}
		b.gateways(i, gateways...)
	}
	return chances, best
}

// If IPv6 looks down everywhere, the probers may lack it, so a location that is lost must still be avoided.
func TestLostLocationRanksBelowOneThatLacksAFamily(t *testing.T) {
	b := newFixture(t, "profile p Priority\n a @us\n b @eu")
	us, _ := b.s.LocationID("us")
	eu, _ := b.s.LocationID("eu")
	b.gateways(int(us), readGateways(t, "a 203.0.113.1 down, a 2001:db8::1 down")...)
	b.gateways(int(eu), readGateways(t, "b 203.0.113.2 up, b 2001:db8::2 down")...)
	trace := b.publish().Explain(&Query{Family: IPv6, Client: client(t, "de", 0)})
	if !slices.Contains(trace.Outcome.Addresses, "2001:db8::2") {
		t.Errorf("got\n%swant the location that is up", trace)
	}
}

func TestFlattenedNameFailsOverByFamily(t *testing.T) {
	b := newFixture(t, "profile p Priority flatten\n a a.example.\n b b.example.")
	for i, addrs := range [][]string{{"192.0.2.1", "2001:db8::1"}, {"192.0.2.2", "2001:db8::2"}} {
		b.st.Endpoints[i].Addrs = []netip.Addr{netip.MustParseAddr(addrs[0]), netip.MustParseAddr(addrs[1])}
	}
	b.st.Endpoints[0].Detail.FamilyDown[IPv6] = true
	for f, want := range []string{IPv4: "a available", IPv6: "b available"} {
		if got := b.query(b.publish(), Query{Family: Family(f), Client: client(t, "de", 0)}); got != want {
			t.Errorf("%s: got %s, want %s", Family(f), got, want)
		}
	}
}
