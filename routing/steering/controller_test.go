package steering

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

const testTTL = 30

// loop runs a Controller with clients that cache their answers. Their weights, times scale,
// are their request rates.
type loop struct {
	Input
	controller *Controller
	decisions  *Decisions
	answers    map[*Client]routing.LocationName
	scale      float64
	factor     map[*Client]float64 // like scale, for single clients
	errors     rates
	report     func(at routing.LocationName, load float64) Report // makes the profiles DNS-only
	loads      rates
}

func newLoop(services ...Service) *loop {
	l := &loop{decisions: &Decisions{}, answers: map[*Client]routing.LocationName{}, factor: map[*Client]float64{}, scale: 1}
	l.Input = Input{Now: time.Unix(0, 0), Services: services, Sites: map[routing.LocationName]Site{"a": {Capacity: 100}, "b": {Capacity: 100}, "c": {Capacity: 400}}}
	l.controller = NewController(l.Now, l.decisions)
	return l
}

func testService(name routing.ProfileName, mode routing.SteeringMode, a, b float64) Service {
	return Service{Name: name, Mode: mode, TTL: testTTL * time.Second, Available: names{"a", "b", "c"}, Clients: append(crowd(120, a, "a", "b", "c"), crowd(120, b, "b", "c", "a")...)}
}

// run returns how often the shares changed.
func (l *loop) run(seconds int) (changes int) {
	for range seconds {
		l.Now, l.loads = l.Now.Add(time.Second), rates{}
		for i := range l.Services {
			l.measure(&l.Services[i])
		}
		before := l.decisions.Shares()
		if l.decisions = l.controller.Step(&l.Input); !maps.Equal(before, l.decisions.Shares()) {
			changes++
		}
	}
	return changes
}

func (l *loop) measure(s *Service) {
	shed, loads := shares{}, rates{}
	for at, m := range l.decisions.Profiles[s.Name].Moves {
		if s.Mode == routing.SteeringApply {
			shed[at] = m.steered()
		}
	}
	for i := range s.Clients {
		c := &s.Clients[i]
		if l.answers[c] == "" || (int(l.Now.Unix())+i)%testTTL == 0 {
			l.answers[c] = c.destination(shed)
		}
		loads[l.answers[c]] += l.scale * cmp.Or(l.factor[c], 1) * c.Weight
	}
	s.Usage, s.Reports = map[routing.LocationName]*Usage{}, map[routing.LocationName]Report{}
	for _, at := range s.Available {
		if l.loads[at] += loads[at]; l.report != nil {
			s.Reports[at] = l.report(at, loads[at]/l.Sites[at].Capacity)
			continue
		}
		moved := loads[at] * l.move(s.Name, at).Relay
		if s.Mode != routing.SteeringApply {
			moved = 0
		}
		s.Usage[at] = &Usage{Arrived: loads[at]}
		s.Usage[at].Served, s.Usage[at].Moved = outlier.Reported(loads[at]-moved, l.errors[at]), outlier.Reported(moved, 0)
	}
}

func (l *loop) move(name routing.ProfileName, at routing.LocationName) Move {
	return l.decisions.Profiles[name].Moves[at]
}

func (l *loop) wantLoad(t *testing.T, at routing.LocationName, low, high float64) {
	t.Helper()
	if got := l.loads[at]; got < low || got > high {
		t.Errorf("got the load %.1f at %s, want %v to %v", got, at, low, high)
	}
}

func (l *loop) wantNoShares(t *testing.T) {
	t.Helper()
	if got := l.decisions.Shares(); len(got) > 0 {
		t.Errorf("got the shares %v, want none", got)
	}
}

func TestSharesSettleSurviveTakeoverAndReturn(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 88, 88))
	l.scale = 3
	l.run(3 * testTTL)
	l.wantLoad(t, "a", 80, 95)
	l.wantLoad(t, "b", 80, 95)
	l.controller = NewController(l.Now, l.decisions)
	if n := l.run(300); n > 0 {
		t.Errorf("got %d changes under a steady load, want none", n)
	}
	l.scale = 1
	for range 600 {
		l.run(1)
		l.wantLoad(t, "b", 0, 100)
	}
	l.wantNoShares(t)
}

func TestFollowTimeDelaysTheReturnOfClients(t *testing.T) {
	secondsUntilReturn := func(follow time.Duration) (seconds int) {
		s := testService("www", routing.SteeringApply, 88, 20)
		s.FollowTime = follow
		l := newLoop(s)
		l.scale = 2
		l.run(600)
		for l.scale = 0.5; len(l.decisions.Shares()) > 0 && seconds < 3600; seconds++ {
			l.run(1)
		}
		return seconds
	}
	const follow = 3 * testTTL
	usual, delayed := secondsUntilReturn(0), secondsUntilReturn(follow*time.Second)
	if usual < returnTTLs*testTTL || delayed < 2*usual || delayed == 3600 {
		t.Errorf("clients returned after %d s, and after %d s with a follow time of %d s", usual, delayed, follow)
	}
}

