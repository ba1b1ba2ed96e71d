package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
)

func (n *testNotifier) addCritical(subject string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.problems = append(n.problems, api.Problem{
		Severity: critical, Code: "location_lost", Subject: subject, Text: subject + " is lost",
	})
}

// A sender without a majority has failed to deliver a page, and the receiver becomes reachable.
func TestPageThatWasQueuedWhileCutOff(t *testing.T) {
	for name, tt := range map[string]struct {
		step  func(n *testNotifier, i int) // every 10 s
		pages bool
	}{
		"more problems follow": {func(n *testNotifier, i int) { n.addCritical(fmt.Sprint("location/l", i)) }, true},
		"the majority flaps":   {func(n *testNotifier, i int) { n.alone.Store(i%4 == 0) }, true},
		"the majority's record wins": {func(n *testNotifier, i int) {
			if i > 0 {
				return
			}
			n.editRecord(func(r *record) {
				r.Sender, r.Queue = "other", nil
				clear(r.Open)
				clear(r.Failing)
			})
			n.alone.Store(false)
			n.mu.Lock()
			defer n.mu.Unlock()
			n.problems = nil
		}, false},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			n := startNotifier(t)
			n.alone.Store(true)
			n.dark.Store(true)
			n.addCritical("location/us")
			time.Sleep(19 * time.Second)
			n.dark.Store(false)
			for i := range 9 {
				tt.step(n, i)
				time.Sleep(10 * time.Second)
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			isPage := func(text string) bool { return strings.HasPrefix(text, "location/us is lost") }
			if slices.ContainsFunc(n.accepted, isPage) != tt.pages {
				t.Errorf("%s: got %q, want a page: %t", name, n.accepted, tt.pages)
			}
		})
	}
}
