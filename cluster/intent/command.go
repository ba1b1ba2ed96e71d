package intent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Command is a request from an operator or a drill to change an override. Text is the property's
// new value, such as "true" for DisableGateway. By default, the override applies until it is
// cleared.
type Command struct {
	Object   Object
	Property Property
	Text     string
	Reset    bool          // clear the override, or end the drill if Drill is set
	For      time.Duration // how long the override or drill lasts
	Drill    bool          // the override belongs to a drill
	Repeat   bool          // rewrite an existing override that disables the object, so that a concurrent enable cannot undo it
	By       string
	Reason   string
	Bypass   []string
	Detail   json.RawMessage
}

// ErrNoDuration is returned for a drill without a duration.
var ErrNoDuration = errors.New("a duration is required")

// Validate returns an error if the command is invalid.
func (c Command) Validate() error {
	v := c.value(Standing)
	for _, check := range []func() error{c.checkLease, v.Key.validate, c.checkText, v.checkAuditFields, v.checkDetail} {
		if err := check(); err != nil {
			return fmt.Errorf("command on %s of %.200q: %w", c.Property, c.Object, err)
		}
	}
	return nil
}

func (c Command) checkLease() error {
	if c.For < 0 || c.For > MaxFor {
		return fmt.Errorf("duration %s: must be between 0s and %s", c.For, MaxFor)
	}
	if c.Drill && !c.Reset && c.For == 0 {
		return fmt.Errorf("drill: %w; it must be more than 0s and at most %s", ErrNoDuration, MaxFor)
	}
	return nil
}

func (c Command) checkText() error {
	if !c.Reset {
		return c.Property.check(c.Text)
	}
	if c.Text != "" || c.For != 0 {
		return fmt.Errorf("a reset cannot have a value or a duration, but has %.80q and %s", c.Text, c.For)
	}
	return nil
}

// value converts the command to an override in layer l.
func (c Command) value(l Layer) Value {
	return Value{
		Key: Key{Object: c.Object, Property: c.Property, Layer: l}, Clear: c.Reset, Text: c.Text, For: c.For,
		By: c.By, Reason: c.Reason, Bypass: c.Bypass, Detail: c.Detail,
	}
}

// Refusal is the error for a command that a safety check rejects.
type Refusal struct {
	Rule    string // such as BypassMinEnabled
	Why     string // human-readable explanation
	Enabled int    // locations that would be enabled
	Minimum int    // minimum number of enabled locations
}

func (r *Refusal) Error() string { return fmt.Sprintf("refused by %s: %s", r.Rule, r.Why) }

// Stamp returns copies of the proposed overrides in drafts, with their ID set to id. The timestamp
// in id must be later than any that id.Node has issued before; see Clock.
func Stamp(drafts []Value, id ID) []Value {
	out := slices.Clone(drafts)
	for i := range out {
		out[i].ID = id
	}
	return out
}

// With returns a copy of the input that includes drafts, so that Fold can preview their effect.
func (in Input) With(drafts []Value, id ID) Input {
	in.Values = slices.Clone(in.Values)
	for _, v := range Stamp(drafts, id) {
		in.Values = append(in.Values, Held{Value: v})
	}
	return in
}

// Admit returns a *Refusal if the proposed overrides in drafts would leave too few locations
// enabled. It also refuses to disable a location if a safety rule would then block an existing
// override.
//
// These checks are skipped if every draft either has BypassMinEnabled in its Bypass list or ends a
// drill.
func Admit(drafts []Value, in Input, id ID) error {
	bound := func(v Value) bool { return !v.bypasses(BypassMinEnabled) && (v.Layer != Drill || !v.Clear) }
	if !slices.ContainsFunc(drafts, bound) {
		return nil
	}
	before, after := Fold(in), Fold(in.With(drafts, id))
	if h, ok := causedHold(drafts, before, after, id); ok {
		return &Refusal{Rule: h.Rule, Why: h.Why, Enabled: h.Enabled, Minimum: in.MinEnabled}
	}
	if after.Enabled < in.MinEnabled && after.Enabled < before.Enabled {
		why := tooFew(after.Enabled, len(in.Locations), in.MinEnabled)
		return &Refusal{Rule: BypassMinEnabled, Why: why, Enabled: after.Enabled, Minimum: in.MinEnabled}
	}
	return nil
}

// causedHold returns the first override that a safety rule would block if drafts were written. This
// is usually one of the drafts. If the drafts disable something, it may also be an existing
// override.
func causedHold(drafts []Value, before, after Outcome, id ID) (Hold, bool) {
	worse := slices.ContainsFunc(drafts, func(v Value) bool { return !before.outOfService(v.Target()) && after.outOfService(v.Target()) })
	for _, h := range after.Holds {
		if h.ID == id || worse && !before.holds(h.Value) {
			return h, true
		}
	}
	return Hold{}, false
}

