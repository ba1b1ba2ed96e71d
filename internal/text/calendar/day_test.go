package calendar_test

import (
	"testing"
	"time"
	_ "time/tzdata"

	"meridian/internal/text/calendar"
)

// TestAt: a time that the clocks show twice is the first, one that they skip is
// the change.
func TestAt(t *testing.T) {
	for _, c := range []struct {
		zone  string
		day   calendar.Day
		clock time.Duration
		want  string
	}{
		{"Europe/Berlin", calendar.Day{Year: 2026, Month: 3, Day: 28}, 150 * time.Minute, "2026-03-28T02:30:00+01:00"},
		{"Europe/Berlin", calendar.Day{Year: 2026, Month: 3, Day: 29}, 150 * time.Minute, "2026-03-29T03:00:00+02:00"},
		{"Europe/Berlin", calendar.Day{Year: 2026, Month: 10, Day: 25}, 150 * time.Minute, "2026-10-25T02:30:00+02:00"},
		{"America/Santiago", calendar.Day{Year: 2026, Month: 9, Day: 6}, 0, "2026-09-06T01:00:00-03:00"},
		{"UTC", calendar.Day{Year: 2026, Month: 2, Day: 28}.Plus(1), 0, "2026-03-01T00:00:00Z"},
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.day.At(c.clock, zone).Format(time.RFC3339); got != c.want {
			t.Errorf("%v at %s in %s: got %s, want %s", c.day, c.clock, c.zone, got, c.want)
		}
	}
}
