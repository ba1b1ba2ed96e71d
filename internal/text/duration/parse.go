package duration

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// Max is the longest duration that is taken.
const Max = 366 * 24 * time.Hour

// Parse reads a Go duration (2m30s) or an ISO 8601 one (PT2M30S, P1DT12H)
// without years and months, whose length varies.
func Parse(text string) (time.Duration, error) {
	rest, iso := strings.CutPrefix(text, "P")
	if !iso {
		return time.ParseDuration(text)
	}
	date, clock, timed := strings.Cut(rest, "T")
	if rest == "" || timed && clock == "" {
		return 0, strconv.ErrSyntax
	}
	days, dateErr := sum(date, []unit{{"W", 7 * 24 * time.Hour}, {"D", 24 * time.Hour}})
	hours, clockErr := sum(clock, []unit{{"H", time.Hour}, {"M", time.Minute}, {"S", time.Second}})
	return days + hours, errors.Join(dateErr, clockErr)
}

// unit is a letter of an ISO 8601 duration, and what it counts.
type unit struct {
	letter string
	length time.Duration
}

// sum adds up one part of an ISO 8601 duration. Each unit may come once, in this
// order.
func sum(text string, units []unit) (total time.Duration, err error) {
	for _, u := range units {
		number, rest, found := strings.Cut(text, u.letter)
		if !found {
			continue
		}
		n, err := strconv.ParseFloat(number, 64)
		if err != nil || strings.Trim(number, "0123456789.") != "" || n*float64(u.length) > float64(Max) {
			return 0, strconv.ErrSyntax
		}
		total += time.Duration(n * float64(u.length))
		text = rest
	}
	if text != "" {
		return 0, strconv.ErrSyntax
	}
	return total, nil
}
