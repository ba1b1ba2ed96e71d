package intent

import (
	"fmt"
	"strconv"
	"time"
)

// Time is a hybrid logical clock timestamp. The upper 48 bits are Unix milliseconds, and the lower
// 16 are a counter. A node's timestamps always increase.
type Time uint64

// counterBits is the width of the counter in a Time.
const counterBits = 16

// TimeOf returns the first Time in a wall-clock millisecond. Times before 1970 or after
// the year 10889 are clamped.
func TimeOf(wall time.Time) Time {
	ms := min(max(wall.UnixMilli(), 0), 1<<(64-counterBits)-1)
	return Time(ms) << counterBits
}

// Wall returns the wall-clock part of t, which has millisecond precision.
func (t Time) Wall() time.Time { return time.UnixMilli(int64(t >> counterBits)) }

// String formats t as 16 hexadecimal digits, so that sorting the strings also sorts the times.
func (t Time) String() string { return fmt.Sprintf("%016x", uint64(t)) }

// ParseTime parses the output of Time.String.
func ParseTime(s string) (Time, error) {
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 {
		return 0, fmt.Errorf("time %.40q: must be 16 hexadecimal digits", s)
	}
	return Time(n), nil
}

// MarshalText implements encoding.TextMarshaler.
func (t Time) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Time) UnmarshalText(text []byte) (err error) {
	*t, err = ParseTime(string(text))
	return err
}

// MaxAhead is how far in the future another node's timestamp may be before Observe ignores it.
const MaxAhead = 60 * time.Second

// Clock is a node's hybrid logical clock. The zero value is ready to use. It is not safe for
// concurrent use.
type Clock struct{ last Time }

// Next returns a timestamp that is later than all previous ones and no earlier than wall.
func (c *Clock) Next(wall time.Time) Time {
	c.last = max(c.last+1, TimeOf(wall))
	return c.last
}

// Observe advances the clock to another node's timestamp t. If t is more than MaxAhead in the
// future, Observe ignores it and returns true. This keeps one wrong clock from advancing all
// others.
func (c *Clock) Observe(t Time, wall time.Time) (ahead bool) {
	if t > TimeOf(wall.Add(MaxAhead)) {
		return true
	}
	c.last = max(c.last, t)
	return false
}

// Restore advances the clock to a timestamp that this node issued before a restart. It has no upper
// limit, because a node's timestamps must never go backward.
func (c *Clock) Restore(t Time) { c.last = max(c.last, t) }

// ObserveValue advances the clock using the timestamps in v. It reports whether v comes from
// another node whose clock is too far ahead. Call it for every value that is merged or read from
// disk.
func (c *Clock) ObserveValue(v Value, self NodeID, wall time.Time) (ahead bool) {
	c.Restore(v.latestFrom(self))
	return v.ID.Node != self && c.Observe(v.ID.Time, wall)
}
