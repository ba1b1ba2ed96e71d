package autoscale

import (
	"fmt"
	"slices"
	"time"
)

// State is carried from one call of Evaluate to the next.
type State struct {
	LastAction time.Time // when a rule last changed the number of units; zero if none has
}

// CooldownEnd returns the earliest time at which r may scale again. The cooldown runs from the last
// scaling action of any rule.
func (s State) CooldownEnd(r *Rule) time.Time { return s.LastAction.Add(r.Action.Cooldown) }

// NextAction returns the earliest time at which the cooldowns allow the profile to scale. Scaling
// out needs only one rule's cooldown to have ended. Scaling in waits for all scale-in rules.
func (s State) NextAction(p *Profile) time.Time {
	var out, in []time.Time
	for i := range p.Rules {
		if r := &p.Rules[i]; r.Action.Direction == Increase {
			out = append(out, s.CooldownEnd(r))
		} else {
			in = append(in, s.CooldownEnd(r))
		}
	}
	if len(in) > 0 {
		out = append(out, slices.MaxFunc(in, time.Time.Compare))
	}
	if len(out) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(out, time.Time.Compare)
}

// Input holds the arguments of Evaluate.
type Input struct {
	Setting *Setting
	Samples Samples
	Since   time.Time            // start of sample collection; a rule waits until its window is full
	Begun   map[Series]time.Time // start of collection for series that were added after Since
	Partial map[Series]bool      // series whose source reported that samples may be missing
	Units   int                  // current number of units
	State   State
	Now     time.Time
}

// Decision is the result of an evaluation.
type Decision struct {
	Units    int       // desired number of units; equal to Input.Units if nothing changes
	Profile  string    // name of the active profile
	Why      string    // human-readable reason, including the measured values
	Readings []Reading // one per rule of the active profile, in order
	State    State     // input of the next evaluation if this decision is applied
	Rule     *Rule     // the rule that changed the number of units, if any
}

// Evaluate decides how many units a location needs. It enforces the limits of the active profile,
// then applies its rules. Any one rule can scale out, but scaling in requires all scale-in rules to
// fire.
func Evaluate(in Input) Decision {
	p := in.Setting.Active(in.Now)
	e := &evaluation{Input: in, profile: p}
	if p == nil {
		return e.stay("no profile is active now")
	}
	readings := make([]Reading, len(p.Rules))
	for i := range p.Rules {
		readings[i] = p.Rules[i].read(&in)
		e.rules = append(e.rules, ruleReading{&p.Rules[i], readings[i]})
	}
	d := e.decide()
	d.Profile, d.Readings = p.Name, readings
	return d
}

// evaluation holds the state of one call of Evaluate.
type evaluation struct {
	Input
	profile *Profile
	rules   []ruleReading
}

// ruleReading pairs a rule with its current reading.
type ruleReading struct {
	*Rule
	Reading
}

// decide makes the decision. The cases are in order of precedence.
func (e *evaluation) decide() Decision {
	p := e.profile
	out, waiting := e.scaleOut()
	full := e.first(func(s *ruleReading) bool { return s.Action.Direction == Increase && s.Fires })
	unknown := e.first(func(s *ruleReading) bool { return s.Missing || s.Collecting })
	missing := e.first(func(s *ruleReading) bool { return s.Missing })
	switch {
	case e.Units < p.Minimum:
		return e.scaleTo(p.Minimum, "that is the minimum of the profile")
	case e.Units > p.Maximum:
		return e.scaleTo(p.Maximum, "that is the maximum of the profile")
	case len(e.rules) == 0:
		return e.stay("the profile has no rules")
	case out != nil:
		return e.applyRule(out, e.target(out), out.String())
	case missing != nil && e.Units < p.Default:
		return e.scaleTo(p.Default, missing.String()+"; the default unit count applies until there is enough data")
	case waiting != nil:
		return e.stay(e.describeCooldown(waiting))
	case full != nil:
		return e.stay(full.String() + ", but the maximum has been reached")
	case unknown != nil:
		return e.stay(unknown.String())
	}
	return e.scaleIn()
}