func TestFreezeKeepsShares(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 150, 20))
	l.run(60)
	l.Frozen, l.errors = true, rates{"b": 1}
	for _, l.scale = range []float64{2, 0.1} {
		if n := l.run(200); n > 0 || l.move("www", "a").Shed() == 0 || l.move("www", "b").Relay > 0 {
			t.Errorf("scale %v: got %d changes and %+v, want the earlier share only", l.scale, n, l.decisions)
		}
	}
}

func TestMixedModesShareTheCapacity(t *testing.T) {
	fixed := testService("fixed", routing.SteeringApply, 20, 1)
	fixed.Fixed = true
	l := newLoop(testService("apply", routing.SteeringApply, 80, 1), testService("observe", routing.SteeringObserve, 20, 1), testService("off", routing.SteeringOff, 20, 1), fixed)
	l.run(90)
	l.wantLoad(t, "a", 85, 95)
	if got := l.decisions.Shares(); len(got) != 1 {
		t.Errorf("got %v, want a share for one profile", got)
	}
	l.errors = rates{"a": 1}
	l.run(30)
	for name, want := range map[routing.ProfileName]bool{"apply": true, "observe": true, "off": false, "fixed": false} {
		if m := l.move(name, "a"); (m.Phase == outlier.Avoided) != want {
			t.Errorf("%s: got %+v, want avoided to be %v", name, m, want)
		}
	}
}

func TestObserveProposesWithoutEscalating(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringObserve, 180, 0))
	l.run(200)
	if got := float64(l.move("www", "a").ShedLoad) / routing.Slots; math.Abs(got-0.5) > 0.02 || l.decisions.Locations["a"].Shed > 0 {
		t.Errorf("got %+v, want only a proposal to move half", l.decisions)
	}
	l.scale = 0.1
	l.run(60)
	l.wantNoShares(t)
}

func TestNoRoomWithinABoundary(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 0, 0))
	l.Services[0].Clients = crowd(100, 300, "a", "b")
	l.run(90)
	l.wantLoad(t, "b", 145, 155)
	if got := l.decisions.Locations; !got["a"].NoRoom || got["c"].NoRoom {
		t.Errorf("got %+v, want no room at a, and room at c", got)
	}
}

func TestReportedLoadSettles(t *testing.T) {
	for _, demand := range []float64{110, 150, 250} {
		for _, end := range []Report{{}, {Load: new(0.0), Errors: new(0.0), Rate: new(0.0)}} {
			l := newLoop(testService("www", routing.SteeringApply, demand, 30))
			l.report = func(_ routing.LocationName, load float64) Report { return Report{Load: &load} }
			l.run(400)
			var loads []float64
			for range 300 {
				l.run(1)
				loads = append(loads, l.loads["a"])
			}
			if low, high := slices.Min(loads), slices.Max(loads); high-low > 0.05*demand || high > max(100, demand/2) {
				t.Errorf("demand %v: got loads from %.0f to %.0f, want steady relief", demand, low, high)
			}
			l.report = func(routing.LocationName, float64) Report { return end }
			l.run(60)
			l.wantNoShares(t)
		}
	}
}

func TestReportedErrorsNeedAHealthyReport(t *testing.T) {
	for _, test := range []struct {
		errors rates
		moves  bool
	}{
		{rates{"a": 0.5}, false},
		{rates{"a": 0.5, "b": 0.5}, false},
		{rates{"a": 0.5, "b": 0}, true},
	} {
		l := newLoop(testService("www", routing.SteeringApply, 30, 30))
		l.report = func(at routing.LocationName, _ float64) (r Report) {
			if errors, reports := test.errors[at]; reports {
				r.Errors = &errors
			}
			return r
		}
		if n := l.run(200); n > 1 || (n == 1) != test.moves {
			t.Errorf("%v: got %d changes, want moves to be %v", test.errors, n, test.moves)
		}
		delete(test.errors, "a")
		l.run(1)
		l.wantNoShares(t)
	}
}

