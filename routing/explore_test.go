package routing

import (
	"math"
	"net/netip"
	"strings"
	"testing"
)

// exploringFixture builds a sketch in which clients in DE explore us with 10% of their
// queries. Those in FR have the same ranking, and do not explore.
func exploringFixture(t *testing.T, sketch string) *fixture {
	t.Helper()
	b := newFixture(t, sketch)
	const de, us = 1, 1
	b.s.clients.info[de].Explore, b.s.clients.info[de].Explores = us, true
	plan := *b.s.Plan()
	plan.Exploration = 0.1
	b.s = build(&plan, b.s.clients)
	return b
}

// exploredShare returns the share of a query's draws that explore.
func exploredShare(s *Snapshot, q Query) float64 {
	const draws = 20_000
	explored := 0
	for q.Draw = range uint64(draws) {
		var d Decision
		if s.Decide(&q, &d); d.Explored {
			explored++
		}
	}
	return float64(explored) / draws
}

func TestExplorationNeedsAFullyAvailableEndpoint(t *testing.T) {
	const (
		locations = "profile p Performance\n a @eu\n b @us\n c @asia"
		nested    = "profile p Performance\n a @eu\n b >child in=us\nprofile child Priority\n x 192.0.2.1\n y 192.0.2.2"
	)
	for _, tt := range []struct {
		name, sketch, state, client string
		want                        float64
	}{
		{"healthy", locations, "", "de", 0.1},
		{"a client that does not explore", locations, "", "fr", 0},
		{"down", locations, "@us=down", "de", 0},
		{"failing probes", locations, "@us=failing", "de", 0},
		{"failing open", locations, "@us=down @eu=down @asia=down", "de", 0},
		{"location disabled", locations, "@us=off", "de", 0},
		{"endpoint disabled", locations, "p/b=off", "de", 0},
		{"drill", locations, "@us=drill", "de", 0},
		{"partial drill", locations, "@us=shed:1", "de", 0},
		{"endpoint partly drained", locations, "p/b=shed:1", "de", 0},
		{"already the answer after a failover", locations, "@eu=down", "de", 0},
		{"another location is down", locations, "@asia=down", "de", 0.1},
		{"no endpoint there", "profile p Performance\n a @eu\n c @asia", "", "de", 0},
		{"another method", "profile p Priority\n a @eu\n b @us", "", "de", 0},
		{"lacks an address family", "profile p Performance partial\n a 192.0.2.1 in=eu\n b 2001:db8::1 in=us", "", "de", 0},
		{"nested", nested, "child/x=down", "de", 0.1},
		{"nested, partial drill", nested, "child/x=shed:1", "de", 0},
		{"nested, no answer for some", "profile p Performance\n a @eu\n b >child in=us\nprofile child Geographic strict nodata\n x 192.0.2.1 geo=US", "", "de", 0},
		{"two levels", "profile p Performance\n a >child in=eu\n b @us\nprofile child Performance\n x @eu\n y @us", "", "de", 0.1},
	} {
		b := exploringFixture(t, tt.sketch)
		s := b.s.Publish(b.set(tt.state).st, b.s.Publish(b.s.NewState(), nil))
		for _, bits := range []uint8{0, 24} {
			q := Query{Profile: b.profileID("p"), Client: Client{client(t, tt.client, 0).Addr, bits}}
			if got := exploredShare(s, q); math.Abs(got-tt.want) > tt.want/10 {
				t.Errorf("%s, subnet of %d bits: got a share of %v, want %v", tt.name, bits, got, tt.want)
			}
			q.NoExploration = true
			if got := exploredShare(s, q); got != 0 {
				t.Errorf("%s, with NoExploration: got a share of %v, want 0", tt.name, got)
			}
		}
	}
}

