package steering

import (
	"math"
	"math/rand/v2"
	"testing"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

type names = []routing.LocationName

// crowd returns n clients in evenly spaced slots.
func crowd(n int, rate float64, choices ...routing.LocationName) (out []Client) {
	for i := range n {
		out = append(out, Client{Weight: rate / float64(n), Slot: uint16(i * routing.Slots / n), Home: choices[0], Usual: choices[0], Choices: choices})
	}
	return out
}

func overload(loads, capacity rates) (sum float64) {
	for at, c := range capacity {
		sum += max(0, loads[at]-c)
	}
	return sum
}

func TestSolveAgainstBruteForce(t *testing.T) {
	longtest.Mark(t)
	const n, steps, trials = 12, 2*12 + 1, 30
	var gaps float64
	for seed := range uint64(trials) {
		random, capacity := rand.New(rand.NewPCG(seed, 0)), rates{}
		var clients []Client
		var total float64
		for _, choices := range []names{{"a", "b", "c"}, {"b", "a", "c"}, {"c", "b", "a"}} {
			rate := 20 + 150*random.Float64()
			clients, total, capacity[choices[0]] = append(clients, crowd(n, rate, choices...)...), total+rate, 50+100*random.Float64()
		}
		best, share := math.Inf(1), func(i int) uint16 { return uint16(i % steps * routing.Slots / n) }
		for i := range steps * steps * steps {
			best = min(best, overload(Loads(clients, cutoffs{"a": share(i), "b": share(i / steps), "c": share(i / steps / steps)}), capacity))
		}
		gap := (overload(Loads(clients, Solve(clients, capacity, 1)), capacity) - best) / total
		if gaps += gap; gap > 1.0/n {
			t.Errorf("seed %d: got %.3f more overload than the best shares, want at most one slot", seed, gap)
		}
	}
	if gaps/trials > 0.01 {
		t.Errorf("got a mean gap of %.3f, want at most 0.01", gaps/trials)
	}
}

func TestSolvePassesASmallLocation(t *testing.T) {
	clients, capacity := crowd(30, 150, "a", "small", "c"), rates{"a": 100, "small": 2, "c": 200}
	if got := Loads(clients, Solve(clients, capacity, targetLevel)); overload(got, capacity) > 0 {
		t.Errorf("got %v, want no overload", got)
	}
}

func TestSolve(t *testing.T) {
	capacity := rates{"a": 100, "b": 100, "c": 200}
	for name, test := range map[string]struct {
		clients []Client
		want    rates
	}{
		"room":           {crowd(400, 80, "a", "b"), rates{"a": 80}},
		"full neighbour": {append(crowd(400, 150, "a", "b", "c"), crowd(400, 90, "b", "a", "c")...), rates{"a": 90, "b": 90, "c": 60}},
		"no room":        {crowd(600, 600, "a", "b", "c"), rates{"a": 150, "b": 150, "c": 300}},
		"residency":      {append(crowd(400, 300, "a", "b"), crowd(400, 10, "c", "a")...), rates{"a": 150, "b": 150, "c": 10}},
		"no limit":       {crowd(400, 300, "a", "unlimited", "b"), rates{"a": 90, "unlimited": 210}},
		"large resolver": {append(crowd(400, 80, "b"), append(crowd(1, 120, "a", "b", "c"), crowd(400, 60, "a", "b", "c")...)...), rates{"a": 60, "b": 80, "c": 120}},
	} {
		got := Loads(test.clients, Solve(test.clients, capacity, targetLevel))
		for at, want := range test.want {
			if math.Abs(got[at]-want) > 3 {
				t.Errorf("%s: got %.1f at %s, want %v", name, got[at], at, want)
			}
		}
	}
}

// TestDisplacedClientsMoveFirst checks that a location keeps its usual clients if the clients of a lost one fit elsewhere.
func TestDisplacedClientsMoveFirst(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		own, lost := 10+75*random.Float64(), 100+200*random.Float64()
		usual, displaced := crowd(1+random.IntN(60), own, "b", "c"), crowd(1+random.IntN(60), lost, "b", "c")
		for i := range displaced {
			displaced[i].Home, displaced[i].Usual = "a", "a"
		}
		clients, capacity := append(displaced, usual...), rates{"b": 100, "c": 400}
		solved := Solve(clients, capacity, targetLevel)
		if moved := Loads(usual, solved)["c"]; moved > 0 || overload(Loads(clients, solved), capacity) > 0 {
			t.Errorf("seed %d: got the loads %v with %.0f from the usual clients of b", seed, Loads(clients, solved), moved)
		}
	}
}