// scaleOut examines the scale-out rules whose conditions are met. Of those past their cooldown,
// best is the one that adds the most units. Of those still in cooldown, waiting is the one that is
// ready first. Either may be nil.
func (e *evaluation) scaleOut() (best, waiting *ruleReading) {
	for i := range e.rules {
		switch s := &e.rules[i]; {
		case s.Action.Direction != Increase || !s.Fires || e.target(s) <= e.Units:
		case e.inCooldown(s):
			if waiting == nil || s.Action.Cooldown < waiting.Action.Cooldown {
				waiting = s
			}
		case best == nil || e.target(s) > e.target(best):
			best = s
		}
	}
	return best, waiting
}

// scaleIn applies the scale-in rule that removes the fewest units. It does so only if every
// scale-in rule fires and is past its cooldown. Incomplete data for any rule prevents scaling in.
func (e *evaluation) scaleIn() Decision {
	var in, slowest *ruleReading
	for i := range e.rules {
		s := &e.rules[i]
		if s.Action.Direction != Decrease {
			continue
		}
		if !s.Fires {
			return e.stay(e.describeIdle(s))
		}
		if in == nil || e.target(s) > e.target(in) {
			in = s
		}
		if slowest == nil || s.Action.Cooldown > slowest.Action.Cooldown {
			slowest = s
		}
	}
	switch partial := e.first(func(s *ruleReading) bool { return s.Partial }); {
	case in == nil:
		return e.stay(e.describeIdle(&e.rules[0]))
	case e.target(in) >= e.Units:
		return e.stay(in.String() + ", but the minimum has been reached")
	case partial != nil:
		return e.stay(in.String() + ", but scale-in is suspended because the data of " + partial.Series.name() + " may be incomplete")
	case e.inCooldown(slowest):
		return e.stay(e.describeCooldown(slowest))
	}
	return e.removeUnits(in)
}

// removeUnits applies a scale-in rule. It removes fewer units, or none, if the load
// on the remaining ones would make a rule scale out again.
func (e *evaluation) removeUnits(in *ruleReading) Decision {
	why := in.String()
	for n := e.target(in); n < e.Units; n += e.Setting.multiple() {
		again := e.first(func(s *ruleReading) bool {
			return s.Action.Direction == Increase && s.matches(s.projected(s.Value, e.Units, n))
		})
		if again == nil {
			return e.applyRule(in, n, why)
		}
		why = in.String() + ", but with " + units(n) + " " + again.describeValue(again.projected(again.Value, e.Units, n))
	}
	return e.stay(why)
}

// first returns the first rule that satisfies the predicate, or nil.
func (e *evaluation) first(match func(*ruleReading) bool) *ruleReading {
	for i := range e.rules {
		if match(&e.rules[i]) {
			return &e.rules[i]
		}
	}
	return nil
}

// target returns the unit count after a rule's action, clamped to the profile's limits.
func (e *evaluation) target(s *ruleReading) int {
	return min(max(s.Action.target(e.Units, e.Setting.multiple()), e.profile.Minimum), e.profile.Maximum)
}

func (e *evaluation) inCooldown(s *ruleReading) bool {
	return e.Now.Before(e.State.CooldownEnd(s.Rule))
}

// applyRule scales to n units because of a rule. This restarts the cooldowns of all rules.
func (e *evaluation) applyRule(s *ruleReading, n int, why string) Decision {
	d := e.scaleTo(n, why)
	d.State.LastAction, d.Rule = e.Now, s.Rule
	return d
}

// scaleTo returns a decision to scale to n units, without restarting the cooldown.
func (e *evaluation) scaleTo(n int, why string) Decision {
	return Decision{Units: n, Why: fmt.Sprintf("from %d to %s: %s", e.Units, units(n), why), State: e.State}
}

func (e *evaluation) stay(why string) Decision {
	return Decision{Units: e.Units, Why: fmt.Sprintf("stays at %s: %s", units(e.Units), why), State: e.State}
}

// target returns the unit count after the action. It rounds up so that the count is divisible by
// multiple. A percentage is converted to whole units by rounding down, with a minimum of one.
func (a *Action) target(units, multiple int) int {
	step := a.Value
	switch {
	case a.Change == ExactCount && a.Direction == Increase:
		return max(units, roundUp(a.Value, multiple))
	case a.Change == ExactCount:
		return min(units, roundUp(a.Value, multiple))
	case a.Change == PercentChangeCount:
		step = max(1, units*a.Value/100)
	}
	step = roundUp(step, multiple)
	if a.Direction == Decrease {
		return roundUp(max(0, units-step), multiple)
	}
	return roundUp(units+step, multiple)
}

func roundUp(n, multiple int) int { return (n + multiple - 1) / multiple * multiple }
