package routing

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAlternatives(t *testing.T) {
	const (
		nearest = "profile p Performance\n a @eu\n b @us\n c @asia"
		mapped  = "\n a @eu geo=GEO-EU\n b @us geo=WORLD"
	)
	for _, tt := range []struct{ name, sketch, state, client, want string }{
		{"nearest first", nearest, "", "jp", "asia us eu"},
		{"down", nearest, "@us=down", "de", "eu asia"},
		{"disabled and drilled", nearest, "@us=off @asia=drill", "de", "eu"},
		{"disabled endpoint", nearest, "p/b=off", "de", "eu asia"},
		{"all down", nearest, "@eu=down @us=down @asia=down", "de", ""},
		{"only the profile", "profile p Priority\n a @asia\n b 192.0.2.1\n c @eu", "", "de", "asia eu"},
		{"geographic", "profile p Geographic" + mapped, "", "de", "eu us"},
		{"strict", "profile p Geographic strict" + mapped, "", "de", "eu"},
		{"strict and down", "profile p Geographic strict" + mapped, "@eu=down", "de", ""},
		{"strict, DNS saw another address", "profile p Geographic strict" + mapped, "", "us", ""},
		{"strict child", "profile p Priority\n a >q\n b @asia\nprofile q Geographic strict" + mapped, "", "de", "eu"},
		{"within a strict mapping", "profile p Geographic strict\n a >q geo=GEO-EU\n b @us geo=WORLD\nprofile q Priority\n a @eu\n b @asia", "", "de", "eu asia"},
	} {
		b := newFixture(t, tt.sketch).set(tt.state)
		eu, _ := b.s.LocationID("eu")
		var names []string
		for _, id := range b.publish().Alternatives(b.profileID("p"), client(t, tt.client, 0).Addr, eu) {
			names = append(names, string(b.s.plan.Locations[id].Name))
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAlternativesByFamily(t *testing.T) {
	const (
		priority = "profile p Priority partial\n a @eu\n b @us\n c @asia"
		strict   = "profile p Geographic strict partial\n a @eu geo=GEO-EU\n b @us geo=WORLD"
	)
	for _, tt := range []struct{ sketch, client, want string }{
		{priority, "de", "eu asia us"},
		{priority, "2001:db8:1::1", "us eu asia"},
		{strict, "de", "eu"},
		{strict, "2001:db8:1::1", "eu"},
	} {
		b := newFixture(t, tt.sketch)
		us, _ := b.s.LocationID("us")
		b.gateways(int(us), Gateway{Node: "node1", Addr: netip.MustParseAddr("2001:db8::1"), Health: Up})
		var names []string
		for _, id := range b.publish().Alternatives(b.profileID("p"), client(t, tt.client, 0).Addr, NoLocation) {
			names = append(names, string(b.s.plan.Locations[id].Name))
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%q, client %s: got %q, want %q", tt.sketch, tt.client, got, tt.want)
		}
	}
}

func TestFirstAlternativeIsTheAnswer(t *testing.T) {
	for seed := range uint64(200) {
		w := newGenerator(t, seed)
		s := w.s.Publish(w.randomState(), nil)
		for range 50 {
			q, d := w.randomQuery(), Decision{}
			q.Client.Bits, q.NoExploration = uint8(q.Client.Addr.BitLen()), true
			q.Family, q.Resolver = q.Client.Family(), netip.Addr{} // a gateway does not know the resolver
			s.Decide(q, &d)
			got := s.Alternatives(q.Profile, q.Client.Addr, NoLocation)
			if d.Set == NoSet || d.Reason != ReasonAvailable {
				continue
			}
			if want := s.Set(d.Set).Location; want != NoLocation && s.locations[want].Switch == On && (len(got) == 0 || got[0] != want) {
				t.Fatalf("seed %d, %+v: got %v, want %d first", seed, q, got, want)
			}
		}
	}
}
