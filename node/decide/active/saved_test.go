package active

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/node/state/election"
)

// newElectingPair returns two locations without primaryCheck. The disk of b fails from now on.
func newElectingPair(t *testing.T, errno syscall.Errno) pair {
	p := newPair(t)
	for _, n := range []*pairNode{p.a, p.b} {
		n.views["db"] = &election.View{Candidates: n.views["db"].Candidates, ManualFailback: true}
	}
	p.b.diskError.Store(uintptr(errno))
	return p
}

func TestLocationOpensOnceAFailedSaveIsRetried(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, syscall.EIO)
		p.b.step(func(e *election.Election, _ time.Time) { e.Switchover("db", eu, false) })
		if p.run(time.Minute); p.b.isOpen() || p.a.result().Unsaved != eu {
			t.Fatalf("got %+v, want it to wait for the disk", p.a.result())
		}
		p.b.diskError.Store(0)
		if p.run(6 * time.Second); !p.b.isOpen() || p.a.result().NoMajority {
			t.Errorf("got %+v, want it to be open", p.a.result())
		}
	})
}

func TestBadDiskIsNoticedBeforeASwitchover(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, syscall.ENOSPC)
		check := func() (err error) {
			var test sync.WaitGroup
			test.Go(func() { _, err = p.a.Switchover(t.Context(), "db", eu, false, api.ChangeOptions{DryRun: true}) })
			p.run(8 * time.Second)
			test.Wait()
			return err
		}
		if err := check(); err == nil || !p.a.isOpen() {
			t.Errorf("got %v and %+v, want a refusal and an open location", err, p.a.result())
		}
		p.b.diskError.Store(0)
		p.run(6 * time.Second)
		if err := check(); err != nil {
			t.Errorf("after the repair: %v", err)
		}
	})
}

func TestHungDiskClosesNoGateway(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, 0)
		p.run(time.Second)
		aborted := p.a.connect(t)
		p.a.diskHang.Store(int64(time.Minute))
		var paused time.Duration
		for range 3 {
			start := time.Now()
			p.a.step(func(e *election.Election, _ time.Time) { e.TestDisks("db", election.Move{To: eu}) })
			paused += time.Since(start)
		}
		if paused > maxSaveWait || !p.a.isOpen() {
			t.Errorf("the node paused for %v, and is open: %t", paused, p.a.isOpen())
		}
		p.a.diskHang.Store(0)
		time.Sleep(time.Second)
		if p.a.step(nil); *aborted {
			t.Error("a connection was aborted")
		}
		p.run(2 * time.Minute)
		if saved := (*p.a.onDisk.Load())["db"]; saved.DiskTest != 3 {
			t.Errorf("got %+v on the disk, want the latest test", saved)
		}
	})
}

func TestSlowSaveOfOneProfileClosesNoOther(t *testing.T) {
	for _, delay := range []time.Duration{4 * time.Second, time.Minute} {
		clocktest.Bubble(t, func(t *testing.T) {
			p := newElectingPair(t, 0)
			p.run(time.Second)
			p.a.diskHang.Store(int64(delay))
			for _, n := range []*pairNode{p.a, p.b} {
				n.views["other"] = new(*n.views["db"])
			}
			for range 20 * time.Second / stepInterval {
				start := time.Now()
				if p.run(stepInterval); time.Since(start) > stepInterval+maxSaveWait || !p.a.isOpen() {
					t.Errorf("writes of %v: a step took %v, and db is open: %t", delay, time.Since(start), p.a.isOpen())
				}
			}
			if r := p.a.outcome().results["other"]; r.Location != us {
				t.Errorf("got %+v, want %s", r, us)
			}
			p.a.diskHang.Store(0)
			time.Sleep(2 * time.Minute)
		})
	}
}

func TestMoveWaitsForASlowDiskWithoutBlamingIt(t *testing.T) {
	for _, manual := range []bool{false, true} {
		clocktest.Bubble(t, func(t *testing.T) {
			p := newElectingPair(t, 0)
			for _, n := range []*pairNode{p.a, p.b} {
				n.views["db"].ManualFailback = manual
			}
			p.run(time.Second)
			p.b.diskHang.Store(int64(3 * time.Second))
			p.a.step(func(e *election.Election, _ time.Time) { e.Switchover("db", eu, false) })
			for start := time.Now(); !p.b.isOpen() && time.Since(start) < 5*time.Second; p.run(stepInterval) {
				if r := p.a.result(); r.NoMajority {
					t.Errorf("got %+v, want no problem", r)
				}
			}
			if saved := (*p.b.onDisk.Load())["db"]; !p.b.isOpen() || saved.Location != eu {
				t.Errorf("open: %t, with %+v on the disk", p.b.isOpen(), saved)
			}
			p.b.diskHang.Store(0)
			p.run(time.Minute)
		})
	}
}

func TestMoveBehindASlowSave(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, 0)
		p.run(time.Second)
		p.b.diskHang.Store(int64(2 * time.Second))
		for _, n := range []*pairNode{p.a, p.b} {
			n.views["new"] = new(*n.views["db"])
		}
		for start := time.Now(); p.b.saved["new"].Location != us; p.run(stepInterval) {
			if time.Since(start) > time.Minute {
				t.Fatal("the first location is never saved")
			}
		}
		p.b.step(func(e *election.Election, _ time.Time) { e.Switchover("new", eu, false) })
		p.run(2 * stepInterval)
		if got := p.b.outcome().status.Profiles["new"]; got.Location != eu || got.Clear {
			t.Errorf("got %+v, want %s but no confirmation yet", got, eu)
		}
		p.b.diskHang.Store(0)
		p.b.flush()
		time.Sleep(time.Minute)
		if saved := (*p.b.onDisk.Load())["new"]; saved.Location != eu {
			t.Errorf("got %+v on the disk after the last step, want %s", saved, eu)
		}
	})
}

func TestSaveThatTimedOutMayBeOnTheDisk(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newElectingPair(t, 0)
		p.run(time.Second)
		p.a.diskHang.Store(int64(8 * time.Second))
		p.b.isStalled = true
		p.run(7 * time.Second)
		p.b.isStalled = false
		p.run(8 * time.Second)
		p.a.diskHang.Store(0)
		p.a.diskError.Store(uintptr(syscall.EIO))
		p.run(time.Minute)
		restarted := &Service{opts: p.a.opts}
		restarted.restore()
		if !restarted.saved["db"].StandbyLost || !p.a.outcome().status.Profiles["db"].ResumesAlone {
			t.Errorf("got %+v on the disk, and %+v in the status", restarted.saved, p.a.outcome().status.Profiles)
		}
		p.a.diskError.Store(0)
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
