package healthprobe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/routing"
)

// TestTargetThatNobodyCanCheck gives location l0 a gateway with two addresses. Each word is the row of
// one location, with a letter for each address: up, down, held, status 503, or no route.
func TestTargetThatNobodyCanCheck(t *testing.T) {
	entries := map[rune]Entry{
		'u': {Health: routing.Up, Reason: ReasonOK}, 'd': {Health: routing.Down, Reason: ReasonTimeoutConnect},
		'h': {Health: routing.Up, Reason: ReasonOK, Holding: true}, 's': {Health: routing.Down, Reason: ReasonStatus},
		'-': {Reason: ReasonNoRoute, Age: -1},
	}
	for _, tt := range []struct{ before, rows, want string }{
		{"u- u- u-", "u- u- u-", "up unchecked"},
		{"u- u- u-", "d- d- d-", "down/unresponsive down/unresponsive"},
		{"uu uu uu", "u- u- u-", "up unchecked"},
		{"uu uu uu", "d- d- d-", "down/unresponsive down/unresponsive"},
		{"d- d- d-", "h- h- h-", "down/held down/held"},
		{"u- u- u-", "s- s- s-", "down/impaired down/impaired"},
		{"ud ud ud", "u- u- u-", "up down/impaired"},
		{"u- uu u- u- u-", "u- ud u- u- u-", "up down/unresponsive"}, // the only location with a route decides
		{"uu u- u-", "ud u- u-", "up down/unresponsive"},             // even if it is the target's own
	} {
		subjects := []Subject{{Target: "a4"}, {Target: "a6"}}
		for i := range subjects {
			s := &subjects[i]
			s.Own, s.Near, s.Group, s.Relays, s.Interval = location(0), location(0), "a", true, time.Second
		}
		q, now := Quorum{Here: location(1)}, time.Now()
		var decisions []Decision
		for n, rows := range []string{tt.before, tt.rows} {
			var voters []routing.LocationName
			for i, word := range strings.Fields(rows) {
				r := Row{Observer: fmt.Sprint(i), Location: location(i), N: uint64(n), At: now}
				for j, letter := range word {
					e := entries[letter]
					e.Target = subjects[j].Target
					r.Entries = append(r.Entries, e)
				}
				if _, err := q.Receive(now, r); err != nil {
					t.Fatal(err)
				}
				voters = append(voters, location(i))
			}
			decisions = q.Decide(now, voters, subjects)
		}
		var got []string
		for _, d := range decisions {
			if got = append(got, d.Health.String()); d.Health == routing.Down {
				got[len(got)-1] += "/" + d.Resort.String()
			}
		}
		if !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("%q, then %q: got %q, want %q", tt.before, tt.rows, got, tt.want)
		}
	}
}
