package yamldoc

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"meridian/internal/network/dnswire"
	"meridian/internal/text/duration"
)

// Textual is a type that parses itself from a YAML scalar.
type Textual interface {
	// set parses text into the receiver and reports whether it is valid.
	set(text string) bool
	// want describes the valid values, to follow "must be" in an error message.
	want() string
}

// Toggle is Azure's Enabled or Disabled; true and false are accepted too.
type Toggle uint8

// The zero Toggle means that the document does not set it.
const (
	Unset Toggle = iota
	Enabled
	Disabled
)

func (t *Toggle) set(text string) bool {
	words := map[string]Toggle{"enabled": Enabled, "true": Enabled, "disabled": Disabled, "false": Disabled}
	*t = words[strings.ToLower(text)]
	return *t != Unset
}

func (Toggle) want() string { return "Enabled or Disabled" }

// MarshalText implements encoding.TextMarshaler.
func (t Toggle) MarshalText() ([]byte, error) {
	return []byte([...]string{"", "Enabled", "Disabled"}[t]), nil
}

// Duration is a length of time, written as 2m30s, 7d or PT2M30S.
type Duration time.Duration

func (d *Duration) set(text string) bool {
	parsed, err := duration.Parse(text)
	if err != nil || parsed < 0 || parsed > duration.Max {
		return false
	}
	*d = Duration(parsed)
	return true
}

func (Duration) want() string { return "a duration between 0 and 366 days, such as 30s, 2m or PT2M" }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// DurationOrOff is a Duration that can also be written as off.
type DurationOrOff Duration

const Off DurationOrOff = -1

func (d *DurationOrOff) set(text string) bool {
	if strings.ToLower(text) == "off" {
		*d = Off
		return true
	}
	return (*Duration)(d).set(text)
}

func (DurationOrOff) want() string { return "a duration such as 500ms or 2s, or off" }

// MarshalText implements encoding.TextMarshaler.
func (d DurationOrOff) MarshalText() ([]byte, error) {
	if d == Off {
		return []byte("off"), nil
	}
	return Duration(d).MarshalText()
}

// ZoneTime is a length of time in seconds, written as in zone files: 3600,
// 1h30m, 2w.
type ZoneTime uint32

func (z *ZoneTime) set(text string) bool {
	seconds, err := dnswire.ParseTTL(text)
	if err != nil {
		return false
	}
	*z = ZoneTime(seconds)
	return true
}

func (ZoneTime) want() string { return "a number of seconds, or a duration such as 1h30m or 2w" }

// Size is a number of bytes as it was written, such as 10MiB.
type Size string

// set refuses a comma, which may be a decimal point, and a unit such as m, which means MiB in nginx.
func (s *Size) set(text string) bool {
	*s = Size(text)
	n, err := humanize.ParseBytes(text)
	return err == nil && n <= math.MaxInt64 && !strings.Contains(text, ",") && strings.ContainsAny(text[len(text)-1:], "0123456789bB")
}

func (Size) want() string { return "a number of bytes, or a size such as 512KiB, 10MiB or 1GB" }

// Bytes returns 0 for the zero Size.
func (s Size) Bytes() int64 {
	n, _ := humanize.ParseBytes(string(s)) // set has checked it
	return int64(min(n, math.MaxInt64))
}

// Ignored is the type of keys that are accepted and ignored, so that users can paste
// Azure's output into a document.
type Ignored struct{}

func (*Ignored) set(string) bool { return true }

func (Ignored) want() string { return "any single value" }

// MarshalJSON implements json.Marshaler.
func (Ignored) MarshalJSON() ([]byte, error) { return json.Marshal(nil) }

// ParseWhole parses a decimal integer without a plus sign or leading zeros.
func ParseWhole(text string) (int, bool) {
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || len(digits) > 1 && digits[0] == '0' || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.Atoi(text)
	return n, err == nil
}

// Percent is a percentage from 1 to 100, written as 50%.
type Percent int

func (p *Percent) set(text string) bool {
	n, ok := ParseWhole(strings.TrimSuffix(text, "%"))
	if !ok || !strings.HasSuffix(text, "%") || n < 1 || n > 100 {
		return false
	}
	*p = Percent(n)
	return true
}

func (Percent) want() string { return "a percentage between 1% and 100%, such as 50%" }

// MarshalText implements encoding.TextMarshaler.
func (p Percent) MarshalText() ([]byte, error) { return []byte(strconv.Itoa(int(p)) + "%"), nil }

// Or returns *p, or fallback if p is nil.
func Or[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}
