package publisher

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/geotest"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// The addresses of the endpoints in learningDocument. By distance, 8.8.8.0/24 gets
// the first.
const inUS, inEurope, inJapan = "192.0.2.1", "192.0.2.2", "192.0.2.3"

func learningDocument(mode string) string {
	return head + "geo: {learn: " + mode + `, explorationPercent: 50}
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 192.0.2.1, endpointLocation: East US, alwaysServe: Enabled}
      - {name: eu, target: 192.0.2.2, endpointLocation: West Europe, alwaysServe: Enabled}
      - {name: jp, target: 192.0.2.3, endpointLocation: Japan East, alwaysServe: Enabled}
`
}

// preferring returns a table in which 8.8.8.0/24 prefers a location and explores
// eastus.
func preferring(location routing.LocationName, ms float64) *rtt.Table {
	return rtt.NewTable([]rtt.Entry{{
		Scope: rtt.Scope{Network: netip.MustParsePrefix("8.8.8.0/24")}, Prefer: []routing.LocationName{location}, Explore: "eastus",
		Times: []rtt.Estimate{{Location: location, Ms: ms, Samples: 10, Networks: 1}},
	}})
}

// gatedAtlas counts the client tables that it makes, and can hold them up.
type gatedAtlas struct {
	geotest.Atlas
	tables   atomic.Int32
	gate     atomic.Pointer[chan struct{}] // if set, Table waits until it is closed
	database atomic.Pointer[geo.Database]
}

func (a *gatedAtlas) Table(places []geo.Place, latency *geo.LatencyTable, learned *rtt.Table) (*routing.ClientTable, error) {
	a.tables.Add(1)
	if gate := a.gate.Swap(nil); gate != nil {
		<-*gate
	}
	return a.Atlas.Table(places, latency, learned)
}

func (a *gatedAtlas) Databases() []geo.Database {
	if d := a.database.Load(); d != nil {
		return []geo.Database{*d}
	}
	return nil
}

// holdNext makes the next table wait until release is called.
func (a *gatedAtlas) holdNext() (release func()) {
	gate := make(chan struct{})
	a.gate.Store(&gate)
	return func() { close(gate) }
}

// learningPublisher is a running publisher with a compiler.
type learningPublisher struct {
	*testPublisher
	t          *testing.T
	atlas      *gatedAtlas
	seq        uint64       // of the last plan
	recompiled atomic.Int32 // publishes for which Recompiled was true
}

func withLearningPublisher(t *testing.T, test func(*testing.T, *learningPublisher)) {
	t.Helper()
	clocktest.Bubble(t, func(t *testing.T) {
		s := &learningPublisher{testPublisher: newTestPublisher(t), t: t, atlas: &gatedAtlas{}}
		s.hooks.Published = func(prev, next *snapshot.Live) {
			if next.Recompiled(prev) {
				s.recompiled.Add(1)
			}
		}
		s.Start(s.hooks)
		defer s.Stop()
		test(t, s)
	})
}

func (s *learningPublisher) compile(text string) *snapshot.Generation {
	s.t.Helper()
	s.seq++
	c := &snapshot.Compiler{Atlas: func(geo.Options) (snapshot.Atlas, error) { return s.atlas, nil }, Log: slog.New(slog.DiscardHandler), Learned: s.Learned}
	b := must[*configs.Bundle](s.t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*snapshot.Generation](s.t)(c.Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: s.seq}, s.Load().GenerationOrNil()))
}

func (s *learningPublisher) adopt(g *snapshot.Generation) {
	s.wait(func(p *Publisher) { p.adopt(g, true, "") })
}

// expect checks the answer for 8.8.8.0/24, with several draws, once the publisher is
// idle.
func (s *learningPublisher) expect(when, want string) {
	s.t.Helper()
	synctest.Wait()
	client := netip.MustParsePrefix("8.8.8.0/24")
	for draw := range uint64(16) {
		reply, err := s.Load().View.Ask(dnsserver.Question{Name: "shop.gtm.test.", Type: dnswire.TypeA, Client: client, Resolver: client.Addr(), Draw: draw})
		if err != nil || len(reply.Answers) != 1 || reply.Answers[0].Data != want {
			s.t.Fatalf("%s: got %+v, %v; want %s", when, reply.Answers, err, want)
		}
	}
}

