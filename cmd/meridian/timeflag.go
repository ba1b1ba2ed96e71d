package main

import (
	"errors"
	"strings"
	"time"

	"meridian/internal/text/duration"
)

// timeFlag is a flag that holds a point in time. It is zero if the flag was not given.
type timeFlag struct{ time.Time }

// Type implements pflag.Value.
func (*timeFlag) Type() string { return "time" }

// String returns the time in RFC 3339 format, or "" if it is zero.
func (f *timeFlag) String() string {
	if f.IsZero() {
		return ""
	}
	return f.Format(time.RFC3339Nano)
}

// Set implements pflag.Value.
func (f *timeFlag) Set(text string) (err error) {
	f.Time, err = parseTime(strings.TrimSpace(text), time.Now().UTC())
	return err
}

// parseTime parses an absolute time, the most recent occurrence of a time of day, or an age.
func parseTime(text string, now time.Time) (time.Time, error) {
	if text == "now" {
		return now, nil
	}
	if age, ok := parseAge(text); ok {
		return now.Add(-age), nil
	}
	if t, err := time.Parse(time.DateOnly, text); err == nil {
		return t, nil
	}
	for _, clock := range []string{"15:04:05Z07:00", "15:04Z07:00", "15:04:05", "15:04"} {
		layout := time.DateOnly + "T" + clock
		if t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			return t.UTC(), nil
		}
		if t, err := time.Parse(layout, now.AddDate(0, 0, 1).Format(time.DateOnly)+"T"+text); err == nil {
			for t = t.UTC(); t.After(now); {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
	}
	return time.Time{}, errors.New(`must be a time such as 2026-12-28T14:05:00Z, "2026-12-28 14:05", 2026-12-28, 14:05 or now, or an age such as 90m or 7d`)
}

// parseAge parses a duration. A minus sign is ignored.
func parseAge(text string) (age time.Duration, ok bool) {
	age, err := duration.Parse(strings.TrimPrefix(text, "-"))
	return age, err == nil && age >= 0
}
