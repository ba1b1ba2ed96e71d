package active

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/node/state/election"
)

// newElectingPair returns two locations of edition 2 without primaryCheck. The disk of b fails from now on.
func newElectingPair(t *testing.T, errno syscall.Errno) pair {
	p := newPair(t)
	for _, n := range []*pairNode{p.a, p.b} {
		n.views["db"] = &election.View{Candidates: n.views["db"].Candidates, Protective: true, ManualFailback: true}
	}
	p.b.diskError.Store(uintptr(errno))
	return p
}

func TestLocationOpensOnceAFailedSaveIsRetried(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, syscall.EIO)
		p.a.diskError.Store(uintptr(syscall.EIO))
		p.b.step(func(e *election.Election, _ time.Time) { e.Switchover("db", eu, false) })
		if p.run(time.Minute); p.b.isOpen() || p.a.result().Unsaved != election.LocationsOf(us, eu) {
			t.Fatalf("got %+v, want it to wait for the disk", p.a.result())
		}
		p.b.diskError.Store(0)
		if p.run(6 * time.Second); !p.b.isOpen() || p.a.result().NoMajority {
			t.Errorf("got %+v, want it to be open", p.a.result())
		}
	})
}

func TestUnusableReservedSpaceIsNoticedBeforeAMove(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, syscall.ENOSPC)
		p.b.opts.State.SaveOrRetry("other", 1, 0)
		if p.run(time.Second); p.a.election.CheckSwitchover("db", eu, false) == nil || !p.a.isOpen() {
			t.Errorf("got %+v, want a refused switchover and an open location", p.a.result())
		}
		p.b.diskError.Store(0)
		p.run(6 * time.Second)
		if err := p.a.election.CheckSwitchover("db", eu, false); err != nil {
			t.Errorf("after the repair: %v", err)
		}
	})
}

func TestMoveSurvivesDamageToTheLatestGeneration(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, 0)
		p.b.step(func(e *election.Election, _ time.Time) { e.Switchover("db", eu, false) })
		if p.run(time.Second); !p.b.isOpen() {
			t.Fatalf("got %+v, want it to be open", p.b.result())
		}
		if err := os.Truncate(filepath.Join(p.b.dataDir, stateFile+".current"), 10); err != nil {
			t.Fatal(err)
		}
		restarted := &Service{opts: p.b.opts}
		if restarted.restore(); restarted.saved["db"].Location != eu {
			t.Errorf("got %+v, want %s", restarted.saved, eu)
		}
	})
}
