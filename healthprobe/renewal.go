package healthprobe

import (
	"slices"
	"time"

	"meridian/routing"
)

// An observer sends a row only when it changes, and otherwise renews the last one. A
// renewal declares that the results are the same, and that the probes that were on
// schedule still are.

// onSchedule returns the age up to which the result of a probe is not overdue.
func onSchedule(interval time.Duration) time.Duration { return interval + time.Second }

// Repeats reports whether r differs from an earlier row only in its times, so that
// renewing the earlier row is as good as sending r.
func (r Row) Repeats(earlier Row) bool {
	return r.Location == earlier.Location && r.Anchor == earlier.Anchor && r.Abstains == earlier.Abstains &&
		r.Unanchored == earlier.Unanchored && sameEntries(r.Entries, earlier.Entries)
}

func sameEntries(a, b []Entry) bool {
	if len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] { // a renewal keeps the entries
		return true
	}
	return slices.EqualFunc(a, b, func(a, b Entry) bool {
		a.Age, b.Age = min(a.Age, 0), min(b.Age, 0) // only whether there has been a probe matters
		return a == b
	})
}

// Failures returns r with only the targets that are failing, down or being held back. It
// returns the zero Row if there are none.
func (r Row) Failures() Row {
	r.Entries = slices.DeleteFunc(slices.Clone(r.Entries), func(e Entry) bool { return !e.showsFailure() })
	if len(r.Entries) == 0 {
		return Row{}
	}
	return r
}

func (e *Entry) showsFailure() bool {
	return e.Health == routing.Down || e.Held == routing.Down || e.Holding || e.Reason.Failure()
}

// AgeAt returns an upper bound on the entry's Age at the time of a renewal. renewed is
// Row.Renewed, and interval is the target's probe interval.
func (e *Entry) AgeAt(renewed, interval time.Duration) time.Duration {
	switch limit := onSchedule(interval); {
	case e.Age < 0:
		return e.Age
	case e.Age < limit:
		return min(e.Age+renewed, limit)
	}
	return e.Age + renewed
}

// LikelyAgeAt is like AgeAt, but assumes that the probes have kept their rhythm. It is for
// display.
func (e *Entry) LikelyAgeAt(renewed, interval time.Duration) time.Duration {
	if bound := e.AgeAt(renewed, interval); bound != onSchedule(interval) || interval <= 0 {
		return bound
	}
	return (e.Age + renewed) % interval
}
