package routing

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/internal/testing/longtest"
)

// TestDecideMatchesEval compares the lookup tables with eval on a million random cases.
func TestDecideMatchesEval(t *testing.T) {
	longtest.Mark(t)
	const worlds, states, queries = 200, 10, 500
	for seed := range uint64(worlds) {
		w := newGenerator(t, seed)
		var snap *Snapshot
		for range states {
			snap = w.s.Publish(w.randomState(), snap)
			if w.IntN(2) == 0 {
				snap = snap.Exact()
			}
			for range queries {
				q := w.randomQuery()
				var d Decision
				snap.Decide(q, &d)
				if set, reason := w.oracle(snap, q); d.Set != set || d.Reason != reason {
					t.Fatalf("seed %d: %+v: Decide: set %d, %v; eval: set %d, %v\n%v", seed, *q, d.Set, d.Reason, set, reason, snap.Explain(q))
				}
			}
		}
	}
}

// outcomeOf returns a decision in a form that can be compared across snapshots.
func outcomeOf(s *Snapshot, q *Query) Outcome {
	var d Decision
	s.Decide(q, &d)
	o := Outcome{TTL: d.TTL, Scope: d.Scope, Reason: d.Reason, Explored: d.Explored}
	if d.Set != NoSet {
		s.describe(&o, s.Set(d.Set))
	}
	return o
}

// endpointStatuses formats the status and tier of every endpoint.
func endpointStatuses(s *Snapshot) (out []string) {
	for id := range EndpointID(s.endpointCount) {
		out = append(out, s.EndpointStatus(id).String()+", "+s.EndpointTier(id).String())
	}
	return out
}

// TestPublishIsStateless checks that answers do not depend on the previous snapshot.
func TestPublishIsStateless(t *testing.T) {
	longtest.Mark(t)
	for seed := range uint64(300) {
		w := newGenerator(t, seed)
		x := w.randomState()
		var prev *Snapshot
		for range 4 {
			prev = w.s.Publish(w.randomState(), prev)
		}
		got, want := w.s.Publish(x, prev).Exact(), w.s.Publish(x, nil).Exact()
		if d := cmp.Diff(endpointStatuses(want), endpointStatuses(got)); d != "" {
			t.Fatalf("seed %d: statuses differ: %s", seed, d)
		}
		for range 200 {
			q := w.randomQuery()
			if d := cmp.Diff(outcomeOf(want, q), outcomeOf(got, q)); d != "" {
				t.Fatalf("seed %d: %+v: after others, compared with alone: %s", seed, *q, d)
			}
		}
	}
}

func TestPublishDoesNotModifyPrevious(t *testing.T) {
	for seed := range uint64(100) {
		w := newGenerator(t, seed)
		first := w.s.Publish(w.randomState(), nil)
		var queries []*Query
		var before []Outcome
		for range 100 {
			q := w.randomQuery()
			queries, before = append(queries, q), append(before, outcomeOf(first, q))
		}
		a, b := w.s.Publish(w.randomState(), first), w.s.Publish(w.randomState(), first)
		w.s.Publish(w.randomState(), a.Exact())
		w.s.Publish(w.randomState(), b)
		for i, q := range queries {
			if d := cmp.Diff(before[i], outcomeOf(first, q)); d != "" {
				t.Fatalf("seed %d: %+v changed: %s", seed, *q, d)
			}
		}
	}
}

// TestScopeIsConstant checks that all clients within a returned ECS scope get the same decision,
// regardless of their source prefix length.
func TestScopeIsConstant(t *testing.T) {
	for seed := range uint64(300) {
		w := newGenerator(t, seed)
		snap := w.s.Publish(w.randomState(), nil)
		if w.IntN(2) == 0 {
			snap = snap.Exact()
		}
		for range 300 {
			a := w.randomQuery()
			if a.Client.Bits == 0 {
				continue
			}
			oa := outcomeOf(snap, a)
			b := *a
			b.Client = w.inside(a.Client.Addr, int(oa.Scope))
			if d := cmp.Diff(oa, outcomeOf(snap, &b)); d != "" {
				t.Fatalf("seed %d: %v and %v are in one scope /%d: %s", seed, a.Client, b.Client, oa.Scope, d)
			}
		}
	}
}

// inside returns a random client in the prefix a/bits.
func (w *generator) inside(a netip.Addr, bits int) Client {
	raw := a.AsSlice()
	for i := bits; i < len(raw)*8; i++ {
		raw[i/8] ^= byte(w.IntN(2)) << (7 - i%8)
	}
	b, _ := netip.AddrFromSlice(raw)
	length := 1 + w.IntN(len(raw)*8)
	if length < bits { // a shorter source prefix would clear bits of the scope
		length = max(bits, 1)
	}
	p, _ := b.Prefix(length)
	return Client{p.Addr(), uint8(length)}
}

// TestScopesArePrefixFree checks that the ECS scopes for one name and query type are never nested.
func TestScopesArePrefixFree(t *testing.T) {
	for seed := range uint64(200) {
		w := newGenerator(t, seed)
		snap := w.s.Publish(w.randomState(), nil)
		if w.IntN(2) == 0 {
			snap = snap.Exact()
		}
		for id := range snap.plan.Profiles {
			var scopes [2][]netip.Prefix // by Family
			for range 300 {
				q := w.randomQuery()
				q.Profile = ProfileID(id)
				if q.Client.Bits == 0 {
					continue
				}
				p, _ := q.Client.Addr.Prefix(int(outcomeOf(snap, q).Scope))
				scopes[q.Family] = append(scopes[q.Family], p)
			}
			for f := range scopes {
				prefixFree(t, fmt.Sprintf("seed %d, profile %d, %s", seed, id, Family(f)), scopes[f])
			}
		}
	}
}