func TestLearnedTableChangesAnswersOnlyWithApply(t *testing.T) {
	withLearningPublisher(t, func(t *testing.T, s *learningPublisher) {
		s.SetLearned(preferring("westeurope", 10))
		first := s.compile(learningDocument("apply"))
		s.adopt(first)
		s.expect("first plan", inEurope)
		if got := s.atlas.tables.Load(); got != 1 {
			t.Errorf("got %d client tables, want the first one to include the learned table", got)
		}
		for _, mode := range []string{"observe", "off"} {
			s.adopt(s.compile(learningDocument(mode)))
			s.SetLearned(preferring("japaneast", 10))
			s.expect(mode, inUS)
			if l := s.Load(); l.Learned != s.Learned() || l.Structure.Plan().Exploration != 0 {
				t.Errorf("%s: got an old learned table, or exploration %v", mode, l.Structure.Plan().Exploration)
			}
		}
		s.adopt(s.compile(learningDocument("apply")))
		s.expect("apply again", inJapan)
		s.SetLearned(nil)
		s.expect("reset", inUS)
	})
}

func TestLearnedTableIsNoNewPlan(t *testing.T) {
	withLearningPublisher(t, func(t *testing.T, s *learningPublisher) {
		s.adopt(s.compile(learningDocument("apply")))
		before := s.Load()
		s.SetLearned(preferring("westeurope", 10))
		s.expect("new routes", inEurope)
		moved := s.Load()
		if s.recompiled.Load() != 1 || !moved.Applied.Equal(before.Applied) {
			t.Errorf("got %d new plans, applied at %v; want 1, at %v", s.recompiled.Load(), moved.Applied, before.Applied)
		}
		if d := safety.Compare(moved, s.compile(learningDocument("apply")+"# a comment\n")); len(d.Profiles) > 0 {
			t.Errorf("the same document again: got changes: %s", d.Text)
		}
		if d := safety.Compare(moved, s.compile(learningDocument("observe"))); len(d.Profiles) != 1 || !strings.Contains(d.Text, "geo: learn") {
			t.Errorf("from apply to observe: got %q, want a changed profile and the key", d.Text)
		}

		tables := s.atlas.tables.Load()
		s.SetLearned(preferring("westeurope", 11))
		s.expect("new times", inEurope)
		if l := s.Load(); l.Learned != s.Learned() || l.Number != moved.Number || s.atlas.tables.Load() != tables {
			t.Errorf("same routes: got publish %d and %d client tables, want %d and %d, with the new times", l.Number, s.atlas.tables.Load(), moved.Number, tables)
		}

		s.atlas.database.Store(&geo.Database{SHA256: "new"})
		s.CheckClientTable()
		s.expect("new database", inEurope)
		if !s.Load().GeoUpToDate() || s.recompiled.Load() != 2 {
			t.Errorf("new database: got current %v and %d new plans, want true and 2", s.Load().GeoUpToDate(), s.recompiled.Load())
		}
	})
}

func TestOverridesDoNotWaitForARebuild(t *testing.T) {
	withLearningPublisher(t, func(t *testing.T, s *learningPublisher) {
		s.adopt(s.compile(learningDocument("apply")))
		release := s.atlas.holdNext()
		s.SetLearned(preferring("westeurope", 10))
		s.expect("during the rebuild", inUS)

		disabled := intent.Held{Object: intent.EndpointObject("shop", "us"), Property: intent.EndpointStatus, Text: snapshot.Disabled}
		s.wait(func(p *Publisher) {
			p.hooks.Overrides = func() []intent.Held { return []intent.Held{disabled} }
			p.dirty = true
		})
		s.expect("endpoint disabled during the rebuild", inEurope)

		for range 10 {
			s.SetLearned(preferring("japaneast", 10))
			s.SetLearned(preferring("eastus", 10))
		}
		release()
		s.expect("the preferred endpoint is still disabled", inEurope)
		if got := s.atlas.tables.Load(); got != 3 || s.Load().Learned != s.Learned() {
			t.Errorf("got %d client tables, want 3: for the plan, the first learned table and the last one", got)
		}
	})
}

