package routing

import (
	"fmt"
	"net/netip"
	"testing"
)

const residencySketch = `profile p Geographic residency
 a 192.0.2.1 geo=GEO-EU
 b 192.0.2.2 geo=GEO-EU
 c 192.0.2.3 geo=DE
 w 192.0.2.4 geo=WORLD`

func TestResidencyAnswers(t *testing.T) {
	for _, tt := range []struct{ state, client, want string }{
		{"", "de", "[p/c] available"},
		{"p/c=down", "de", "[p/a] available"},
		{"p/c=off p/a=drill", "de", "[p/b] available"},
		{"p/c=off p/a=down p/b=drill", "de", "[p/b] drill"},
		{"p/c=off p/a=down p/b=down", "de", "[p/a] fail_open"},
		{"p/c=off p/a=off p/b=off", "de", "[] no_match"},
		{"p/c=off p/a=off p/b=off", "us", "[p/w] available"},
		{"p/c=off p/a=off p/b=off p/w=off", "de", "[] no_match"},
		{"p/w=down", "us", "[p/w] fail_open"},
		{"p=off", "de", "[] off"},
	} {
		s := newFixture(t, residencySketch).set(tt.state).publish()
		q, d := Query{Client: client(t, tt.client, 24)}, Decision{}
		s.Decide(&q, &d)
		if got := fmt.Sprint(outcomeOf(s, &q).Endpoints, d.Reason); got != tt.want {
			t.Errorf("%q, client %s: got %s, want %s", tt.state, tt.client, got, tt.want)
		}
	}
}

func TestResidencySharesEqualPriorities(t *testing.T) {
	b := newFixture(t, "profile p Geographic residency\n a 192.0.2.1 geo=GEO-EU priority=2\n b 192.0.2.2 geo=GEO-EU priority=1\n c 192.0.2.3 geo=GEO-EU priority=1\n w 192.0.2.4 geo=WORLD priority=1")
	b.among("p", "de", "b available", "c available")
}

func TestBackendNameWithinBoundary(t *testing.T) {
	b := newFixture(t, "profile p Geographic residency\n a @eu geo=GEO-EU\n b @us geo=WORLD\nprofile q Priority\n a @eu\n b @us")
	p, us := b.profileID("p"), client(t, "us", 0).Addr
	europe := b.s.Boundary(p, netip.IPv4Unspecified(), "eu")
	if !b.s.StaysWithin(europe, p, "eu") || b.s.StaysWithin(europe, b.profileID("q"), "eu") {
		t.Errorf("want only p to stay within %v", europe.Locations)
	}
	network, _ := us.Prefix(24)
	if got, ok := b.s.ResidentClient(p, network, "eu"); !ok || b.s.Boundary(p, got.Addr(), "").Code != "GEO-EU" {
		t.Errorf("got %v, %t, want a European network", got, ok)
	}
	if n := testing.AllocsPerRun(10, func() { b.s.Boundary(p, us, "eu") }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}
