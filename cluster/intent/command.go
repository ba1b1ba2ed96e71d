package intent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/internal/catalogue"
)

// Command is a request from an operator or a drill to change an override. Text is the property's
// new value, such as "true" for DisableGateway. By default, the override applies until it is
// cleared.
type Command struct {
	Object   Object
	Property Property
	Text     string
	// Reset clears the override instead of setting it. If Drill is also set, it ends the drill.
	Reset bool
	// For is how long the override or drill lasts. Zero means that the override never expires.
	For time.Duration
	// Drill is true if the command starts or ends a failover drill.
	Drill bool
	// Repeat writes a disabling override again even if it is already set. This keeps the object
	// disabled if another node enables it at the same time. Together with Reset, it clears a
	// standing override again, so that the nodes confirm that.
	Repeat bool

	By     string
	Reason string
	Bypass []string
	Detail json.RawMessage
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
		Object: c.Object, Property: c.Property, Layer: l, Clear: c.Reset, Text: c.Text, For: c.For,
		By: c.By, Reason: c.Reason, Bypass: c.Bypass, Detail: c.Detail,
	}
}

// Refusal is the error for a command that a safety check rejects.
type Refusal struct {
	// Rule names the safety rule that rejected the command, such as catalogue.CheckMinEnabled.
	Rule string

	Why string // human-readable explanation
	// Enabled is the number of locations that the command would leave enabled.
	Enabled int
	// Minimum is the number of locations that must stay enabled.
	Minimum int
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

// With returns a copy of the input with the proposed overrides in drafts added under the given ID.
// Pass the result to Fold to preview their effect.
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
// These checks are skipped if every draft either has catalogue.CheckMinEnabled in its Bypass list or ends a
// drill.
func Admit(drafts []Value, in Input, id ID) error {
	bound := func(v Value) bool { return !v.bypasses(catalogue.CheckMinEnabled) && (v.Layer != Drill || !v.Clear) }
	if !slices.ContainsFunc(drafts, bound) {
		return nil
	}
	before, after := Fold(in), Fold(in.With(drafts, id))
	if h, ok := causedHold(drafts, before, after, id); ok {
		return &Refusal{Rule: h.Rule, Why: h.Why, Enabled: h.Enabled, Minimum: in.MinEnabled}
	}
	if after.Enabled < in.MinEnabled && after.Enabled < before.Enabled {
		why := tooFew(after.Enabled, len(in.Locations), in.MinEnabled)
		return &Refusal{Rule: catalogue.CheckMinEnabled, Why: why, Enabled: after.Enabled, Minimum: in.MinEnabled}
	}
	return nil
}

// causedHold returns the first override that a safety rule would block if the proposed overrides in
// drafts were written. This is usually one of the drafts, but drafts that disable something can
// also cause an existing override to be blocked. before and after are the results of Fold without
// and with the drafts.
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
	NoteNone Note = ""
	// NoteUnchanged means that the requested override is already set.
	NoteUnchanged Note = "unchanged"
	// NoteDrill means that the object stays out of service until a running drill ends.
	NoteDrill Note = "drill"
)

// Drafts returns the overrides that must be written to execute a command. They have no ID until
// Stamp is called.
//
// A drill command changes only the Drill layer. Reset clears the Standing (permanent) and Timed
// layers, and a command with a duration sets the Timed layer. Any other command updates the
// Standing layer and clears a timed override that contradicts it.
//
// The result is empty if the same override is already set. However, an override is written again if
// it has a duration or sets a number of gateways. See also Command.Repeat.
func Drafts(c Command, in Input) ([]Value, Note) { return Fold(in).Drafts(c, in) }

// Drafts is like the function Drafts, if o is the result of folding in.
func (o Outcome) Drafts(c Command, in Input) ([]Value, Note) {
	d := draftBuilder{c: c}
	for i := range in.Values {
		if h := &in.Values[i]; h.Object == c.Object && h.Property == c.Property && h.Layer < layers {
			d.heads[h.Layer] = append(d.heads[h.Layer], *h)
		}
	}
	e := o.At(Target{Object: c.Object, Property: c.Property})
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
		d.setStanding(e.Plan, o)
		// If the command returns traffic gradually (see Ramp), clear any timed override, because it
		// would take precedence and keep the traffic share fixed.
		if c.Property.Sheds() && len(c.Detail) > 0 {
			d.clear(Timed, "")
		} else {
			d.clear(Timed, c.Text)
		}
	}
	return d.out, d.note(e)
}

// draftBuilder collects the overrides that one command must write.
type draftBuilder struct {
	c Command
	// heads holds the existing overrides for c.Object and c.Property, indexed by Layer.
	heads [layers][]Held

	out []Value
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
	changesDetail := c.addsDetail(v.Value) || replacesRamp(v) || len(c.Detail) == 0 && v.ByPlaybook()
	if !ok || conflict != nil || v.Text != c.Text || now.holds(v.Value) || c.Property.once() || changesDetail {
		d.set(Standing)
	} else if c.Repeat && v.Off() {
		repeated := c.value(Standing)
		// Keep skipping the safety rules that the old override skipped. Otherwise one of them could
		// block the new override.
		if len(c.Bypass) == 0 {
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

// set adds an override with the command's value in layer l to d.out.
func (d *draftBuilder) set(l Layer) { d.write(d.c.value(l)) }

// clear removes the override in layer l, unless its text equals keep. Conflicting overrides are
// always removed.
func (d *draftBuilder) clear(l Layer, keep string) {
	v, ok, conflict := Resolve(d.heads[l])
	again := d.c.Reset && d.c.Repeat && l == Standing && len(d.heads[l]) > 0
	if again || conflict != nil || ok && (keep == "" || v.Text != keep) {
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
