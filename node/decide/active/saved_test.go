package active

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/node/state/election"
)

func TestLocationOpensOnceAFailedSaveIsRetried(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		for _, n := range []*pairNode{p.a, p.b} {
			n.views["db"] = &election.View{Candidates: n.views["db"].Candidates, Protective: true, ManualFailback: true}
			n.diskFails.Store(true)
		}
		p.b.step(func(e *election.Election, _ time.Time) { e.Switchover("db", eu, false) })
		if p.run(time.Minute); p.b.isOpen() || p.b.result().Unsaved != election.LocationsOf(us, eu) {
			t.Fatalf("got %+v, want it to wait for a disk", p.b.result())
		}
		p.b.diskFails.Store(false)
		if p.run(6 * time.Second); !p.b.isOpen() || p.b.result().NoMajority {
			t.Errorf("got %+v, want it to be open", p.b.result())
		}
	})
}
