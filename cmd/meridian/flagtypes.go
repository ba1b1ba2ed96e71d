package main

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"meridian/internal/text/duration"
)

var errDuration = errors.New("must be a duration such as 30s, 10m, 7d or PT10M")

// durationFlag is a flag in the syntax of all other durations.
type durationFlag time.Duration

func (f *durationFlag) String() string { return time.Duration(*f).String() }
func (*durationFlag) Type() string     { return "duration" }

func (f *durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return errDuration
	}
	*f = durationFlag(d)
	return nil
}

// limitFlag is a time limit that is given as a number of units, or as a duration.
type limitFlag struct {
	unit  time.Duration
	value *float64 // nil if the flag was not given
}

func (*limitFlag) Type() string { return "float" }

func (f *limitFlag) String() string {
	if f.value == nil {
		return ""
	}
	return strconv.FormatFloat(*f.value, 'g', -1, 64)
}

func (f *limitFlag) Set(text string) error {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		d, err := duration.Parse(text)
		if err != nil {
			return errors.New("must be a number, or a duration such as 30s")
		}
		n = float64(d) / float64(f.unit)
	}
	f.value = &n
	return nil
}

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
	if age, err := duration.Parse(strings.TrimPrefix(text, "-")); err == nil && age >= 0 { // a minus sign is ignored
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

// profileFlag is a flag that narrows a command to one profile. It rejects an empty value, so that
// an unset shell variable cannot move a whole region.
type profileFlag string

func (p *profileFlag) String() string { return string(*p) }
func (*profileFlag) Type() string     { return "string" }

func (p *profileFlag) Set(name string) error {
	switch {
	case strings.Trim(name, ". ") == "":
		return errors.New("must be the name of a profile")
	case *p != "":
		return errors.New("only one profile can be given")
	}
	*p = profileFlag(name)
	return nil
}

// nonEmptyFlag rejects an empty value, so that an unset shell variable cannot remove a limit.
type nonEmptyFlag string

func (f *nonEmptyFlag) String() string { return string(*f) }
func (*nonEmptyFlag) Type() string     { return "string" }

func (f *nonEmptyFlag) Set(value string) error {
	if value == "" {
		return errors.New("must not be empty")
	}
	*f = nonEmptyFlag(value)
	return nil
}