func TestDecisionsAreFiniteForAnyInput(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		values := []float64{0, 0, 1e-300, 0.5, 1, 50, 500, 1e14, -1, math.MaxFloat64, math.Inf(1), math.NaN()}
		value := func() float64 { return values[random.IntN(len(values))] }
		l := newLoop(testService("www", routing.SteeringApply, 1, 1), testService("dns", routing.SteeringApply, 1, 1))
		for range 150 {
			l.Now = l.Now.Add(time.Duration(random.IntN(8)-1) * time.Second)
			usage, reports := map[routing.LocationName]*Usage{"unknown": nil}, map[routing.LocationName]Report{}
			for _, at := range (names{"a", "b", "c"}) {
				l.Sites[at] = Site{value(), random.IntN(5) == 0}
				usage[at] = &Usage{Arrived: value(), Relayed: value()}
				usage[at].Served, usage[at].Moved = outlier.Reported(value(), random.Float64()), outlier.Reported(value(), 0)
				reports[at] = Report{new(value()), new(value()), new(value())}
			}
			l.Services[0].Usage, l.Services[1].Reports = usage, reports
			l.Services[0].Clients = append(crowd(5, value(), "a", "b"), crowd(5, value(), "b", "c")...)
			state := []any{l.controller.Step(&l.Input), l.controller.Measurements()}
			if s := l.controller.services["www"]; s != nil {
				state = append(state, s.modelled(true))
			}
			if _, err := json.Marshal(state); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
}

func TestStepAllocatesLinearly(t *testing.T) {
	l := newLoop()
	for i := range 500 {
		s := testService(routing.ProfileName(fmt.Sprint(i)), routing.SteeringApply, 0, 0)
		s.Clients = crowd(12, 0.5, "a", "b", "c")
		l.Services = append(l.Services, s)
	}
	l.run(50)
	l.wantLoad(t, "a", 70, 105)
	allocations := testing.AllocsPerRun(15, func() {
		l.Now = l.Now.Add(time.Second)
		l.controller.Step(&l.Input)
	})
	if allocations > 500*25 {
		t.Errorf("got %v allocations in a step, want at most 25 for each service", allocations)
	}
}

func TestReturningLocationGetsOnlyItsOwnClients(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 70, 70))
	s := &l.Services[0]
	s.Clients = append(crowd(120, 70, "a", "b", "c"), crowd(120, 70, "b", "a", "c")...)
	normal := *s
	l.run(30)
	s.Available, s.Clients = names{"a", "c"}, slices.Clone(s.Clients)
	for i := range s.Clients {
		s.Clients[i].Choices = s.Available
	}
	l.run(4 * testTTL)
	l.wantLoad(t, "a", 80, 95)
	*s = normal
	l.run(1)
	for range 4 * testTTL {
		l.wantNoShares(t)
		l.run(1)
	}
	l.wantLoad(t, "b", 69, 71)
}

func TestNewControllerKnowsTheDemandOfALostLocation(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 70, 70))
	l.run(30)
	s := &l.Services[0]
	clients := slices.Clone(s.Clients)
	for i := range clients {
		clients[i].Choices, l.answers[&clients[i]] = names{"b", "c"}, clients[i].Home
	}
	l.controller, s.Available, s.Clients = NewController(l.Now, l.decisions), names{"b", "c"}, nil
	l.run(2) // until it has a sample
	s.Clients = clients
	if first, later := l.run(1), l.run(10*testTTL); first != 1 || later != 0 {
		t.Errorf("got %d changes immediately and %d later, want 1 and 0", first, later)
	}
	l.wantLoad(t, "b", 85, 95)
}

func TestAvoidedLocationKeepsItsShareForCapacity(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 500, 160))
	l.run(4 * testTTL)
	l.errors = rates{"a": 0.3}
	for range 2 * testTTL {
		l.run(1)
		l.wantLoad(t, "a", 100, 120)
	}
	if m := l.move("www", "a"); m.Phase != outlier.Avoided {
		t.Errorf("got %+v, want it avoided", m)
	}
}

func TestTrickleDoesNotGrowWithTraffic(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 10_000, 10_000))
	l.Sites, l.errors = map[routing.LocationName]Site{"a": {}, "b": {}, "c": {}}, rates{"a": 1}
	l.run(90)
	if got := l.Services[0].Usage["a"].Served.Requests; got < 0.5 || got > 1.5 {
		t.Errorf("the failing location gets %.1f requests a second, want about 1", got)
	}
}

func TestStrayRequestsDoNotDisplaceReports(t *testing.T) {
	for _, direct := range []bool{true, false} {
		l := newLoop(testService("www", routing.SteeringApply, 30, 30))
		s := &l.Services[0]
		s.Direct, s.Usage = direct, map[routing.LocationName]*Usage{"b": {Arrived: 1}}
		run := func(reports map[routing.LocationName]Report) {
			s.Reports = reports
			for range 20 {
				l.Now = l.Now.Add(time.Second)
				l.decisions = l.controller.Step(&l.Input)
			}
		}
		run(map[routing.LocationName]Report{"a": {Errors: new(0.5)}, "b": {Errors: new(0.0)}})
		if m := l.move("www", "a"); (m.ShedFailures > 0) != direct {
			t.Errorf("direct %t: got %+v, want a move only for a direct profile", direct, m)
		}
		run(nil)
		l.wantNoShares(t)
	}
}

