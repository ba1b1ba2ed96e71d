package healthprobe

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

func TestAddedTargets(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n, all := &peerNet{result: map[TargetID]Result{}}, lenientPeers("a", "b", "checked", "new", "other", "renamed")
		all[4].Peers, all[5].Host = "another", all[0].Host
		n.set(Result{Reason: ReasonRefused}, "b", "checked", "new", "other", "renamed")
		n.set(Result{Reason: ReasonOK}, "a")
		m := n.start(t, Options{}, nil, all[:2])
		expect := func(when string, targets []Target, want TargetID) {
			t.Helper()
			if err := m.SetTargets(targets); err != nil {
				t.Fatal(err)
			}
			pass(time.Minute)
			var got TargetID
			for _, v := range m.Verdicts() {
				if v.Added {
					got += v.Target
				}
			}
			if got != want {
				t.Errorf("%s: got %q added, want %q", when, got, want)
			}
		}
		expect("after a start", all[:2], "")
		m.Passed(all[2])
		expect("after a change", all, "new")
		expect("after another plan", all, "new")
		n.set(Result{Reason: ReasonOK}, "new")
		expect("after a success", all, "")
	})
}

func TestAddedSubjects(t *testing.T) {
	for name, tc := range map[string]struct {
		subject Subject
		atStart bool
		want    bool
	}{
		"beside a peer":    {Subject{Place: "new", Peers: "p"}, false, true},
		"beside gateways":  {Subject{Place: "new", Peers: "q", BesideGateways: true}, false, true},
		"at the start":     {Subject{Place: "new", Peers: "p"}, true, false},
		"in a new profile": {Subject{Place: "new", Peers: "q"}, false, false},
		"renamed":          {Subject{Place: "old", Peers: "p"}, false, false},
		"a gateway":        {Subject{Place: "new", Peers: "p", Relays: true}, false, false},
		"initial serve":    {Subject{Place: "new", Peers: "p", Initial: InitialServe}, false, false},
	} {
		var q Quorum
		now, n := time.Now(), uint64(0)
		decide := func(subjects []Subject, up ...TargetID) []Decision {
			n++
			row := Row{Observer: "a", Location: "a", N: n, At: now}
			for _, id := range up {
				row.Entries = append(row.Entries, Entry{Target: id, Health: routing.Up, Answered: true, Since: now})
			}
			if _, err := q.Receive(now, row); err != nil {
				t.Fatal(err)
			}
			return q.Decide(now, []routing.LocationName{"a"}, subjects)
		}
		tc.subject.Target = "t2"
		all := []Subject{{Target: "t1", Place: "old", Peers: "p"}, tc.subject}
		if !tc.atStart {
			decide(all[:1], "t1")
		}
		for range 2 {
			if got := decide(all, "t1")[1]; got.Failing != tc.want {
				t.Errorf("%s: got %+v, want Failing %t", name, got, tc.want)
			}
		}
		if got := decide(all, "t1", "t2")[1]; got.Failing || got.Health != routing.Up {
			t.Errorf("%s, after a success: got %+v, want up", name, got)
		}
	}
}
