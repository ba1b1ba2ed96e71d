package main

import (
	"cmp"
	"strconv"
	"time"

	"meridian/configs"
)

// place returns the readable name for the id of a location; it has no blanks,
// so that tables can be split there.
func place(id string) string { return dash(configs.LocationLabel(id)) }

func dash(s string) string { return cmp.Or(s, "-") }

// number formats a number; empty for 0.
func number(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// momentLayout is the format of instants.
const momentLayout = "2006-01-02 15:04:05Z"

// moment formats an instant; "-" for none.
func moment(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format(momentLayout)
}

func clock(t time.Time) string { return t.Format("15:04:05.000Z") }

// age formats how long ago an instant was.
func age(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return time.Since(t).Round(time.Second).String()
}
