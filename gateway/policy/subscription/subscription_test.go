package subscription

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func withKeys(name, primary, secondary string) *Subscription {
	s := &Subscription{Name: name, State: Active, Version: Version{"first": 1}}
	s.Primary.Value, s.Secondary.Value = HashOf(primary), HashOf(secondary)
	return s
}

func TestIndex(t *testing.T) {
	a, b := withKeys("a", "a1", "shared"), withKeys("b", "shared", "b2")
	x := NewIndex([]*Subscription{a, b})
	for key, want := range map[string]*Subscription{"a1": a, "b2": b, "A1": nil, "shared": nil, "": nil, string(a.Primary.Value): nil, strings.Repeat("x", 999): nil} {
		if got, primary := x.Find(key); got != want || primary != (key == "a1") {
			t.Errorf("Find(%.20q): got %v, %t, want %v", key, got, primary, want)
		}
	}
}

func TestParseScope(t *testing.T) {
	const service = "/subscriptions/0/resourceGroups/g/providers/Microsoft.ApiManagement/service/gw"
	for text, want := range map[string]Scope{
		"/apis": AllAPIs, "/": AllAPIs, service + "/": AllAPIs, service + "/products/gold": "/products/gold", "/apis/a": "/apis/a",
		"": "", "/apis/": "", "/products": "", "gold": "", service + "/workspaces/w/apis": "",
	} {
		if got, err := ParseScope(text); got != want || (err != nil) != (want == "") {
			t.Errorf("ParseScope(%q): got %q, %v, want %q", text, got, err, want)
		}
	}
}

// replica is a node in TestRevocationsSurviveMerges.
type replica struct {
	versions []*Subscription
	// seen holds the facts that the node has heard of: "revoked HASH", "suspended STEP" and
	// "lifted STEP".
	seen map[string]bool
}

func (r *replica) add(s *Subscription) {
	if !slices.ContainsFunc(r.versions, func(v *Subscription) bool { return v == s || v.Supersedes(s) }) {
		r.versions = append(slices.DeleteFunc(r.versions, s.Supersedes), s)
	}
}

// TestRevocationsSurviveMerges makes random edits at nodes with wrong clocks that rarely
// synchronize. No node may accept a key once it has heard of its revocation, or of a
// suspension that nobody has knowingly lifted.
func TestRevocationsSurviveMerges(t *testing.T) {
	accepted := 0
	for seed := range uint64(300) {
		random, first := rand.New(rand.NewPCG(seed, 0)), withKeys("s", "1", "2")
		var nodes [3]replica
		for i := range nodes {
			nodes[i] = replica{[]*Subscription{first}, map[string]bool{}}
		}
		for step := range 60 {
			at := random.IntN(len(nodes))
			n, now := &nodes[at], time.Unix(random.Int64N(1000), 0)
			s := *Merge(n.versions)
			rotate := func(f *Field[Hash]) {
				n.seen["revoked "+string(f.Value)] = true
				f.Set(HashOf(NewKey()), now)
			}
			activate := func() {
				s.State = Active
				for i := range step {
					n.seen[fmt.Sprint("lifted ", i)] = n.seen[fmt.Sprint("suspended ", i)]
				}
			}
			switch action := random.IntN(12); {
			case s.Deleted:
				s.Deleted, s.Created = false, After(s.Created, now)
				rotate(&s.Primary)
				rotate(&s.Secondary)
				activate()
			case action == 0:
				rotate(&s.Primary)
				rotate(&s.Secondary)
				s.Delete()
			case action == 1:
				s.State, n.seen[fmt.Sprint("suspended ", step)] = Suspended, true
			case action < 5:
				activate()
			case action < 8:
				rotate(&s.Primary)
			default:
				rotate(&s.Secondary)
			}
			s.Version = s.Version.Next(fmt.Sprint(at))
			n.add(&s)
			from := &nodes[random.IntN(len(nodes))]
			for _, v := range slices.Clone(from.versions) {
				n.add(v)
			}
			for fact, holds := range from.seen {
				n.seen[fact] = n.seen[fact] || holds
			}
			got := Merge(n.versions)
			if got.State != Active {
				continue
			}
			accepted++
			if n.seen["revoked "+string(got.Primary.Value)] || n.seen["revoked "+string(got.Secondary.Value)] {
				t.Fatalf("seed %d, step %d: a revoked key is accepted", seed, step)
			}
			for i := range step + 1 {
				if n.seen[fmt.Sprint("suspended ", i)] && !n.seen[fmt.Sprint("lifted ", i)] {
					t.Fatalf("seed %d, step %d: the suspension of step %d was lost", seed, step, i)
				}
			}
		}
	}
	if accepted < 1000 {
		t.Errorf("got %d active results, want enough to test something", accepted)
	}
}

func BenchmarkFind(b *testing.B) {
	var all []*Subscription
	var keys []string
	for i := range 10_000 {
		keys = append(keys, NewKey())
		all = append(all, withKeys(fmt.Sprint(i), keys[i], NewKey()))
	}
	x := NewIndex(all)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if s, _ := x.Find(keys[i%len(keys)]); s == nil {
			b.Fatal("key not found")
		}
	}
}
