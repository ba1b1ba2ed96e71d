package plans

import (
	"errors"
	"testing"
	"time"

	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/planhead"
)

// TestAwaitNewest writes a head without applying its plan, as a primary with a slow disk does.
func TestAwaitNewest(t *testing.T) {
	serve := func(n *testNode, h planhead.Head) {
		n.o.Serve(n.publisher.Load().WithVersion(h.Version(), "cluster"), true, "")
	}
	fail := func(n *testNode, h planhead.Head) {
		n.Failures.recordApplyFailure(h, errors.New("it does not compile"))
	}
	for _, tt := range []struct {
		name        string
		then        func(*testNode, planhead.Head) // called after a second
		first, next time.Duration                  // how long two consecutive calls wait
	}{
		{"applied", serve, time.Second, 0},
		{"refused", fail, time.Second, 0},
		{"stuck", func(*testNode, planhead.Head) {}, awaitTimeout, awaitTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) { o.Clustered = true })
				g := n.publisher.Load().WithVersion(n.Role.NextVersion(), "cluster")
				h := n.commits.newHead(g, nil, planhead.Head{}, proposal{bundle: g.Bundle, by: "alice"})
				p := proposal{bypass: []string{catalogue.CheckStored}}
				if _, err := n.commits.writeHead(t.Context(), g, h, p, func() {}); err != nil {
					t.Fatal(err)
				}
				time.AfterFunc(time.Second, func() { tt.then(n, h) })
				for _, want := range []time.Duration{tt.first, tt.next} {
					start := time.Now()
					n.Follower.AwaitNewest(t.Context())
					if got := time.Since(start); got < want || got > want+awaitInterval {
						t.Errorf("waited %v, want %v", got, want)
					}
				}
			})
		})
	}
}
