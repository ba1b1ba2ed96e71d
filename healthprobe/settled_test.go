package healthprobe

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

// A quorum that decides only while it is unsettled always agrees with one that decides every second.
func TestSettledQuorumAgrees(t *testing.T) {
	locations := []routing.LocationName{"a", "b", "c"}
	var subjects []Subject
	for i, l := range locations {
		subjects = append(subjects, Subject{Target: TargetID(l), Own: l, Interval: time.Duration(1+10*i) * time.Second})
	}
	same := func(a, b Decision) bool {
		return a.SameStatus(&b) && a.Up == b.Up && a.Down == b.Down && a.Electors == b.Electors && a.Cause == b.Cause
	}
	skipped, steps := 0, 0
	for seed := range uint64(20) {
		random, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(1e9, 0)
		eager, lazy := Quorum{Here: "a"}, Quorum{Here: "a"}
		rows, silentUntil := make([]Row, len(locations)), make([]time.Time, len(locations))
		var got []Decision
		for range 1500 {
			now = now.Add(time.Second)
			for i, l := range locations {
				if random.IntN(600) == 0 {
					silentUntil[i] = now.Add(time.Duration(random.IntN(40)) * time.Second)
				}
				if rows[i].N == 0 || random.IntN(200) == 0 {
					rows[i] = Row{Observer: string(l), Location: l, N: rows[i].N + 1, At: now, Entries: randomEntries(random, subjects, now)}
				}
				if rows[i].Renewed = now.Sub(rows[i].At); now.After(silentUntil[i]) {
					_, _ = eager.Receive(rows[i].At, rows[i])
					_, _ = lazy.Receive(rows[i].At, rows[i])
				}
			}
			if steps++; lazy.Settled(now) {
				skipped++
			} else {
				got = lazy.Decide(now, locations, subjects)
			}
			if want := eager.Decide(now, locations, subjects); !slices.EqualFunc(got, want, same) {
				t.Fatalf("seed %d at %v: got %+v, want %+v", seed, now, got, want)
			}
		}
	}
	if skipped < steps/3 {
		t.Errorf("skipped %d of %d decisions, want at least a third", skipped, steps)
	}
}

func randomEntries(random *rand.Rand, subjects []Subject, now time.Time) (out []Entry) {
	for _, s := range subjects {
		e := Entry{Target: s.Target, Health: routing.Up, Reason: ReasonOK, Since: now, Answered: true}
		switch random.IntN(8) {
		case 0:
			e.Health, e.Reason, e.First = routing.Down, ReasonRefused, now.Add(-5*time.Second)
		case 1:
			e.Age, e.Overdue = onSchedule(s.Interval), true
		case 2:
			e.Holding = true
		}
		out = append(out, e)
	}
	return out
}
