package duration

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// Max is the longest duration that configuration files and the admin API accept.
const Max = 366 * 24 * time.Hour

// Parse parses a duration in Go syntax, which may begin with days (2m30s, 1d12h), or in ISO 8601
// syntax (PT2M30S, P1DT12H). Years and months are not supported because their length varies.
func Parse(text string) (time.Duration, error) {
	rest, iso := strings.CutPrefix(text, "P")
	if !iso {
		return parseWithDays(text)
	}
	date, clock, timed := strings.Cut(rest, "T")
	if rest == "" || timed && clock == "" {
		return 0, strconv.ErrSyntax
	}
	days, dateErr := sum(date, []unit{{"W", 7 * 24 * time.Hour}, {"D", 24 * time.Hour}})
	hours, clockErr := sum(clock, []unit{{"H", time.Hour}, {"M", time.Minute}, {"S", time.Second}})
	return days + hours, errors.Join(dateErr, clockErr)
}

func parseWithDays(text string) (time.Duration, error) {
	digits, rest, found := strings.Cut(text, "d")
	if !found {
		return time.ParseDuration(text)
	}
	days, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return 0, strconv.ErrSyntax
	}
	return time.ParseDuration(strconv.FormatUint(24*days, 10) + "h" + rest)
}

// unit is an ISO 8601 unit designator and its length.
type unit struct {
	letter string
	length time.Duration
}

// sum adds up the date part or the time part of an ISO 8601 duration. Each unit may
// appear once, in the order of units.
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
