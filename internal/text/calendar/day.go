package calendar

import "time"

// Day is a calendar date without a time zone.
type Day struct {
	Year  int
	Month time.Month
	Day   int
}

// DayOf returns the date of t in the given time zone.
func DayOf(t time.Time, zone *time.Location) Day {
	y, m, d := t.In(zone).Date()
	return Day{Year: y, Month: m, Day: d}
}

// Plus returns the day n days later.
func (d Day) Plus(n int) Day {
	y, m, day := time.Date(d.Year, d.Month, d.Day+n, 12, 0, 0, 0, time.UTC).Date()
	return Day{Year: y, Month: m, Day: day}
}

// Weekday returns the day of the week.
func (d Day) Weekday() time.Weekday {
	return time.Date(d.Year, d.Month, d.Day, 12, 0, 0, 0, time.UTC).Weekday()
}

// At returns the instant at which the local time in zone is clock (a time since
// midnight, less than 24h) on this day. If a daylight saving change makes that time
// occur twice, At returns the first occurrence. If the change skips that time, At
// returns the instant of the change.
func (d Day) At(clock time.Duration, zone *time.Location) time.Time {
	h, m := int(clock/time.Hour), int(clock%time.Hour/time.Minute)
	t := time.Date(d.Year, d.Month, d.Day, h, m, 0, 0, zone)
	if !hasLocalTime(t, d, clock) {
		return nearestTransition(t)
	}
	return firstOccurrence(t, d, clock)
}

// hasLocalTime reports whether the local date and time of t are d and clock.
func hasLocalTime(t time.Time, d Day, clock time.Duration) bool {
	y, m, day := t.Date()
	h, min, sec := t.Clock()
	at := time.Duration(h)*time.Hour + time.Duration(min)*time.Minute + time.Duration(sec)*time.Second
	return Day{Year: y, Month: m, Day: day} == d && at == clock.Truncate(time.Minute)
}

// nearestTransition returns the zone transition closest to t. When time.Date is given a
// local time that does not exist, it returns a time just before or after the transition
// that skipped it.
func nearestTransition(t time.Time) time.Time {
	start, end := t.ZoneBounds()
	if !start.IsZero() && (end.IsZero() || t.Sub(start) <= end.Sub(t)) {
		return start
	}
	return end
}

// firstOccurrence returns the earlier instant if the local time of t occurs twice, and
// t otherwise.
func firstOccurrence(t time.Time, d Day, clock time.Duration) time.Time {
	start, _ := t.ZoneBounds()
	if start.IsZero() {
		return t
	}
	_, now := t.Zone()
	_, before := start.Add(-time.Second).Zone()
	first := t.Add(time.Duration(now-before) * time.Second)
	if first.Before(start) && hasLocalTime(first, d, clock) {
		return first
	}
	return t
}
