package autoscale

import (
	"fmt"
	"slices"
	"time"
)

// State is what Evaluate has to remember.
type State struct {
	LastAction time.Time // when a rule last changed the number of units; zero if none has
}

// CooldownEnd returns the time from which a rule may act. Each rule waits for its
// own cooldown, whichever rule caused the last action.
func (s State) CooldownEnd(r *Rule) time.Time { return s.LastAction.Add(r.Action.Cooldown) }

// NextAction returns the earliest time at which the rules of a profile may change
// the number of units. One rule is enough to scale out, but scaling in needs all.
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

// Input is what an evaluation is made from.
type Input struct {
	Setting *Setting
	Samples Samples
	Since   time.Time            // samples count from here on: a rule waits until they fill its window
	Begun   map[Series]time.Time // the same for some series, where it is later
	Partial map[Series]bool      // series whose source reported that samples may be missing
	Units   int                  // that the location has
	State   State
	Now     time.Time
}

// Decision is the result of an evaluation.
type Decision struct {
	Units    int       // wanted; Input.Units: nothing is done
	Profile  string    // the active one
	Why      string    // one sentence for people, with the figures
	Readings []Reading // of the active profile's rules, in their order
	State    State     // for the next evaluation, if this one is acted on
	Rule     *Rule     // that changed the number of units; nil if no rule did
}

// Evaluate decides how many units a location needs now: first the limits of the
// active profile, then its rules. One rule that scales out is enough; those that
// scale in must all agree.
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

// evaluation is one look at a location.
type evaluation struct {
	Input
	profile *Profile
	rules   []ruleReading
}

// ruleReading is a rule and what it saw.
type ruleReading struct {
	*Rule
	Reading
}

// decide has the precedence: its cases are in order.
func (e *evaluation) decide() Decision {
	p := e.profile
	out, waiting := e.scaleOut()
	full := e.first(func(s *ruleReading) bool { return s.Action.Direction == Increase && s.Fires })
	unknown := e.first(func(s *ruleReading) bool { return s.Missing || s.Collecting })
	missing := e.first(func(s *ruleReading) bool { return s.Missing })
	switch {
	case e.Units < p.Minimum:
		return e.correct(p.Minimum, "that is the minimum of the profile")
	case e.Units > p.Maximum:
		return e.correct(p.Maximum, "that is the maximum of the profile")
	case len(e.rules) == 0:
		return e.stay("the profile has no rules")
	case out != nil:
		return e.act(out, e.target(out), out.String())
	case missing != nil && e.Units < p.Default:
		return e.correct(p.Default, missing.String()+"; the default unit count applies until there is enough data")
	case waiting != nil:
		return e.stay(e.cooldown(waiting))
	case full != nil:
		return e.stay(full.String() + ", but the maximum has been reached")
	case unknown != nil:
		return e.stay(unknown.String())
	}
	return e.scaleIn()
}

// scaleOut looks at the rules that fire and would add units. Of those that may act
// now, best adds the most. Of those still in their cooldown, waiting may act first.
func (e *evaluation) scaleOut() (best, waiting *ruleReading) {
	for i := range e.rules {
		switch s := &e.rules[i]; {
		case s.Action.Direction != Increase || !s.Fires || e.target(s) <= e.Units:
		case e.cooling(s):
			if waiting == nil || s.Action.Cooldown < waiting.Action.Cooldown {
				waiting = s
			}
		case best == nil || e.target(s) > e.target(best):
			best = s
		}
	}
	return best, waiting
}

// scaleIn applies the most cautious scale-in rule, if all of them fire, all their
// cooldowns have passed and no rule has partial data.
func (e *evaluation) scaleIn() Decision {
	var in, slowest *ruleReading
	for i := range e.rules {
		s := &e.rules[i]
		if s.Action.Direction != Decrease {
			continue
		}
		if !s.Fires {
			return e.stay(e.quiet(s))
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
		return e.stay(e.quiet(&e.rules[0]))
	case e.target(in) >= e.Units:
		return e.stay(in.String() + ", but the minimum has been reached")
	case partial != nil:
		return e.stay(in.String() + ", but scale-in is suspended because the data of " + partial.Series.name() + " may be incomplete")
	case e.cooling(slowest):
		return e.stay(e.cooldown(slowest))
	}
	return e.removeUnits(in)
}

// removeUnits applies a scale-in rule. It removes fewer units, or none, if the load
// on the remaining ones would make a rule scale out again.
func (e *evaluation) removeUnits(in *ruleReading) Decision {
	why := in.String()
	for n := e.target(in); n < e.Units; n += e.Setting.multiple() {
		again := e.first(func(s *ruleReading) bool {
			return s.Action.Direction == Increase && s.holds(s.projected(s.Value, e.Units, n))
		})
		if again == nil {
			return e.act(in, n, why)
		}
		why = in.String() + ", but with " + units(n) + " " + again.compared(again.projected(again.Value, e.Units, n))
	}
	return e.stay(why)
}

// first returns the first rule for which is holds; nil if there is none.
func (e *evaluation) first(is func(*ruleReading) bool) *ruleReading {
	for i := range e.rules {
		if is(&e.rules[i]) {
			return &e.rules[i]
		}
	}
	return nil
}

// target returns how many units a rule's action leads to, within the limits.
func (e *evaluation) target(s *ruleReading) int {
	return min(max(s.Action.target(e.Units, e.Setting.multiple()), e.profile.Minimum), e.profile.Maximum)
}

func (e *evaluation) cooling(s *ruleReading) bool { return e.Now.Before(e.State.CooldownEnd(s.Rule)) }

// act changes the number of units by a rule, which restarts the cooldowns of all rules.
func (e *evaluation) act(s *ruleReading, n int, why string) Decision {
	d := e.correct(n, why)
	d.State.LastAction, d.Rule = e.Now, s.Rule
	return d
}

// correct changes the number of units without a rule, and leaves the cooldown as it is.
// Package node/scaling, also in older releases, recognizes these decisions by the
// phrases ": that is the m" and " is missing, as ", so those must not be reworded.
func (e *evaluation) correct(n int, why string) Decision {
	return Decision{Units: n, Why: fmt.Sprintf("from %d to %s: %s", e.Units, units(n), why), State: e.State}
}

func (e *evaluation) stay(why string) Decision {
	return Decision{Units: e.Units, Why: fmt.Sprintf("stays at %s: %s", units(e.Units), why), State: e.State}
}

// target returns how many units the action leads to, a multiple. A share is
// rounded down, but at least one unit, as a step of zero would never help.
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
