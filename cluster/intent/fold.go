package intent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/internal/catalogue"
)

// Input holds the overrides, plan settings and safety limits that Fold combines. The overrides may
// be in any order.
type Input struct {
	Values []Held
	// Plan holds the configured settings, before any override is applied.
	Plan map[Target]string
	// Locations lists the locations that count toward MinEnabled.
	Locations []Object
	// MinEnabled is the number of locations that must stay enabled (safety.minEnabledLocations).
	MinEnabled int

	// Alternatives maps each location of a profile to the profile's other locations. Fold uses it
	// to keep at least one location of each profile enabled. Locations without an entry are not
	// checked.
	Alternatives map[Object][]Object
}

// Effective is the current setting of one property of an object, after overrides are applied.
type Effective struct {
	// Text is the current setting. It comes from an override if one applies, and otherwise from the
	// plan. Drills do not affect it.
	Text string
	// Plan is the setting configured in the plan, or empty if there is none.
	Plan string
	// Layers holds the override in each Layer, or nil if the layer has none. An override is listed
	// even if a safety rule blocks it.
	Layers [3]*Held
	// By is the override that Text comes from, or nil if Text comes from the plan.
	By *Held
	// Drill is the override set by a running drill, or nil if the object is not in a drill.
	Drill *Held
}

// DecidingOverride returns the override that determines the setting, or nil if the plan does.
func (e *Effective) DecidingOverride() *Held {
	if e.Drill != nil && (e.By == nil || !e.By.Property.Off(e.Text)) {
		return e.Drill
	}
	return e.By
}

// Hold is an override that is blocked because it would leave too few locations enabled.
type Hold struct {
	Held
	// Rule names the safety rule that blocks the override, such as catalogue.CheckMinEnabled.
	Rule string

	Why string // human-readable explanation
	// Enabled is the number of locations that the override would leave enabled.
	Enabled int
}

// Outcome is the result of Fold.
type Outcome struct {
	// Effective holds only the settings that have an override. Use At to look up any setting.
	Effective map[Target]Effective
	// Holds lists the overrides that a safety rule blocks, sorted by ID.
	Holds []Hold
	// Conflicts lists the concurrent overrides that disagree with each other, sorted by key.
	Conflicts []Conflict
	// Enabled is the number of enabled locations.
	Enabled int
	// Next is the time until Fold must run again, because an override expires or a Ramp returns
	// more traffic. It is 0 if neither will happen.
	Next time.Duration

	plan map[Target]string
}

// At returns the current setting of t. Without an override, this is the plan's setting.
func (o Outcome) At(t Target) Effective {
	if e, ok := o.Effective[t]; ok {
		return e
	}
	return Effective{Text: o.plan[t], Plan: o.plan[t]}
}

// holds reports whether a safety rule blocks the override v.
func (o Outcome) holds(v Value) bool {
	return slices.ContainsFunc(o.Holds, func(h Hold) bool { return h.Key == v.Key && h.ID == v.ID })
}

// Fold applies the overrides to the plan. The outcome does not depend on the order of the input.
//
// Overrides that disable nothing are applied first, and the rest follow in ID order. An override is
// blocked if it would disable a location and leave fewer than MinEnabled enabled. Overrides that
// list catalogue.CheckMinEnabled are exempt. A location in a drill counts as disabled.
func Fold(in Input) Outcome {
	f := &foldState{in: in, enabled: make(map[Object]bool, len(in.Locations)), targets: map[Target]*layerStack{}}
	for _, l := range in.Locations {
		f.enabled[l] = !DisableGateway.Off(in.Plan[Target{l, DisableGateway}])
	}
	for _, on := range f.enabled {
		f.out.Enabled += count(on)
	}
	f.resolve(sortedByKey(in.Values))
	for _, list := range [][]*Held{f.on, f.off} {
		slices.SortFunc(list, byID)
		for _, h := range list {
			f.apply(h)
		}
	}
	f.out.plan = in.Plan
	f.out.Effective = make(map[Target]Effective, len(f.targets))
	for t, s := range f.targets {
		f.out.Effective[t] = Effective{Text: s.text(), Plan: s.plan, Layers: s.set, By: s.by(), Drill: s.effective[Drill]}
	}
	f.out.advanceRamps()
	return f.out
}

// foldState is the working state of Fold.
type foldState struct {
	in      Input
	enabled map[Object]bool // whether each of Input.Locations is enabled
	targets map[Target]*layerStack
	// on and off are the overrides to apply. off has those that disable something, and on has the
	// rest.
	on, off []*Held

	out Outcome
}

// resolve picks the winning override for each key. It also records conflicts and the next expiry
// time. The argument must be sorted by key. resolve modifies that slice and keeps pointers to its
// elements.
func (f *foldState) resolve(sorted []Held) {
	var previous *Held // override chosen for the preceding key
	for len(sorted) > 0 {
		n := 1
		for n < len(sorted) && sorted[n].Key == sorted[0].Key {
			n++
		}
		heads := undisplaced(sorted[:n])
		f.noteLeases(heads)
		v, ok, conflict := Resolve(heads)
		if ok && previous != nil && v.yieldsTo(previous.Value) {
			ok = false
			if conflict == nil {
				heads, conflict = []Held{*previous, v}, []ID{previous.ID, v.ID}
				slices.SortFunc(heads, func(a, b Held) int { return byID(&a, &b) })
			}
		}
		if ok && v.Layer < layers {
			sorted[0], previous = v, &sorted[0]
			if v.Off() {
				f.off = append(f.off, &sorted[0])
			} else {
				f.on = append(f.on, &sorted[0])
			}
		}
		if conflict != nil {
			f.addConflict(v.Key, heads)
		}
		sorted = sorted[n:]
	}
}

