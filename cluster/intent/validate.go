package intent

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"meridian/internal/text/printable"
)

// Limits on the fields of a Value, in bytes unless noted otherwise.
const (
	MaxFor      = 30 * 24 * time.Hour // maximum duration of a timed override or drill
	MaxReason   = 500
	MaxDetail   = 16 << 10
	maxObject   = 200
	maxProperty = 32
	maxText     = 64
	maxBy       = 100
	maxSeen     = 512 // maximum number of nodes in a version vector
	maxBypass   = 8   // maximum number of bypassed safety rules
	maxRule     = 64
)

// Validate checks a value. It must be called before a received value is used.
func (v Value) Validate() error {
	for _, check := range []func() error{v.Key.validate, v.checkID, v.checkText, v.checkLease, v.checkAuditFields, v.checkDetail} {
		if err := check(); err != nil {
			return fmt.Errorf("value of %.260q: %w", v.Key, err)
		}
	}
	return nil
}

func (k Key) validate() error {
	if k.Object == "" || len(k.Object) > maxObject || !printable.Text(string(k.Object)) {
		return fmt.Errorf("object %.60q: must be 1 to %d bytes of printable text", k.Object, maxObject)
	}
	if k.Layer >= layers {
		return fmt.Errorf("layer %d: must be between 0 and %d", uint8(k.Layer), layers-1)
	}
	return k.Property.validate(k.Object.Kind())
}

func (v Value) checkID() error {
	if v.ID.Time == 0 {
		return fmt.Errorf("id %s: the time must be after 1970", v.ID)
	}
	if err := errors.Join(v.Seen.validate(), v.Over.validate()); err != nil {
		return err
	}
	if v.Seen.Has(v.ID) {
		return fmt.Errorf("id %s: the author had already written a value at %s", v.ID, v.Seen[v.ID.Node])
	}
	return v.ID.Node.validate()
}

func (s Seen) validate() error {
	if len(s) > maxSeen {
		return fmt.Errorf("version vector lists %d nodes: must list at most %d", len(s), maxSeen)
	}
	for node, t := range s {
		if err := node.validate(); err != nil || t == 0 {
			return fmt.Errorf("version vector entry %.40q at %s: must have a node id and a time after 1970", node, t)
		}
	}
	return nil
}

func (v Value) checkText() error {
	if !v.Clear {
		return v.Property.check(v.Text)
	}
	if v.Text != "" {
		return fmt.Errorf("text %.80q: must be empty in a value that clears an override", v.Text)
	}
	return nil
}

// checkLease validates the duration v.For. Timed and drill overrides need a duration. Permanent
// overrides, and values that clear an override, must not have one.
func (v Value) checkLease() error {
	switch forever := v.Layer == Standing || v.Clear; {
	case forever && v.For != 0:
		return fmt.Errorf("duration %s: is not allowed in the %s layer or in a value that clears an override", v.For, Standing)
	case !forever && (v.For <= 0 || v.For > MaxFor):
		return fmt.Errorf("duration %s in the %s layer: must be more than 0s and at most %s", v.For, v.Layer, MaxFor)
	}
	return nil
}

func (v Value) checkAuditFields() error {
	switch {
	case len(v.By) > maxBy || !printable.Text(v.By):
		return fmt.Errorf("by %.120q: must be at most %d bytes of printable text", v.By, maxBy)
	case len(v.Reason) > MaxReason || !printable.Text(v.Reason):
		return fmt.Errorf("reason of %d bytes: must be at most %d bytes of printable text", len(v.Reason), MaxReason)
	case len(v.Bypass) > maxBypass:
		return fmt.Errorf("bypass lists %d safety checks; at most %d are allowed", len(v.Bypass), maxBypass)
	case len(v.Bypass) > 0 && strings.TrimSpace(v.Reason) == "":
		return fmt.Errorf("bypassing %.80q requires a reason", v.Bypass)
	}
	bad := func(rule string) bool { return len(rule) > maxRule || !letters(rule) }
	if i := slices.IndexFunc(v.Bypass, bad); i >= 0 {
		return fmt.Errorf("bypass %.80q: must be the name of a safety check (1 to %d letters)", v.Bypass[i], maxRule)
	}
	return nil
}

func (v Value) checkDetail() error {
	if len(v.Detail) > MaxDetail {
		return fmt.Errorf("detail is %d bytes long; the limit is %d", len(v.Detail), MaxDetail)
	}
	if len(v.Detail) > 0 && (!json.Valid(v.Detail) || !utf8.Valid(v.Detail)) {
		return fmt.Errorf("detail %.80q: must be valid JSON", v.Detail)
	}
	return nil
}

// letters reports whether a text is one or more ASCII letters.
func letters(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return (r|0x20) < 'a' || (r|0x20) > 'z' })
}
