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
			g, aborted := newGate(func() {}), 0
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Second + lease)}, nil, 0)
			short, _ := g.Enter(func() { t.Errorf("%s: a request that has ended was aborted", name) })
			g.Enter(func() { aborted++ })
			time.Sleep(time.Second)
			for elapsed := time.Duration(0); elapsed < 10*time.Second; elapsed += stepInterval {
				s := g.set(time.Now(), &election.Result{OpenUntil: time.Time{}}, nil, 0)
				if elapsed == time.Second {
					short(false)
				}
				for _, overdue := range s.overdue {
					overdue.end(true)
				}
				_, admitted := g.Enter(nil)
				wantBusy, wantAborted := elapsed < election.DrainTime+election.AbortTime, elapsed >= election.DrainTime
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

func TestFenceWaitsForTheSearchForASuccessor(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		clocktest.Bubble(t, func(t *testing.T) {
			g := newGate(func() {})
			renew := func() {
				g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Second), Alone: true}, nil, 0)
			}
			renew()
			fence := g.Fence()
			if err := fence(); err != nil {
				t.Fatalf("with a lease: %v", err)
			}
			time.Sleep(time.Minute)
			start := time.Now()
			if replaced {
				renew = func() { g.set(time.Now(), &election.Result{}, nil, 0) }
			}
			time.AfterFunc(time.Second, renew)
			if err := fence(); (err != nil) != replaced || time.Since(start) < time.Second {
				t.Errorf("replaced %t: got %v after %v", replaced, err, time.Since(start))
			}
		})
	}
}

func TestOnlyFencedConnectionsOutliveALease(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		g := newGate(func() {})
		for _, alone := range []bool{false, true} {
			g.set(time.Now(), &election.Result{OpenUntil: time.Now().Add(time.Second), Alone: alone}, nil, 0)
			g.Enter(nil)
		}
		time.Sleep(time.Minute)
		if s := g.set(time.Now(), &election.Result{Alone: true}, nil, 0); len(s.overdue) != 1 || s.overdue[0].fenced {
			t.Errorf("got %d overdue connections, want only the one without a fence", len(s.overdue))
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

func TestFenceEndsWithSingleActive(t *testing.T) {
	g := newGate(func() {})
	g.set(time.Now(), &election.Result{Alone: true}, nil, 0)
	fence := g.Fence()
	if g.liftFence(); fence() != nil {
		t.Error("without singleActive: got an error, want none")
	}
	if g.set(time.Now(), &election.Result{}, nil, 0); fence() == nil {
		t.Error("as a standby: got no error, want one")
	}
}
