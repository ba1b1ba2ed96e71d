package routing

import (
	"fmt"
	"testing"
)

func TestSteeredAnswers(t *testing.T) {
	testAnswers(t, "profile p Weighted\n a 192.0.2.1\n b 192.0.2.2", "p", []answerTest{
		{"moves clients", "p/a=steered:4096", "de", []string{"b available"}},
		{"not into a drill", "p/a=steered:4096 p/b=drill", "de", []string{"a available"}},
		{"not into a drain", "p/a=steered:4096 p/b=shed:4096", "de", []string{"a available"}},
		{"not to an endpoint that is down", "p/a=steered:4096 p/b=down", "de", []string{"a available"}},
	})
	testAnswers(t, "profile p Priority\n a 192.0.2.1\n b 192.0.2.2", "p", []answerTest{
		{"not to a standby", "p/a=steered:4096", "de", []string{"a available"}},
	})
}

func TestSteeringChoices(t *testing.T) {
	const near, nested = "profile p Performance\n a @eu\n b @us\n c @asia", "profile p Priority\n a >q\n c @asia\nprofile q Performance\n a @eu\n b @us"
	for _, tt := range [][3]string{
		{near, "p/a=steered:4096", "[eu us asia]"},
		{near, "@us=shed:4096", "[eu asia]"},
		{near, "@us=drill @asia=down", "[eu]"},
		{nested, "", "[eu us]"},
		{nested, "@eu=down @us=down", "[asia]"},
	} {
		s := newFixture(t, tt[0]).set(tt[1]).publish()
		ids, _ := s.SteeringChoices(&Query{Client: client(t, "de", 0)}, NoLocation)
		var got []LocationName
		for _, id := range ids {
			got = append(got, s.plan.Locations[id].Name)
		}
		if fmt.Sprint(got) != tt[2] {
			t.Errorf("%q with %q: got %v, want %s", tt[0], tt[1], got, tt[2])
		}
	}
}

func TestSparedClientsKeepTheirEndpoint(t *testing.T) {
	for _, profile := range []string{"Performance\n a @eu\n b @us\n c @asia", "Weighted\n a @eu\n b @us\n c @asia"} {
		normal := newFixture(t, "profile p "+profile).publish()
		b := newFixture(t, "profile p "+profile).set("@eu=down")
		b.st.Endpoints[b.endpointID("p", "b")].Steered = Steered{Slots: Slots, Spared: Slots, Sticky: true}
		s := b.publish()
		for i := range 300 {
			q := Query{Client: client(t, []string{"de", "us", "jp"}[i%3], i/3)}
			usual, got := outcomeOf(normal, &q).Endpoints[0], outcomeOf(s, &q).Endpoints[0]
			if (usual == "US") != (got == "US") || (usual == "US") != (s.plan.Locations[s.UsualLocation(&q)].Name == "us") {
				t.Fatalf("%q: client %v usually gets %s, and now gets %s", profile, q.Client.Addr, usual, got)
			}
		}
	}
}

func BenchmarkUsualLocation(b *testing.B) {
	s := newFixture(b, "profile p Performance\n a @eu\n b @us\n c @asia").publish()
	q := Query{Client: client(b, "de", 0)}
	b.ReportAllocs()
	for b.Loop() {
		s.UsualLocation(&q)
	}
}

func TestStickyShareFollowsSlot(t *testing.T) {
	s := newFixture(t, "profile p Performance\n a @eu\n b @us").set("p/a=steered:2048").publish()
	for i := range 2000 {
		q := Query{Client: Client{Addr: client(t, "de", i%200).Addr}, Draw: Mix(uint64(i))}
		_, slot := s.SteeringChoices(&q, NoLocation)
		if got := outcomeOf(s, &q).Endpoints[0]; (got == "EU") != (slot >= 2048) {
			t.Fatalf("resolver %v in slot %d got %s", q.Client.Addr, slot, got)
		}
	}
}
