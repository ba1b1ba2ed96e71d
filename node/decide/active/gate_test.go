package active

import (
	"testing"
	"time"

	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/internal/testing/clocktest"
	"meridian/node/state/election"
)

func TestGateDrainsAndAborts(t *testing.T) {
	for name, lease := range map[string]time.Duration{"closed": time.Minute, "expired": 0} {
		clocktest.Bubble(t, func(t *testing.T) {
			g, aborted, drainTime := newGate(func() {}), 0, min(election.DrainTime, lease+election.LeaseGrace)
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Second + lease)}, nil, 0)
			short, _ := g.Enter(func() { t.Errorf("%s: a request that has ended was aborted", name) })
			g.Enter(func() { aborted++ })
			time.Sleep(time.Second)
			for elapsed := time.Duration(0); elapsed < 10*time.Second; elapsed += stepInterval {
				s := g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, nil, 0)
				if elapsed == time.Second/2 {
					short(false)
				}
				for _, overdue := range s.overdue {
					overdue.end(true)
				}
				_, admitted := g.Enter(nil)
				wantBusy, wantAborted := elapsed < drainTime+election.AbortTime, elapsed >= drainTime
				if admitted || s.busy != wantBusy || (aborted == 1) != wantAborted {
					t.Fatalf("%s, after %v: got admitted %t, busy %t and %d aborts", name, elapsed, admitted, s.busy, aborted)
				}
				time.Sleep(stepInterval)
			}
		})
	}
}

func TestGateStaysBusyAfterACancelledRequest(t *testing.T) {
	for _, cancelled := range []bool{false, true} {
		clocktest.Bubble(t, func(t *testing.T) {
			g := newGate(func() {})
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Minute)}, nil, 0)
			leave, _ := g.Enter(nil)
			leave(cancelled)
			first := g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, nil, 0)
			time.Sleep(election.AbortTime)
			if later := g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, nil, 0); first.busy != cancelled || later.busy {
				t.Errorf("cancelled %t: got busy %t at first and %t later", cancelled, first.busy, later.busy)
			}
		})
	}
}

func TestGateStaysBusyAfterALateAbort(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g := newGate(func() {})
		g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(election.Lease)}, nil, 0)
		g.Enter(func() {})
		time.Sleep(time.Minute) // the process is suspended
		first := g.set(time.Now(), &election.Result{}, nil, 0)
		time.Sleep(election.AbortTime)
		if later := g.set(time.Now(), &election.Result{}, nil, 0); len(first.overdue) != 1 || !first.busy || later.busy {
			t.Errorf("got %d aborts, and busy %t at first and %t later", len(first.overdue), first.busy, later.busy)
		}
	})
}

func TestGateKeepsHoldingWhenAPrimaryCheckEndsASwitchover(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g, start := newGate(func() {}), time.Now()
		g.set(start, &election.Result{Since: start, Switchover: election.Switchover{To: "b"}}, nil, 0)
		time.Sleep(election.PauseTime - time.Second)
		g.set(time.Now(), &election.Result{Since: start, Cause: election.CausePrimary}, nil, 0)
		if !g.Wait(t.Context(), start) {
			t.Error("a request failed within the pause, just before the next location opened")
		}
	})
}

func TestGateHoldsRequestsOnlyBriefly(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		const delay = 10 * time.Second
		g := newGate(func() {})
		expect := func(want disposition.Facts) {
			t.Helper()
			if got, _ := g.Facts(); got != want {
				t.Errorf("got the facts %b, want %b", got, want)
			}
		}
		for range 2 {
			g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, nil, delay)
			expect(disposition.Inactive | disposition.Switching)
			start := time.Now()
			for g.Wait(t.Context(), start) {
			}
			if waited := time.Since(start); waited != delay+holdMargin {
				t.Errorf("a request waited for %v, want %v", waited, delay+holdMargin)
			}
			expect(disposition.Inactive)
			g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, []gateway.Peer{{Node: "b"}}, delay)
			expect(disposition.Inactive | disposition.ActiveElsewhere)
		}
	})
}

func TestGateChecksForASuccessorAfterAPause(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		clocktest.Bubble(t, func(t *testing.T) {
			g := newGate(func() {})
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Hour), Unleased: true}, nil, 0)
			g.Enter(func() {})
			fence := g.Fence()
			time.Sleep(time.Minute)
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Hour), Unleased: true, Apart: true}, nil, 0)
			if _, admitted := g.Enter(nil); admitted || !g.isDoubted() {
				t.Errorf("got admitted %t and doubted %t, want a check first", admitted, g.isDoubted())
			}
			start := time.Now()
			time.AfterFunc(time.Second, func() {
				if replaced {
					g.set(time.Now(), &election.Result{Unleased: true, DeposedHere: true}, nil, 0)
				}
				g.checked()
			})
			if err := fence(); (err != nil) != replaced || time.Since(start) != time.Second {
				t.Errorf("replaced %t: got %v after %v", replaced, err, time.Since(start))
			}
		})
	}
}

func TestFenceEndsWithSingleActive(t *testing.T) {
	g := newGate(func() {})
	g.set(time.Now(), &election.Result{Unleased: true}, nil, 0)
	fence := g.Fence()
	if fence() == nil {
		t.Error("as a standby: got no error, want one")
	}
	if g.liftFence(); fence() != nil {
		t.Error("without singleActive: got an error, want none")
	}
}