func prefixFree(t *testing.T, what string, scopes []netip.Prefix) {
	t.Helper()
	slices.SortFunc(scopes, func(a, b netip.Prefix) int {
		if c := a.Addr().Compare(b.Addr()); c != 0 {
			return c
		}
		return a.Bits() - b.Bits()
	})
	for i := 1; i < len(scopes); i++ {
		if a, b := scopes[i-1], scopes[i]; a != b && a.Overlaps(b) {
			t.Fatalf("%s: scope %v lies inside scope %v", what, b, a)
		}
	}
}

// TestScopesAreMaximal checks that a scope one bit shorter would include a different decision. This
// does not apply to decisions made by hashing.
func TestScopesAreMaximal(t *testing.T) {
	for seed := range uint64(100) {
		w := newGenerator(t, seed)
		snap := w.s.Publish(w.randomState(), nil).Exact()
		for id, p := range snap.tables[:len(snap.plan.Profiles)] {
			if p.kind == tableByClass {
				w.maximal(t, snap, ProfileID(id))
			}
		}
	}
}

func (w *generator) maximal(t *testing.T, snap *Snapshot, id ProfileID) {
	t.Helper()
	p := snap.tables[id]
	proj := snap.proj[p.proj]
	blocks, picked := make([]netip.Prefix, snap.clients.Len()), make([][3]uint16, snap.clients.Len())
	for b := range blocks {
		class := snap.clients.class[b]
		blocks[b], picked[b] = snap.clients.Prefix(BlockID(b)), [3]uint16{proj.options[class]}
		picked[b][2] = uint16(boolByte(snap.clients.isUnroutable(class))) // these clients follow their resolver
		if proj.explore != nil {
			picked[b][1] = proj.explore[class]
		}
	}
	for b, block := range blocks {
		bits := int(proj.bits[b])
		if bits <= 1 { // /0 cannot be widened, and /1 is the widest scope if the families differ
			continue
		}
		wider, _ := block.Addr().Prefix(bits - 1)
		agree := true
		for o := 0; o < len(blocks) && agree; o++ {
			agree = picked[o] == picked[b] || !wider.Overlaps(blocks[o])
		}
		if agree {
			t.Fatalf("block %v has scope /%d, but all of %v decides alike", block, bits, wider)
		}
	}
}

// TestNeverEmptyBecauseOfHealth checks that failed health checks never make an answer empty.
func TestNeverEmptyBecauseOfHealth(t *testing.T) {
	for seed := range uint64(200) {
		w := newGenerator(t, seed)
		well, ill := w.randomState(), &State{}
		*ill = State{slices.Clone(well.Profiles), slices.Clone(well.Endpoints), slices.Clone(well.Locations)}
		for i := range well.Endpoints {
			well.Endpoints[i].Health, ill.Endpoints[i].Health = Up, Health(w.IntN(4))
		}
		for i := range well.Locations {
			gateways := slices.Clone(well.Locations[i].Gateways)
			for j := range gateways {
				gateways[j].Health = Health(w.IntN(4))
				well.Locations[i].Gateways[j].Health = Up
			}
			ill.Locations[i].Gateways = gateways
		}
		a, b := w.s.Publish(well, nil), w.s.Publish(ill, nil)
		for range 300 {
			q := w.randomQuery()
			// Failover may lead to a nested profile that has no mapping for the client.
			if w.hasNoMatch(q.Profile) {
				continue
			}
			if x, y := outcomeOf(a, q), outcomeOf(b, q); len(x.Endpoints) > 0 && len(y.Endpoints) == 0 {
				t.Fatalf("seed %d: %+v answers %v when well and nothing when ill:\n%v", seed, *q, x, b.Explain(q))
			}
		}
	}
}

// hasNoMatch reports whether a profile or one nested in it may leave clients unmatched.
func (w *generator) hasNoMatch(id ProfileID) bool {
	p := w.s.Plan().Profiles[id]
	if p.Method == Geographic && p.Strict || p.Method == Subnet {
		return true
	}
	return slices.ContainsFunc(p.Endpoints, func(e Endpoint) bool {
		child, ok := w.s.ProfileID(e.Target.Profile)
		return ok && e.Target.Kind == TargetProfile && (w.hasNoMatch(child) || w.s.Plan().Profiles[child].HasResidency())
	})
}

func TestDisabledIsNeverReturned(t *testing.T) {
	for seed := range uint64(200) {
		w := newGenerator(t, seed)
		st := w.randomState()
		snap := w.s.Publish(st, nil)
		for range 300 {
			q := w.randomQuery()
			var d Decision
			snap.Decide(q, &d)
			if d.Set == NoSet {
				continue
			}
			set := snap.Set(d.Set)
			for _, e := range set.Endpoints {
				if st.Endpoints[e].Switch == Off {
					t.Fatalf("seed %d: endpoint %d is off and answered:\n%v", seed, e, snap.Explain(q))
				}
			}
			if set.Location != NoLocation && st.Locations[set.Location].Switch == Off {
				t.Fatalf("seed %d: location %d is off and answered:\n%v", seed, set.Location, snap.Explain(q))
			}
		}
	}
}

func TestExplainMatchesDecide(t *testing.T) {
	for seed := range uint64(100) {
		w := newGenerator(t, seed)
		snap := w.s.Publish(w.randomState(), nil)
		for range 100 {
			q := w.randomQuery()
			trace := snap.Explain(q)
			if d := cmp.Diff(outcomeOf(snap, q), trace.Outcome); d != "" {
				t.Fatalf("seed %d: %+v: %s\n%v", seed, *q, d, trace)
			}
			if len(trace.Steps) == 0 || len(trace.String()) == 0 {
				t.Fatalf("seed %d: %+v: empty trace", seed, *q)
			}
		}
	}
}
