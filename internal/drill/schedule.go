package drill

import (
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"meridian/internal/text/calendar"
)

// Schedule runs one drill in each occurrence of Window. The drill starts as early as possible, but
// must fit in the window and avoid the Blocked intervals.
type Schedule struct {
	// Spec is the template for each drill. Its Schedule field holds the name of this schedule.
	Spec    Spec
	Window  Window
	Blocked []Interval
}

// horizon is the number of days to search for the next drill. It exceeds a year, so that a long
// blocked period does not end a schedule.
const horizon = 400

// At returns the spec of the drill that begins at start. Its ID is derived from the schedule's name
// and start, so that two nodes cannot start duplicate drills.
func (s Schedule) At(start time.Time) Spec {
	spec := s.Spec
	name := s.Spec.Schedule
	if len(name) > maxScheduleName {
		name = fmt.Sprintf("%s-%08x", name[:maxScheduleName-9], crc32.ChecksumIEEE([]byte(name)))
	}
	spec.ID = name + "-" + start.UTC().Format("20060102-150405") + "z"
	return spec
}

// maxScheduleName is the longest schedule name that fits in a drill ID. Longer names are truncated
// and given a checksum.
const maxScheduleName = 63 - len("-20060102-150405z")

// Next returns the start of the first drill after the given time. ok is false if no drill fits
// within horizon days.
func (s Schedule) Next(after time.Time) (start time.Time, ok bool) {
	// Begin in the past, because a window can extend beyond midnight.
	first := calendar.DayOf(after, s.Window.Zone).Plus(-2)
	for n := range horizon {
		if start, ok = s.startOn(first.Plus(n), after); ok {
			// The next day's drill may start even sooner if daylight saving time shortens this day.
			if next, sooner := s.startOn(first.Plus(n+1), after); sooner && next.Before(start) {
				start = next
			}
			return start, true
		}
	}
	return time.Time{}, false
}

// Due returns the start time of a drill that was scheduled to begin within the grace period before
// now, if there is one. Drills that were missed by longer are skipped.
func (s Schedule) Due(now time.Time, grace time.Duration) (start time.Time, ok bool) {
	start, ok = s.Next(now.Add(-grace - 1))
	return start, ok && !start.After(now)
}

// ScalingWait returns how long a drill that is due can wait for new gateways, and still end
// within its window.
func (s Schedule) ScalingWait(now time.Time) time.Duration {
	const step = 10 * time.Second
	for wait := MaxScalingWait; wait > 0; wait -= step {
		later := s
		later.Blocked = append(slices.Clone(s.Blocked), Interval{From: now.AddDate(0, 0, -8), To: now.Add(wait)})
		if _, due := later.Due(now.Add(wait), 0); due {
			return wait
		}
	}
	return 0
}

// startOn returns the drill's earliest start time in the window of day d. The drill must fit in the
// window and avoid the blocked intervals. It returns false unless the start is after the given time.
func (s Schedule) startOn(d calendar.Day, after time.Time) (time.Time, bool) {
	if !slices.Contains(s.Window.Days, d.Weekday()) {
		return time.Time{}, false
	}
	blocked := slices.Clone(s.Blocked)
	slices.SortFunc(blocked, func(a, b Interval) int { return a.From.Compare(b.From) })
	start := d.At(s.Window.Start, s.Window.Zone)
	closes := start.Add(s.Window.Duration)
	for _, b := range blocked {
		if (Interval{From: start, To: start.Add(s.Spec.For)}).overlaps(b) {
			start = b.To
		}
	}
	return start, start.After(after) && !start.Add(s.Spec.For).After(closes)
}

// String formats the schedule, for example as "weekly-east: Monday, Thursday 02:30 Europe/Berlin".
func (s Schedule) String() string {
	out := s.Spec.Schedule + ":"
	for i, d := range s.Window.Days {
		if i > 0 {
			out += ","
		}
		out += " " + d.String()
	}
	start := s.Window.Start
	return out + fmt.Sprintf(" %02d:%02d %s", start/time.Hour, start%time.Hour/time.Minute, s.Window.Zone)
}

// Window is a period that recurs weekly in a time zone.
type Window struct {
	Days     []time.Weekday // days on which the window opens
	Start    time.Duration  // local time of day at which the window opens; less than 24 h
	Duration time.Duration  // length of the window, from 1 min to 24 h
	Zone     *time.Location
}

// Interval is a period of time that includes From and excludes To.
type Interval struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

func (i Interval) overlaps(o Interval) bool { return i.From.Before(o.To) && o.From.Before(i.To) }

// Days returns the interval from the start of the first day to the end of the last, allowing for
// daylight saving time in zone.
func Days(first, last calendar.Day, zone *time.Location) Interval {
	return Interval{From: first.At(0, zone), To: last.Plus(1).At(0, zone)}
}