func TestPlansAndLearnedTablesDoNotReplaceEachOther(t *testing.T) {
	withLearningPublisher(t, func(_ *testing.T, s *learningPublisher) {
		s.adopt(s.compile(learningDocument("apply")))
		release := s.atlas.holdNext()
		s.SetLearned(preferring("westeurope", 10))
		synctest.Wait()
		s.adopt(s.compile(strings.Replace(learningDocument("apply"), inEurope, "192.0.2.22", 1)))
		release()
		s.expect("a plan arrived during a rebuild", "192.0.2.22")

		g := s.compile(strings.Replace(learningDocument("apply"), inJapan, "192.0.2.33", 1))
		s.SetLearned(preferring("japaneast", 10))
		synctest.Wait()
		s.adopt(g)
		s.expect("a table arrived while a plan was compiled", "192.0.2.33")
	})
}

func TestConditions(t *testing.T) {
	g := compiled(t, learningDocument("apply")+`      - {name: br, target: 192.0.2.4, endpointLocation: Brazil South, endpointStatus: Disabled, alwaysServe: Enabled}
safety: {maxShiftPerMinute: 25%}
`, nil)
	now := time.Unix(1000, 0)
	s := newTestPublisher(t)
	s.Start(s.hooks)
	defer s.Stop()
	s.Apply(g, true, "", nil)
	got := s.Load().Conditions(now)
	if prior := got.Prior(rtt.Scope{Network: netip.MustParsePrefix("133.0.0.0/24")}); got.Locations[prior.Rank[0]].Name != "japaneast" {
		t.Errorf("got prior %+v, want japaneast first", prior)
	}
	if km := got.Distance(0, 1); km < 6000 || km > 7000 {
		t.Errorf("got %.0f km from eastus to westeurope, want about 6,400", km)
	}
	got.Prior, got.Distance = nil, nil
	want := rtt.Conditions{Now: now, Apply: true, Exploration: 0.5, MaxShift: 0.25, Locations: []rtt.Location{
		{Name: "eastus", Candidate: true, Available: true},
		{Name: "westeurope", Candidate: true, Available: true},
		{Name: "japaneast", Candidate: true, Available: true},
		{Name: "brazilsouth", Candidate: true},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// BenchmarkRebuild is the background work for a learned table with new routes, with
// the built-in geo table and nine regions.
func BenchmarkRebuild(b *testing.B) {
	text := head + "geo: {learn: apply}\nprofiles:\n  - name: shop\n    trafficRoutingMethod: Performance\n    endpoints:\n"
	for i, region := range geotest.Regions() {
		text += fmt.Sprintf("      - {name: e%d, target: 192.0.2.%[1]d, endpointLocation: %s, alwaysServe: Enabled}\n", i+1, region.Name)
	}
	bundle, err := configs.NewBundle("service.yaml", []byte(text), nil)
	if err != nil {
		b.Fatal(err)
	}
	g, err := (&snapshot.Compiler{Atlas: snapshot.OpenAtlas}).Compile(bundle, "service.yaml", intent.PlanVersion{}, nil)
	if err != nil {
		b.Fatal(err)
	}
	l := &snapshot.Live{Folding: g.Fold(nil, nil, nil, nil, time.Time{})}
	l.Snapshot = l.Folding.Snapshot()
	if l.View, err = l.ViewAfter(nil, nil); err != nil {
		b.Fatal(err)
	}
	for _, n := range []int{100, 100_000} {
		learned := geotest.Learned(geotest.Networks(n))
		b.Run(fmt.Sprintf("networks=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := l.WithLearned(learned); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
