package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"meridian/cmd/meridian/output"

	"meridian/configs"
	"meridian/internal/text/duration"
)

// locationLabel returns the readable name for a location ID. It contains no spaces, so
// that scripts can split table rows on spaces.
func locationLabel(id string) string { return orDash(configs.LocationLabel(id)) }

func orDash(s string) string { return cmp.Or(s, "-") }

// printIfSet formats a value, or writes nothing if it is empty.
func printIfSet(w io.Writer, format, value string) {
	if value != "" {
		fmt.Fprintf(w, format, value)
	}
}

// lineIfSet is like printIfSet, but writes an output.Line.
func lineIfSet(w io.Writer, format, value string) {
	if value != "" {
		output.Line(w, format, value)
	}
}

// nonZero formats n, or returns "" if n is 0.
func nonZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// timeLayout is the format of timestamps.
const timeLayout = "2006-01-02 15:04:05Z"

// formatTime formats t in UTC, or returns "-" if t is nil.
func formatTime(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format(timeLayout)
}

func timeOfDay(t time.Time) string { return t.Format("15:04:05.000Z") }

// age formats the time that has passed since t.
func age(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return time.Since(t).Round(time.Second).String()
}

// beforeAfter formats a value before and after a change, or only once if it is
// unchanged.
func beforeAfter(before, after string) string {
	if before == after {
		return before
	}
	return before + " -> " + after
}

func percent(share float64) string {
	switch p := 100 * share; {
	case p > 0 && p < 0.1:
		return "<0.1%"
	case p < 10 && p > 0:
		return fmt.Sprintf("%.1f%%", p)
	default:
		return fmt.Sprintf("%.0f%%", p)
	}
}

func ms(t *float64) string {
	if t == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f ms", *t)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func formatSeconds(s float64) string { return duration.Short(seconds(s)) }