// TestExplorationMakesNoAnswerWorse checks random plans and states. Exploration
// never costs a client its answer, and does not change the scope.
func TestExplorationMakesNoAnswerWorse(t *testing.T) {
	explored := 0
	for seed := range uint64(300) {
		w := newGenerator(t, seed)
		s := w.s.Publish(w.randomState(), nil)
		for range 600 {
			q := w.randomQuery()
			var d, usual, undrawn Decision
			s.Decide(q, &d)
			unexplored, withoutDraw := *q, *q
			unexplored.NoExploration, withoutDraw.Draw = true, 0
			s.Decide(&unexplored, &usual)
			s.Decide(&withoutDraw, &undrawn)
			if d.Explored {
				explored++
			}
			if usual.Explored || undrawn.Explored || !d.Explored && d != usual ||
				d.Explored && (d.Set == NoSet || d.Reason > usual.Reason || d.Scope != usual.Scope) {
				t.Fatalf("seed %d: got %+v, but %+v without exploration and %+v without a draw\n%v", seed, d, usual, undrawn, s.Explain(q))
			}
		}
	}
	if explored < 100 {
		t.Errorf("got %d explored answers, want at least 100", explored)
	}
}

func TestExplorationLimitsTheScope(t *testing.T) {
	const sketch = "profile p Performance\n a @eu\n b @us"
	for state, want := range map[string]uint8{"@us=on": 16, "@us=shed:4096": 0} {
		b := exploringFixture(t, sketch)
		b.s.clients.info[0].Rank = []LocationID{0} // 10.0.0.0/16 has the same answer as DE in 10.1.0.0/16
		if got := outcomeOf(b.set(state).publish().Exact(), &Query{Client: client(t, "de", 0)}).Scope; got != want {
			t.Errorf("%s: got scope /%d, want /%d", state, got, want)
		}
	}
}

func TestExplorationIsExplainedAndDoesNotAllocate(t *testing.T) {
	b := exploringFixture(t, "profile p Performance\n a @eu\n b 192.0.2.1 in=us\n c 192.0.2.2 in=us")
	s, q := b.publish(), Query{Client: client(t, "de", 0)}
	if got, want := s.Explain(&q).String(), "10% of this client's queries are sent to us to measure its latency"; !strings.Contains(got, want) {
		t.Errorf("got no %q in\n%s", want, got)
	}
	var d Decision
	if n := testing.AllocsPerRun(200, func() { q.Draw++; s.Decide(&q, &d) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func TestWithClientsKeepsThePlan(t *testing.T) {
	for seed := range uint64(30) {
		w := newGenerator(t, seed)
		clients, st := w.randomClients(len(w.plan.Locations)), w.randomState()
		got, want := w.s.WithClients(clients).Publish(st, nil), build(w.plan, clients).Publish(st, nil)
		if got.Plan() != w.s.Plan() || got.Clients() != clients {
			t.Fatalf("seed %d: got another plan or the old client table", seed)
		}
		for range 50 {
			if q := w.randomQuery(); got.Explain(q).String() != want.Explain(q).String() {
				t.Fatalf("seed %d: got\n%vwant\n%v", seed, got.Explain(q), want.Explain(q))
			}
		}
	}
}

func TestNoExplorationIntoAnOutage(t *testing.T) {
	for name, change := range map[string]func(*LocationState){
		"outage drill that probes have not detected": func(l *LocationState) { l.InDrill = true },
		"all IPv6 addresses are down": func(l *LocationState) {
			l.Gateways = append(l.Gateways, Gateway{Node: "node1", Addr: netip.MustParseAddr("2001:db8::1"), Health: Down})
		},
	} {
		b := exploringFixture(t, "profile p Performance\n a @eu\n b @us")
		before := b.publish()
		change(&b.st.Locations[1])
		after := before.Update(&Change{Locations: map[LocationID]LocationState{1: b.st.Locations[1]}})
		if got := exploredShare(after, Query{Client: client(t, "de", 0)}); got != 0 || after.EndpointTier(1) != TierAvailable {
			t.Errorf("%s: got a share of %v and tier %v, want 0 and available", name, got, after.EndpointTier(1))
		}
	}
}
