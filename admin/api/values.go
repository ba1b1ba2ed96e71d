package api

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"meridian/internal/text/duration"
	"meridian/routing"
)

// List is a slice whose JSON form is never null: an empty one is [].
type List[T any] []T

// MarshalJSON implements json.Marshaler.
func (l List[T]) MarshalJSON() ([]byte, error) {
	if len(l) == 0 {
		return []byte("[]"), nil
	}
	return json.Marshal([]T(l))
}

// Instant returns t in UTC, nil if it is zero.
func Instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

// Counted formats a count with its noun, as in "1 target" or "2 targets". Pass many for
// an irregular plural.
func Counted[N int | int64 | uint64](n N, one string, many ...string) string {
	switch {
	case n == 1:
		return "1 " + one
	case len(many) > 0:
		return fmt.Sprintf("%d %s", n, many[0])
	default:
		return fmt.Sprintf("%d %ss", n, one)
	}
}

// ParseDuration is like duration.Parse, but the result must be between 1 second and 366
// days.
func ParseDuration(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if err != nil {
		return 0, fmt.Errorf("duration %.40q: must be written like 30m, 7d or PT30M", text)
	}
	if d < time.Second || d > duration.Max {
		return 0, fmt.Errorf("duration %.40q: must be between 1s and %.0f days", text, duration.Max.Hours()/24)
	}
	return d, nil
}

// Shares is the resolution of shares of clients: parts of 4096.
const Shares = 4096

// WarmupSteps is the number of steps in which gateways warm up.
const WarmupSteps = routing.WarmupSteps

// ParseShare parses a share of clients, such as "20%", into parts of Shares. The share
// must be greater than 0% and at most 100%.
func ParseShare(text string) (int, error) {
	number, found := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(number, 64)
	parts := math.Round(percent / 100 * Shares)
	if !found || err != nil || !(percent > 0 && percent <= 100) || parts < 1 {
		return 0, fmt.Errorf("share %.40q: must be a percentage between 0.025%% and 100%%, such as 20%%", text)
	}
	return int(parts), nil
}

// Millis converts a duration to milliseconds for JSON.
func Millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
