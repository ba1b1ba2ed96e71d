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
// one location, with a letter for each address: up, down, held, status 503, refused, network lost,
// no hairpin (p), or no route. A location with the word x is out of contact.
func TestTargetThatNobodyCanCheck(t *testing.T) {
	entries := map[rune]Entry{
		'u': {Health: routing.Up, Reason: ReasonOK}, 'd': {Health: routing.Down, Reason: ReasonTimeoutConnect},
		'h': {Health: routing.Up, Reason: ReasonOK, Holding: true}, 's': {Health: routing.Down, Reason: ReasonStatus},
		'r': {Health: routing.Down, Reason: ReasonRefused}, 'l': {Health: routing.Down, Reason: ReasonNetworkLost},
		'p': {Reason: ReasonNoHairpin, Age: -1}, '-': {Reason: ReasonNoRoute, Age: -1},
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
		{"u- u- u-", "r- r- r-", "down/unresponsive down/broken"},
		{"u- u- u-", "r- r- d-", "down/unresponsive down/unresponsive"},
		{"r- r- r-", "r- r- r-", "down/unresponsive down/unresponsive"}, // the check may have the wrong port
		{"s- s- s-", "s- d- s-", "down/impaired down/impaired"},
		{"s- s-", "s- d-", "down/unresponsive down/unresponsive"},
		{"u- u-", "l- x", "down/broken down/unresponsive"},
		{"pp uu", "pp x", "unchecked unchecked"},
		{"pp x", "pp x", "failing failing"},
	} {
		subjects := []Subject{{Target: "a4"}, {Target: "a6"}}
		for i := range subjects {
			s := &subjects[i]
			s.Own, s.Near, s.Group, s.Relays, s.Interval = location(0), location(0), "a", true, time.Second
		}
		q, now := Quorum{Here: location(1)}, time.Now()
		var decisions []Decision
		for n, rows := range []string{tt.before, tt.rows} {
			now = now.Add(longSilence)
			var voters []routing.LocationName
			for i, word := range strings.Fields(rows) {
				if voters = append(voters, location(i)); word == "x" {
					continue
				}
				r := Row{Observer: fmt.Sprint(i), Location: location(i), N: uint64(n), At: now}
				for j, letter := range word {
					e := entries[letter]
					e.Target = subjects[j].Target
					r.Entries = append(r.Entries, e)
				}
				if _, err := q.Receive(now, r); err != nil {
					t.Fatal(err)
				}
			}
			decisions = q.Decide(now, voters, subjects)
		}
		var got []string
		for _, d := range decisions {
			if got = append(got, d.Health.String()); d.Health == routing.Down {
				got[len(got)-1] += "/" + d.Resort.String()
			} else if d.Failing {
				got[len(got)-1] = "failing"
			}
		}
		if !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("%q, then %q: got %q, want %q", tt.before, tt.rows, got, tt.want)
		}
	}
}
