package routing

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// TestPublishHistory applies random changes with Publish and Update, and compares each snapshot
// with one built from scratch.
func TestPublishHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := generatorFromSeed(rapid.Uint64Range(0, 1<<20).Draw(t, "world"))
		st, prev := w.randomState(), (*Snapshot)(nil)
		for range rapid.IntRange(1, 15).Draw(t, "steps") {
			change := w.change(t, st)
			next := w.s.Publish(st, prev)
			if prev != nil && rapid.Bool().Draw(t, "update") {
				next = prev.Update(change)
			}
			fresh := w.s.Publish(st, nil)
			if d := cmp.Diff(endpointStatuses(fresh), endpointStatuses(next)); d != "" {
				t.Fatalf("endpoints differ from a fresh snapshot's: %s", d)
			}
			a, b := next.Exact(), fresh.Exact()
			for range 20 {
				q := w.randomQuery()
				if d := cmp.Diff(outcomeOf(b, q), outcomeOf(a, q)); d != "" {
					t.Fatalf("%+v differs from a fresh snapshot's: %s", *q, d)
				}
				if d := cmp.Diff(b.Answers(q.Profile), a.Answers(q.Profile)); d != "" {
					t.Fatalf("profile %d: answers differ from a fresh snapshot's: %s", q.Profile, d)
				}
				w.testChanged(t, next, prev, q)
			}
			if prev = next; rapid.Bool().Draw(t, "exact") {
				prev = a
			}
		}
	})
}

// testChanged checks that a profile that Changed omits has the same answer as before.
func (w *generator) testChanged(t *rapid.T, next, prev *Snapshot, q *Query) {
	if prev == nil {
		return
	}
	if slices.Contains(next.Changed(prev), q.Profile) {
		return
	}
	if d := cmp.Diff(outcomeOf(prev.Exact(), q), outcomeOf(next.Exact(), q)); d != "" {
		t.Fatalf("%+v: answer differs, but Changed omits the profile: %s", *q, d)
	}
}

// change modifies st and returns the corresponding Change, which may include unchanged entries.
func (w *generator) change(t *rapid.T, st *State) *Change {
	endpoint := rapid.IntRange(0, len(st.Endpoints)-1).Draw(t, "endpoint")
	location := rapid.IntRange(0, len(st.Locations)-1).Draw(t, "location")
	profile := rapid.IntRange(0, len(st.Profiles)-1).Draw(t, "profile")
	sw := Switch(rapid.IntRange(0, 2).Draw(t, "switch"))
	switch rapid.IntRange(0, 8).Draw(t, "change") {
	case 0:
		st.Endpoints[endpoint].Health = Health(sw)
	case 1:
		st.Endpoints[endpoint].Switch = sw
	case 2:
		st.Locations[location].Switch = sw
	case 3:
		st.Profiles[profile] = sw
	case 4:
		st.Endpoints[endpoint].Shed = uint16(rapid.IntRange(0, Slots).Draw(t, "shed"))
	case 5:
		for i := range st.Locations[location].Gateways {
			st.Locations[location].Gateways[i].Health = Health(sw)
		}
	case 6:
		st.Endpoints[endpoint].Addrs = []netip.Addr{v4(rapid.Uint32Range(1, 3).Draw(t, "address"))}
	case 7:
		for i := range st.Locations[location].Gateways {
			st.Locations[location].Gateways[i].Warmup = uint8(rapid.IntRange(0, WarmupSteps-1).Draw(t, "warm-up"))
		}
	case 8:
		st.Locations[location].Units = rapid.IntRange(0, 4*WarmupSteps).Draw(t, "units")
	}
	return &Change{
		Profiles:  map[ProfileID]Switch{ProfileID(profile): st.Profiles[profile]},
		Endpoints: map[EndpointID]EndpointState{EndpointID(endpoint): st.Endpoints[endpoint]},
		Locations: map[LocationID]LocationState{LocationID(location): st.Locations[location]},
	}
}

// generatorFromSeed is like newGenerator, for property tests that have no testing.TB.
func generatorFromSeed(seed uint64) *generator {
	w := &generator{Rand: newRand(seed)}
	w.plan = w.randomPlan()
	w.clients = w.randomClients(len(w.plan.Locations))
	s, err := Build(w.plan, w.clients)
	if err != nil {
		panic(fmt.Sprintf("seed %d: building a random plan: %v", seed, err))
	}
	w.s = s
	return w
}

// TestSetIDsAreStable checks that a SetID keeps its meaning within a generation.
func TestSetIDsAreStable(t *testing.T) {
	b := newFixture(t, everyMethod)
	prev := b.publish()
	meaning := map[SetID]AnswerSet{}
	for _, change := range []string{"", "multi/a=down", "@eu=down", "multi/a=up", "multi/b=off multi/c=down", "@eu=up", "weighted/a=drill", "multi/b=on multi/c=up"} {
		next := b.s.Publish(b.set(change).st, prev)
		if next.Generation() != prev.Generation() {
			t.Fatalf("after %q: generation %d, want %d", change, next.Generation(), prev.Generation())
		}
		for id := range SetID(next.Sets()) {
			set := next.Set(id)
			if was, known := meaning[id]; known {
				if d := cmp.Diff(was, set, cmp.Comparer(func(a, b AnswerSet) bool { return a.key() == b.key() && a.Name == b.Name })); d != "" {
					t.Errorf("after %q: set %d changed: %s", change, id, d)
				}
			}
			meaning[id] = set
		}
		prev = next
	}
}

