package election

import (
	"testing"
	"time"
)

// TestStartingNodeIsAwaited checks that a node waits for a starting node only if it may have been
// replaced, and only for a limited time.
func TestStartingNodeIsAwaited(t *testing.T) {
	for name, tt := range map[string]struct {
		previous  Call
		ago, wait time.Duration
	}{
		"the standby restarts":    {Call{Reply: &Status{}}, time.Second, 0},
		"a stopped standby boots": {Call{Refused: true}, time.Second, 0},
		"this node was cut off":   {Call{Reply: &Status{}}, time.Minute, maxStartup},
		"it never had contact":    {Call{}, time.Second, maxStartup},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Unix(1000, 0)
			e := New(Member{ID: "a", Location: "us", Gateway: true}, start, nil, nil)
			e.members = []Member{e.self, {ID: "b", Location: "eu", Gateway: true}}
			call := func(c Call, after time.Duration) {
				e.now = start.Add(after)
				c.To, c.Sent, c.Ended = "b", e.now, e.now
				e.Called(&c)
			}
			call(tt.previous, 0)
			for elapsed := time.Duration(0); elapsed < 3*maxStartup; elapsed += time.Second {
				call(Call{}, tt.ago+elapsed) // other failures must not prolong the wait
				call(Call{Declined: true}, tt.ago+elapsed)
				if got := e.now.Sub(e.checkedOthers()) < Lease; got != (elapsed >= tt.wait) {
					t.Errorf("after %v: has a lease is %t, want one from %v on", elapsed, got, tt.wait)
				}
			}
		})
	}
}

func TestOnlyALastingLackOfHandshakesIsAHang(t *testing.T) {
	// In a call, h stands for a failed handshake, and c for a failed connection.
	for calls, want := range map[string]bool{"ccch": false, "hhhc": false, "hhch": false, "cchh": true, "hhhh": true} {
		now := time.Unix(1000, 0)
		e := New(Member{ID: "a", Location: "us", Gateway: true}, now, nil, nil)
		e.members = []Member{e.self, {ID: "b", Location: "eu", Gateway: true}}
		for _, kind := range calls {
			e.Called(&Call{To: "b", Sent: now, Ended: now.Add(callTimeout), NoHandshake: kind == 'h'})
			now = now.Add(callTimeout)
		}
		e.now = now
		if got, _ := e.Successors(); len(got) != 1 || got[0].Hung != want {
			t.Errorf("after the calls %s: got %v, want hung %t", calls, got, want)
		}
	}
}