// noteLeases updates f.out.Next so that it is no later than the next expiry among the overrides in
// heads.
func (f *foldState) noteLeases(heads []Held) {
	for _, h := range heads {
		if left := h.Left(); left > 0 && (f.out.Next == 0 || left < f.out.Next) {
			f.out.Next = left
		}
	}
}

// yieldsTo reports whether the timed override v is ignored in favor of the permanent override
// standing. This happens if standing is more restrictive and had not yet reached the node that
// wrote v.
func (v Value) yieldsTo(standing Value) bool {
	return v.Layer == Timed && v.Over != nil && v.Target() == standing.Target() &&
		standing.severity() > v.severity() && !v.Over.Has(standing.ID)
}

func (f *foldState) addConflict(key Key, heads []Held) {
	c := Conflict{Key: key}
	for _, h := range heads {
		if !h.Ended() {
			c.IDs, c.Values = append(c.IDs, h.ID), append(c.Values, h.Value)
		}
	}
	f.out.Conflicts = append(f.out.Conflicts, c)
}

// apply makes the override h effective. If h violates a safety rule, it is added to Outcome.Holds
// instead.
func (f *foldState) apply(h *Held) {
	t := h.Target()
	s := f.targets[t]
	if s == nil {
		s = &layerStack{plan: f.in.Plan[t]}
		f.targets[t] = s
	}
	s.set[h.Layer] = h
	if f.emptiesProfile(h) {
		profile, _, _ := h.Object.ProfileLocation()
		why := fmt.Sprintf("profile %s would have no enabled location (%s)", profile, catalogue.CheckMinEnabled)
		f.out.Holds = append(f.out.Holds, Hold{Held: *h, Rule: catalogue.CheckMinEnabled, Why: why})
		return
	}
	on, counts := f.enabled[h.Object]
	if !counts || h.Property != DisableGateway {
		s.effective[h.Layer] = h
		return
	}
	was := s.effective
	s.effective[h.Layer] = h
	enabled := f.out.Enabled - count(on) + count(!s.outOfService())
	if enabled < f.out.Enabled && enabled < f.in.MinEnabled && !h.bypasses(catalogue.CheckMinEnabled) {
		s.effective = was
		why := tooFew(enabled, len(f.enabled), f.in.MinEnabled)
		f.out.Holds = append(f.out.Holds, Hold{Held: *h, Rule: catalogue.CheckMinEnabled, Why: why, Enabled: enabled})
		return
	}
	f.out.Enabled, f.enabled[h.Object] = enabled, !s.outOfService()
}

// emptiesProfile reports whether h must be blocked because it would disable a profile's last
// location. Drills are exempt, because they never cause an empty DNS answer.
// If two operators disable the last two locations concurrently, the later override is held.
func (f *foldState) emptiesProfile(h *Held) bool {
	others, restricted := f.in.Alternatives[h.Object]
	if !restricted || h.Property != DisableLocation || !h.Off() || h.bypasses(catalogue.CheckMinEnabled) {
		return false
	}
	if h.Layer == Drill || h.ByPlaybookDrill() {
		return false
	}
	enabled := func(o Object) bool {
		s := f.targets[Target{o, DisableLocation}]
		return s == nil || !DisableLocation.Off(s.text()) || s.by() != nil && s.by().ByPlaybookDrill()
	}
	return enabled(h.Object) && !slices.ContainsFunc(others, enabled)
}

// count returns 1 if b is true, and 0 otherwise.
func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

// layerStack holds the plan's setting and the override in each layer for one property of an object.
type layerStack struct {
	plan string
	// set holds the override that Resolve picked in each layer, or nil if there is none.
	set [layers]*Held
	// effective is like set, but has nil in place of overrides that a safety rule blocks.
	effective [layers]*Held
}

// by returns the effective override, ignoring drills, or nil if the plan's setting
// applies.
func (s *layerStack) by() *Held {
	return cmp.Or(s.effective[Timed], s.effective[Standing])
}

func (s *layerStack) text() string {
	if by := s.by(); by != nil {
		return by.Text
	}
	return s.plan
}

// outOfService reports whether a location's gateways are disabled or in a drill.
func (s *layerStack) outOfService() bool {
	return s.effective[Drill] != nil || DisableGateway.Off(s.text())
}

func (v Value) bypasses(rule string) bool { return slices.Contains(v.Bypass, rule) }

func tooFew(enabled, locations, minimum int) string {
	return fmt.Sprintf("%d of %d locations would be enabled, but the minimum is %d (%s)", enabled, locations, minimum, catalogue.CheckMinEnabled)
}