// TestKnownStateReusesTables checks that returning to a known state makes no new sets or tables.
func TestKnownStateReusesTables(t *testing.T) {
	b := everyMethodFixture(t)
	first := b.publish()
	away := b.s.Publish(b.set("performance/a=down geographic/de=off multi/a=down @eu=down").st, first)
	back := b.s.Publish(b.set("performance/a=up geographic/de=on multi/a=up @eu=up").st, away)
	if back.Sets() != away.Sets() || len(back.proj) != len(away.proj) {
		t.Errorf("got %d sets and %d tables, want the %d and %d there were", back.Sets(), len(back.proj), away.Sets(), len(away.proj))
	}
	if got := back.Changed(first); len(got) != 0 {
		t.Errorf("got profiles %v changed, want none", got)
	}
}

// TestTablesAreBounded overflows the projection cache. This must start a new generation and keep
// the answers correct.
func TestTablesAreBounded(t *testing.T) {
	sketch := "profile p Performance\n"
	for i := range 11 {
		sketch = fmt.Sprintf("location l%d\n%s e%d 192.0.2.%d in=l%d\n", i, sketch, i, i, i)
	}
	sketch += " near 192.0.2.99 in=eu\n"
	b := newFixture(t, sketch)
	var prev *Snapshot
	most, generation := 0, uint64(0)
	for mask := range 1 << 11 {
		for i := range 11 {
			b.st.Endpoints[i].Health = Health(1 + mask>>i&1)
		}
		b.st.Endpoints[11].Health = Health(1 + mask&1)
		prev = b.s.Publish(b.st, prev)
		most = max(most, len(prev.proj))
		if got, want := b.query(prev, Query{Client: client(t, "de", 0)}), b.query(b.publish(), Query{Client: client(t, "de", 0)}); got != want {
			t.Fatalf("state %b: got %q, want %q", mask, got, want)
		}
		generation = max(generation, prev.Generation())
	}
	if most > maxCarriedProjections+1 {
		t.Errorf("got up to %d tables, want at most %d", most, maxCarriedProjections+1)
	}
	if generation == 0 {
		t.Errorf("the generation did not change over %d states", 1<<11)
	}
}

// TestSetsAreBounded keeps changing the addresses of flattened names. The old answer sets must be
// dropped in a new generation.
func TestSetsAreBounded(t *testing.T) {
	sketch := ""
	for i := range 20 {
		sketch += fmt.Sprintf("profile p%d Priority flatten\n", i)
		for j := range MaxEndpoints {
			sketch += fmt.Sprintf(" e%d www.example.\n", j)
		}
	}
	b := newFixture(t, sketch)
	var prev *Snapshot
	for round := range 30 {
		for i := range b.st.Endpoints {
			b.st.Endpoints[i].Addrs = append(b.st.Endpoints[i].Addrs[:0:0], v4(uint32(round<<16+i)))
		}
		next := b.s.Publish(b.st, prev)
		if n := next.Sets(); n > maxCarriedSets+2*len(b.st.Endpoints) {
			t.Fatalf("round %d: got %d sets, want at most %d", round, n, maxCarriedSets+2*len(b.st.Endpoints))
		}
		for id := range 20 {
			o := outcomeOf(next, &Query{Profile: ProfileID(id)})
			if want := v4(uint32(round<<16 + id*MaxEndpoints)).String(); len(o.Addresses) != 1 || o.Addresses[0] != want {
				t.Fatalf("round %d: profile %d: got %v, want %s", round, id, o.Addresses, want)
			}
		}
		if prev != nil {
			if got := next.Changed(prev); len(got) != 20 {
				t.Errorf("round %d, generation %d after %d: got %d profiles changed, want all 20", round, next.Generation(), prev.Generation(), len(got))
			}
		}
		prev = next
	}
	if prev.Generation() == 0 {
		t.Errorf("the generation did not change")
	}
}

// TestChangedAcrossGenerations checks that Changed is not misled by a reused SetID. The profile
// "still" keeps the first ID, but changes its address just as IDs are reassigned.
func TestChangedAcrossGenerations(t *testing.T) {
	sketch := "profile still Priority flatten\n e www.example.\n"
	for i := range 50 {
		sketch += fmt.Sprintf("profile p%d Priority flatten\n", i)
		for j := range MaxEndpoints {
			sketch += fmt.Sprintf(" e%d www.example.\n", j)
		}
	}
	b := newFixture(t, sketch)
	fill := func(round int) {
		for i := range b.st.Endpoints {
			b.st.Endpoints[i].Addrs = append(b.st.Endpoints[i].Addrs[:0:0], v4(uint32(round<<16+i)))
		}
		b.st.Endpoints[0].Addrs[0] = v4(1)
	}
	fill(0)
	prev := b.publish()
	for round := 1; round < 20; round++ {
		fill(round)
		next := b.s.Publish(b.st, prev)
		if next.Generation() != prev.Generation() {
			b.st.Endpoints[0].Addrs[0] = v4(2)
			next = b.s.Publish(b.st, prev)
			if got := next.Changed(prev); len(got) != 51 {
				t.Errorf("round %d: got %d profiles changed, want all 51", round, len(got))
			}
			return
		}
		prev = next
	}
	t.Errorf("the generation did not change")
}

func TestSize(t *testing.T) {
	b := newFixture(t, everyMethod)
	snap := b.publish()
	got := snap.Size()
	if got.Profiles != len(b.s.Plan().Profiles) || got.Endpoints != len(b.st.Endpoints) || got.Blocks != b.s.Clients().Len() || got.Classes != 8 || got.Sets != snap.Sets() {
		t.Errorf("got %+v", got)
	}
	if got.Projections == 0 || got.Exact != 0 {
		t.Errorf("published: got %d tables, %d exact; want some and none", got.Projections, got.Exact)
	}
	if got := snap.Exact().Size(); got.Exact != got.Projections {
		t.Errorf("exact: got %d of %d", got.Exact, got.Projections)
	}
}
