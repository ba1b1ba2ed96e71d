package election

import (
	"math/rand/v2"
	"testing"

	"meridian/routing"
)

func TestMergingClaimsIsASemilattice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	sets := []Locations{"", "a", "b", "a b", "b c"}
	draw := func() Claim {
		return Claim{random.Uint64N(3), sets[random.IntN(len(sets))], sets[random.IntN(len(sets))], random.IntN(2) == 0, random.IntN(2) == 0}
	}
	for range 1000 {
		a, b, c := draw(), draw(), draw()
		if a.merge(a) != a || a.merge(b) != b.merge(a) || a.merge(b).merge(c) != a.merge(b.merge(c)) {
			t.Fatalf("the order of merging %+v, %+v and %+v matters", a, b, c)
		}
	}
}

func TestClaimsDeposeWhatTheyReplace(t *testing.T) {
	base := Record{Location: "a", Deposed: "c", Closed: 3, Fenced: true, Switchover: Switchover{To: "b"}}
	for name, c := range map[string]struct {
		claim    Claim
		location routing.LocationName
		deposed  Locations
		open     bool
	}{
		"activation":             {Claim{Generation: 1, Locations: "b"}, "b", "a c", true},
		"of the active location": {Claim{Generation: 1, Locations: "a"}, "a", "c", true},
		"of a deposed location":  {Claim{Generation: 1, Locations: "c"}, "c", "a", true},
		"rivals":                 {Claim{Generation: 1, Locations: "a b"}, "", "c", true},
		"without singleActive":   {Claim{Generation: 1, Lapsed: true}, "", "", true},
		"the database moves":     {Claim{Generation: 1, Locations: "b", ByDatabase: true}, "b", "", true},
		"a second primary":       {Claim{1, "a", "b", true, false}, "a", "b", false},
	} {
		got := base.withClaim(c.claim)
		if got.Location != c.location || got.Deposed != c.deposed || (got.Closed == 0) != c.open || got.Fenced == c.open {
			t.Errorf("%s: got %+v, want %q with %q deposed, open: %t", name, got, c.location, c.deposed, c.open)
		}
	}
}

func TestOnlyAChangeOfThePresentVersionApplies(t *testing.T) {
	voters := []Voter{{1, "a", "a"}, {2, "b", "b"}, {3, "c", "c"}}
	s := State{Voters: voters}.Apply(Records{"www": {Location: "a", Fenced: true}})
	s = s.Apply(Records{"www": {Location: "b"}})
	if got, want := s.Records["www"], (Record{Version: 1, Location: "a", Fenced: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := s.WithVoters(voters[:2]).Records["www"]; got.Fenced {
		t.Errorf("with two locations: got %+v, want no reliance on leases", got)
	}
}

func TestMigrate(t *testing.T) {
	for old, want := range map[string]Record{
		`{"term":1,"location":"a","cause":"first","failback":{"revision":2}}`: {Version: 1, Location: "a", Cause: CauseFirst},
		`{"term":2,"location":"b","previous":"a","cause":"down"}`: {
			Version: 2, Location: "b", Previous: "a", Cause: CauseDown, Deposed: "a",
		},
		`{"term":2,"location":"b","previous":"a","cause":"down","failback":{"revision":4}}`: { // it was released
			Version: 2, Location: "b", Previous: "a", Cause: CauseDown,
		},
		`{"term":2,"location":"b","previous":"a","cause":"withdrawn","failback":{"revision":2,"deposed":"c"}}`: {
			Version: 2, Location: "b", Previous: "a", Cause: CauseWithdrawn, Deposed: "a c",
		},
		`{"term":3,"location":"b","cause":"switchover","failback":{"revision":2,"preferred":"b","over":"a"}}`: {
			Version: 3, Location: "b", Cause: CauseSwitchover, Top: "a",
		},
		`{"term":9,"location":"b","cause":"forced","pinned":true}`: {
			Version: 9, Location: "b", Cause: CauseForced, Claim: Claim{Generation: firstGeneration, Locations: "b"},
		},
	} {
		saved, err := Migrate([]byte(`{"www":` + old + `}`))
		if got := saved.State.Records["www"]; got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", old, got, err, want)
		}
	}
}
