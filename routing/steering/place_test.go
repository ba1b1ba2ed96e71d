package steering

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

func TestPlaceFillsNoLocationAboveTheCommonLevel(t *testing.T) {
	const draws = 400
	for seed := range uint64(60) {
		random, all := rand.New(rand.NewPCG(seed, 0)), names{"a", "b", "c", "d", "e"}
		d, loads := &Decisions{Locations: map[routing.LocationName]Location{}}, rates{}
		for _, at := range all {
			capacity := 100 + 200*random.Float64()
			loads[at] = 2 * capacity * random.Float64()
			d.Locations[at] = Location{Capacity: capacity, Load: loads[at]}
		}
		for i, from := range all {
			r := Request{From: from, Reason: Full, Choices: slices.Concat(all[i+1:], all[:i])}
			part := max(0, d.Locations[from].Load-fullLevel*d.Locations[from].Capacity) / draws
			if load, capacity := d.total(all); part > 0 && load > fullLevel*capacity { // see TestOverloadIsSpreadEvenly
				part = d.Locations[from].Load / draws
			}
			for n := range draws {
				r.Draw = (float64(n) + 0.5) / draws
				if to := d.Place(&r); len(to) > 0 {
					loads[from], loads[to[0]] = loads[from]-part, loads[to[0]]+part
				}
			}
		}
		load, capacity := d.total(all)
		for at, l := range d.Locations {
			if got, want := loads[at]/l.Capacity, max(fullLevel, load/capacity); got > want+0.015 {
				t.Errorf("seed %d: got the level %.3f at %s, want at most %.3f", seed, got, at, want)
			}
		}
	}
}

func TestPlaceProtectsHealthyLocations(t *testing.T) {
	d := &Decisions{
		Locations: map[routing.LocationName]Location{"a": {Capacity: 100, Leaving: 80}, "b": {Capacity: 100, Load: 80}, "silent": {Silent: true}},
		Profiles:  map[routing.ProfileName]Profile{"": {Moves: map[routing.LocationName]Move{"avoided": {State: outlier.State{Phase: outlier.Avoided}}}}},
	}
	for reason, want := range map[Reason]int{Avoiding: 15, Unable: 80} {
		got := 0
		for n := range 80 {
			got += len(d.Place(&Request{From: "a", Reason: reason, Choices: names{"silent", "avoided", "b"}, Draw: (float64(n) + 0.5) / 80}))
		}
		if got != want {
			t.Errorf("reason %d: got %d requests placed, want %d", reason, got, want)
		}
	}
}

func TestAvoidedLocationKeepsOnlyItsShareOfAnOverload(t *testing.T) {
	d := &Decisions{Locations: map[routing.LocationName]Location{"a": {Capacity: 100, Leaving: 160}, "b": {Capacity: 100, Load: 80}}}
	got := 0
	for n := range 160 {
		got += len(d.Place(&Request{From: "a", Reason: Avoiding, Choices: names{"b"}, Draw: (float64(n) + 0.5) / 160}))
	}
	if got != 40 {
		t.Errorf("got %d requests placed, want 40", got)
	}
}

func TestLimiter(t *testing.T) {
	const capacity, seconds = 200, 60
	for _, offered := range []float64{100, 300, 2000} {
		var l Limiter
		var admitted []time.Time
		random, now := rand.New(rand.NewPCG(1, 0)), time.Unix(0, 0)
		for range int(offered * seconds) {
			if now = now.Add(time.Duration(random.ExpFloat64() / offered * float64(time.Second))); l.Admit(now, capacity, true, false) {
				admitted = append(admitted, now)
			}
		}
		if got, want := float64(len(admitted))/seconds, min(offered, fullLevel*capacity); math.Abs(got-want) > 0.03*want {
			t.Errorf("offered %v: got %.1f a second, want %v", offered, got, want)
		}
		for i, at := range admitted[capacity:] {
			if at.Sub(admitted[i]) < time.Second {
				t.Fatalf("offered %v: got more than the capacity within a second", offered)
			}
		}
		for range 2 * capacity {
			if !l.Admit(now, capacity, false, false) {
				t.Fatal("refused a request that cannot move")
			}
		}
		if l.Admit(now, capacity, true, false) || !l.Admit(now.Add(2*time.Second), capacity, true, false) {
			t.Error("want it full after a burst, and free two seconds later")
		}
	}
}

func TestLimiterAdmitsRandomArrivalsBelowTheCapacity(t *testing.T) {
	const requests = 100_000
	for capacity, offered := range map[float64]float64{8: 4, 19: 9.5, 32: 16, 60: 36, 200: 160, 2000: 1700} {
		var l Limiter
		random, now, refused := rand.New(rand.NewPCG(1, 0)), time.Unix(0, 0), 0
		for range requests {
			now = now.Add(time.Duration(random.ExpFloat64() / offered * float64(time.Second)))
			if !l.Admit(now, capacity, true, false) {
				refused++
			}
		}
		if refused >= requests/2000 {
			t.Errorf("capacity %v, offered %v: refused %d of %d requests", capacity, offered, refused, requests)
		}
	}
}

