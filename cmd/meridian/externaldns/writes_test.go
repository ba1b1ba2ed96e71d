package externaldns

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"meridian/admin/api"
)

// applyTo returns the profile after a synchronization, and whether that has changed it.
func (all writes) applyTo(t *rapid.T, o owner, profile object, s service) (object, bool) {
	e := &edit{service: s, current: api.Resource{Value: profile}, found: problems{}}
	all.limitIfContested(o, e, time.Time{})
	e.next = o.desired(profile, e.service, e.found)
	if sameJSON(e.next, profile) {
		return profile, false
	}
	all.record(o, e, time.Time{})
	return stored(t, e.next), true
}

func TestProvidersWithOneNameStopOverwritingEachOther(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		var profile object
		var wanted []record
		services := rapid.SliceOfN(rapid.Custom(drawService), 2, 3).Draw(t, "providers")
		memories := []writes{{}, {}, {}}
		for round := range 4 * maxRepeats {
			for i, s := range services {
				next, changed := memories[i].applyTo(t, o, profile, s)
				if changed && round >= 3*maxRepeats {
					t.Fatalf("round %d: got a change from %v to %v, want none", round, profile, next)
				}
				profile, wanted = next, append(wanted, record{Targets: s.targets})
			}
		}
		if got, want := servedTargets(o, profile, nil), mergeTargets(wanted); !slices.Equal(got, want) {
			t.Fatalf("got the targets %v, want %v", got, want)
		}
	})
}

func TestRollbacksAreCorrected(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		memory, s := writes{}, drawService(t)
		old := synchronize(t, o, nil, drawService(t))
		for range 2 {
			for range maxRepeats {
				if got, _ := memory.applyTo(t, o, old, s); !sameJSON(got, o.desired(old, s, problems{})) {
					t.Fatalf("got %v, want only the targets %v", got, s.targets)
				}
			}
			memory.expire(time.Time{}.Add(writeMemory + time.Second))
		}
	})
}