func TestServedRateIsRightFromTheStart(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 50, 50))
	l.controller = NewController(l.Now.Add(time.Second), l.decisions) // at the time of its first step
	l.run(3)
	var got float64
	for _, m := range l.controller.Measurements() {
		got += m.Served.Requests
	}
	if math.Abs(got-100) > 1 {
		t.Errorf("got %.1f requests per second, want 100", got)
	}
}

// TestControllerStartsDuringFailback covers a recovered node that takes over the decisions while the
// clients of its location are still elsewhere. Their return must not be attributed to the few
// clients that steering moves meanwhile, or those would seem too large to ever move back.
func TestControllerStartsDuringFailback(t *testing.T) {
	for _, delay := range []int{15, 30, 45} {
		l := newLoop(testService("www", routing.SteeringApply, 70, 70))
		clients := l.Services[0].Clients
		for range delay {
			for i := 120; i < len(clients); i++ { // the clients of b
				l.answers[&clients[i]] = names{"a", "c"}[i%2]
			}
			l.run(1)
		}
		if l.move("www", "a").Shed() == 0 {
			t.Fatalf("delay %d: got no move, want one away from the overloaded location", delay)
		}
		l.run(10 * testTTL)
		l.wantNoShares(t)
	}
}

func TestSilentLocationsKeepTheirEstimates(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 150, 60))
	l.run(50)
	l.Sites["a"], l.Sites["b"] = Site{Capacity: 100, Silent: true}, Site{Capacity: 100, Silent: true}
	l.run(40 * testTTL)
	l.wantLoad(t, "a", 80, 95)
}

// TestOverestimatedClientsReturn shifts load to the neighbour while clients are being moved there, so that they
// seem to have caused it.
func TestOverestimatedClientsReturn(t *testing.T) {
	s := testService("www", routing.SteeringApply, 100, 10)
	l := newLoop(s)
	l.Sites["b"] = Site{Capacity: 1000}
	for l.move("www", "a").Shed() == 0 {
		l.run(1)
	}
	for i := range s.Clients {
		c := &s.Clients[i]
		l.factor[c] = map[routing.LocationName]float64{"a": 0.7, "b": 40}[c.Home]
	}
	l.run(600)
	l.wantNoShares(t)
}

func TestSheddingSurvivesInterruptions(t *testing.T) {
	silence := func(seconds int) func(*loop) {
		return func(l *loop) {
			l.Sites["c"] = Site{Capacity: 400, Silent: true}
			l.run(seconds)
			l.Sites["c"] = Site{Capacity: 400}
		}
	}
	for name, interrupt := range map[string]func(*loop){
		"a gap in the measurements": silence(1),
		"a partition":               silence(30),
	} {
		t.Run(name, func(t *testing.T) {
			l := newLoop(testService("www", routing.SteeringApply, 150, 40))
			l.run(300)
			interrupt(l)
			for range 30 {
				l.run(10)
				l.wantLoad(t, "a", 70, 100)
			}
		})
	}
}

func TestKeepingTheExcessSurvivesTakeover(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 110, 40))
	l.decisions = &Decisions{Profiles: map[routing.ProfileName]Profile{
		"www": {Moves: map[routing.LocationName]Move{"a": {KeepsExcess: true}}},
	}}
	l.controller = NewController(l.Now, l.decisions)
	if n := l.run(300); n > 0 || !l.decisions.Locations["a"].KeepsExcess {
		t.Errorf("got %d changes and %+v, want a to keep its clients", n, l.decisions.Locations["a"])
	}
}

func TestReturningClientsAreNoOverloadAfterALongOutageOfTheOwner(t *testing.T) {
	l := newLoop(testService("www", routing.SteeringApply, 80, 80))
	l.run(60)
	l.Sites["b"], l.Sites["c"] = Site{Capacity: 100, Silent: true}, Site{Capacity: 400, Silent: true}
	l.Services[0].Usage = nil
	for range 2 * idleTime / time.Second {
		l.Now = l.Now.Add(time.Second)
		if l.controller.Step(&l.Input); !l.controller.Tracks("www") {
			t.Fatal("the profile was dropped as idle")
		}
	}
	l.Sites["b"], l.Sites["c"] = Site{Capacity: 100}, Site{Capacity: 400}
	for c := range l.answers {
		l.answers[c] = "b"
	}
	if changes := l.run(4 * testTTL); changes > 0 {
		t.Errorf("got %d changes of the shares, want none", changes)
	}
}