// A pause in the network delivers the requests of up to a second together.
func TestLimiterCutsBursts(t *testing.T) {
	for capacity, want := range map[float64]int{1: 1, 4: 4, 10: 10, 28: 12, 100: 25, 2000: 500} {
		var l Limiter
		got := 0
		for range 2 * int(capacity) {
			if l.Admit(time.Unix(0, 0), capacity, true, false) {
				got++
			}
		}
		if got != want {
			t.Errorf("capacity %v: admitted %d simultaneous requests, want %d", capacity, got, want)
		}
	}
}

// TestOverloadIsSpreadEvenly combines Place with a Limiter, as a gateway does.
func TestOverloadIsSpreadEvenly(t *testing.T) {
	const seconds, other = 100, 60
	for _, rate := range []int{132, 136, 139, 142, 220} {
		d := &Decisions{Locations: map[routing.LocationName]Location{"a": {Capacity: 100, Load: float64(rate)}, "b": {Capacity: 100, Load: other}}}
		r, served := Request{From: "a", Reason: Full, Choices: names{"b"}}, 0.0
		var limiter Limiter
		for n := range seconds * rate {
			now := time.Unix(0, 0).Add(time.Duration(n) * time.Second / time.Duration(rate))
			r.Draw = math.Mod(r.Draw+math.Phi, 1) // evenly distributed
			if limiter.Admit(now, 100, true, false) || d.Place(&r) == nil && limiter.Admit(now, 100, false, false) {
				served++
			}
		}
		if got, want := served/seconds, float64(rate+other)/2; math.Abs(got-want) > 1 {
			t.Errorf("got %.1f of %d requests per second at a, want %.1f", got, rate, want)
		}
	}
}

func TestPlaceSkipsLocationThatIsBeingCompared(t *testing.T) {
	d := &Decisions{Profiles: map[routing.ProfileName]Profile{"": {Moves: map[routing.LocationName]Move{"b": {State: outlier.State{Phase: outlier.Comparing}}}}}}
	if got := d.Place(&Request{From: "a", Reason: Avoiding, Choices: names{"b", "c"}}); !slices.Equal(got, names{"c"}) {
		t.Errorf("got %v, want only c", got)
	}
}

func TestLimiterRefusesDisplacedClientsFirst(t *testing.T) {
	const capacity, offered, seconds = 200, 600, 60
	var l Limiter
	var admitted, refusedUsual float64
	random, now := rand.New(rand.NewPCG(1, 0)), time.Unix(0, 0)
	for range offered * seconds {
		now = now.Add(time.Duration(random.ExpFloat64() / offered * float64(time.Second)))
		if displaced := random.IntN(5) > 0; l.Admit(now, capacity, true, displaced) {
			admitted++
		} else if !displaced {
			refusedUsual++
		}
	}
	if rate := admitted / seconds; refusedUsual > 0 || rate < 0.9*capacity || rate > capacity {
		t.Errorf("got %.0f requests a second and %v refusals of usual clients, want nearly %d and none",
			rate, refusedUsual, capacity)
	}
}

func TestAvoidingRequestsLeaveASmallLocationAReserve(t *testing.T) {
	d := &Decisions{Locations: map[routing.LocationName]Location{"a": {Capacity: 16, Leaving: 8}, "b": {Capacity: 8, Load: 4}}}
	got := 0
	for n := range 80 {
		got += len(d.Place(&Request{From: "a", Reason: Avoiding, Choices: names{"b"}, Draw: (float64(n) + 0.5) / 80}))
	}
	if got != 20 {
		t.Errorf("got %d of 80 requests placed, want 20, which are two a second", got)
	}
}

// Each client sends one request a second. The backend has 14 workers, and refuses after a wait of 250 ms.
func TestDisplacedClientsDoNotOverflowTheBackend(t *testing.T) {
	const capacity, usual, seconds = 28, 16, 10_000
	for displaced := 2; displaced < 16; displaced++ {
		var l Limiter
		var free [capacity / 2]float64 // when each worker is idle
		var served, refused, relayed int
		random, moments := rand.New(rand.NewPCG(1, 0)), make([]float64, usual+displaced)
		for second := range seconds {
			for i := range moments {
				moments[i] = float64(second) + random.Float64()
			}
			slices.Sort(moments)
			for i, client := range random.Perm(len(moments)) {
				switch at, worker := moments[i], served%len(free); {
				case !l.Admit(time.Unix(0, int64(at*1e9)), capacity, true, client >= usual):
					relayed++
				case free[worker]-at > 0.25:
					refused++
				default:
					free[worker], served = max(free[worker], at)+0.5, served+1
				}
			}
		}
		if refused > served/4000 || len(moments) <= capacity*3/4 && relayed > served/4000 {
			t.Errorf("with %d displaced clients: %d served, %d refused and %d relayed", displaced, served, refused, relayed)
		}
	}
}
