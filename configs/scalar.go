package configs

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/text/duration"
)

// textual is a type with its own parser for single values.
type textual interface {
	set(tag, text string) error // the error describes what is wrong, not what is allowed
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

func (t *Toggle) set(_, text string) error {
	known := map[string]Toggle{"enabled": Enabled, "true": Enabled, "disabled": Disabled, "false": Disabled}
	if *t = known[lower(text)]; *t == Unset {
		return errors.New(quote(text))
	}
	return nil
}

func (Toggle) want() string { return "Enabled or Disabled" }

// MarshalText implements encoding.TextMarshaler.
func (t Toggle) MarshalText() ([]byte, error) {
	return []byte([...]string{"", "Enabled", "Disabled"}[t]), nil
}

// Duration is a length of time, written as PT2M30S or 2m30s.
type Duration time.Duration

func (d *Duration) set(_, text string) error {
	parsed, err := parseDuration(text)
	if err != nil {
		return err
	}
	*d = Duration(parsed)
	return nil
}

func (Duration) want() string { return "a duration such as 30s, 2m or PT2M, 0 .. 366 days" }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// ZoneTime is a length of time in seconds, written as in zone files: 3600,
// 1h30m, 2w.
type ZoneTime uint32

func (z *ZoneTime) set(_, text string) error {
	seconds, err := dnswire.ParseTTL(text)
	if err != nil {
		return errors.New(quote(text))
	}
	*z = ZoneTime(seconds)
	return nil
}

func (ZoneTime) want() string { return "whole seconds, or a time such as 1h30m or 2w" }

// Ignored is a value that is accepted and ignored: fields of Azure's answers
// that users copy into documents.
type Ignored struct{}

func (*Ignored) set(_, _ string) error { return nil }

func (Ignored) want() string { return "a single value; it is ignored" }

// MarshalJSON implements json.Marshaler.
func (Ignored) MarshalJSON() ([]byte, error) { return json.Marshal(nil) }

// parseWhole reads a decimal whole number without leading zeros.
func parseWhole(text string) (int, bool) {
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || len(digits) > 1 && digits[0] == '0' || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.Atoi(text)
	return n, err == nil
}

// parseDuration reads 0 or a duration of at most 366 days.
func parseDuration(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if err != nil {
		return 0, fmt.Errorf("%s is not a duration", quote(text))
	}
	if d < 0 || d > duration.Max {
		return 0, fmt.Errorf("%s is out of range", quote(text))
	}
	return d, nil
}

// Percent is a share, written as 50%.
type Percent int

func (p *Percent) set(_, text string) error {
	n, ok := parseWhole(strings.TrimSuffix(text, "%"))
	if !ok || !strings.HasSuffix(text, "%") || n < 1 || n > 100 {
		return fmt.Errorf("%s is no share", quote(text))
	}
	*p = Percent(n)
	return nil
}

func (Percent) want() string { return "a share such as 50%, 1% .. 100%" }

// MarshalText implements encoding.TextMarshaler.
func (p Percent) MarshalText() ([]byte, error) { return []byte(strconv.Itoa(int(p)) + "%"), nil }

func lower(s string) string { return strings.ToLower(s) }

// isPrintable reports whether text has only visible characters and spaces.
func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// orDefault returns the value of p, or fallback if the document does not set
// it.
func orDefault[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}