// outOfService reports whether a target is disabled or in a drill.
func (o Outcome) outOfService(t Target) bool {
	e := o.At(t)
	return e.Drill != nil || t.Property.Off(e.Text)
}

// Note tells the operator why a command has no immediate effect.
type Note string

const (
	NoteNone      Note = ""
	NoteUnchanged Note = "unchanged" // the override is already set
	NoteDrill     Note = "drill"     // a drill keeps the object out of service until it ends or is aborted
)

// Drafts returns the overrides that must be written to execute a command. They have no ID until
// Stamp is called.
//
// A drill command changes only the Drill layer. Reset clears the Standing and Timed layers, and a
// command with a duration sets the Timed layer. Any other command updates the Standing layer and
// clears a timed override that contradicts it.
//
// The result is empty if the same override is already set. However, an override is written again if
// it has a duration or sets a unit count. See also Command.Repeat.
func Drafts(c Command, in Input) ([]Value, Note) {
	d := draftBuilder{c: c}
	for _, h := range in.Values {
		if h.Object == c.Object && h.Property == c.Property && h.Layer < layers {
			d.heads[h.Layer] = append(d.heads[h.Layer], h)
		}
	}
	now := Fold(in)
	e := now.At(Target{Object: c.Object, Property: c.Property})
	switch {
	case c.Drill && c.Reset:
		d.clear(Drill, "")
	case c.Drill:
		d.set(Drill)
	case c.Reset:
		d.clear(Standing, "")
		d.clear(Timed, "")
	case c.For > 0:
		d.set(Timed)
	default:
		d.setStanding(e.Plan, now)
		if c.Property.Sheds() && len(c.Detail) > 0 { // the command has a Ramp, which a timed override would mask
			d.clear(Timed, "")
		} else {
			d.clear(Timed, c.Text)
		}
	}
	return d.out, d.note(e)
}

// draftBuilder collects the overrides that one command must write.
type draftBuilder struct {
	c     Command
	heads [layers][]Held // stored overrides of the property that the command changes, by layer
	out   []Value
}

func (d *draftBuilder) note(e Effective) Note {
	switch {
	case e.Drill != nil && !d.c.Drill && !d.c.Property.Off(d.c.Text):
		return NoteDrill
	case len(d.out) == 0:
		return NoteUnchanged
	}
	return NoteNone
}

// setStanding writes the command as an override without expiry. If the command only restores the
// plan's setting and disables nothing, it clears the override instead.
//
// If the same override already exists but a safety rule blocks it, setStanding writes it again, so
// that the safety rules are rechecked.
func (d *draftBuilder) setStanding(plan string, now Outcome) {
	c := d.c
	if !c.Property.Off(c.Text) && c.Text == c.Property.orDefault(plan) {
		d.clear(Standing, "")
		return
	}
	v, ok, conflict := Resolve(d.heads[Standing])
	if !ok || conflict != nil || v.Text != c.Text || now.holds(v.Value) || c.Property.once() || c.addsDetail(v.Value) || replacesRamp(v) {
		d.set(Standing)
	} else if c.Repeat && v.Off() {
		repeated := c.value(Standing)
		if len(c.Bypass) == 0 { // keep the old bypass list, or a safety rule could block the new override
			repeated.Bypass = v.Bypass
		}
		repeated.Reason, repeated.Detail = cmp.Or(c.Reason, v.Reason), v.Detail
		d.write(repeated)
	}
}

// addsDetail reports whether c.Detail is set and differs from v.Detail.
func (c Command) addsDetail(v Value) bool {
	return len(c.Detail) > 0 && !bytes.Equal(c.Detail, v.Detail)
}

// set writes the command's value into a layer.
func (d *draftBuilder) set(l Layer) { d.write(d.c.value(l)) }

// clear removes the override in layer l, unless its text equals keep. Conflicting overrides are
// always removed.
func (d *draftBuilder) clear(l Layer, keep string) {
	v, ok, conflict := Resolve(d.heads[l])
	if conflict != nil || ok && (keep == "" || v.Text != keep) {
		clearing := d.c
		clearing.Reset, clearing.Text, clearing.For = true, "", 0
		d.write(clearing.value(l))
	}
}

func (d *draftBuilder) write(v Value) {
	v.Seen = seenOf(d.heads[v.Layer])
	if v.Layer == Timed && !v.Clear {
		v.Over = Seen{}
		for _, h := range d.heads[Standing] {
			v.Over.add(h.Value)
		}
	}
	d.out = append(d.out, v)
}
