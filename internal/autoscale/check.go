package autoscale

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/internal/text/duration"
)

// Limits of a setting. Azure has those of profiles and rules too; its grains and
// cooldowns are a minute at least.
const (
	MaxProfiles = 20
	MaxRules    = 10  // of a profile
	MaxUnits    = 512 // nodes of a cluster
	MaxGrains   = 720 // of a window
	MinGrain    = 5 * time.Second
	MaxGrain    = 12 * time.Hour
	MaxCooldown = 7 * 24 * time.Hour
)

// Issue is one thing wrong with a setting.
type Issue struct {
	Path    string // in the keys of a document, as profiles[0].rules[1].scaleAction.value
	Problem string // the value, and what is allowed
	Warning bool   // the setting can be used as it is
}

// Check returns all errors and warnings that can be found in the setting alone.
func (s *Setting) Check() []Issue {
	c := &checker{setting: s, multiple: s.multiple()}
	if n := len(s.Profiles); n == 0 || n > MaxProfiles {
		c.fail("profiles", "has %d profiles, but must have between 1 and %d", n, MaxProfiles)
	}
	c.defaults()
	for i := range s.Profiles {
		p, path := &s.Profiles[i], fmt.Sprintf("profiles[%d]", i)
		c.times(i, path)
		limited := c.capacity(p, path+".capacity")
		if n := len(p.Rules); n > MaxRules {
			c.fail(path+".rules", "has %d rules, but must have at most %d", n, MaxRules)
			continue
		}
		for j := range p.Rules {
			c.rule(&p.Rules[j], fmt.Sprintf("%s.rules[%d]", path, j))
		}
		if limited {
			c.conflicts(p, path)
		}
	}
	return c.issues
}

// checker gathers issues.
type checker struct {
	setting  *Setting
	multiple int
	issues   []Issue
}

func (c *checker) fail(path, format string, args ...any) {
	c.issues = append(c.issues, Issue{Path: path, Problem: fmt.Sprintf(format, args...)})
}

func (c *checker) warn(path, format string, args ...any) {
	c.fail(path, format, args...)
	c.issues[len(c.issues)-1].Warning = true
}

// defaults checks that there is one default profile at most, and that it can be
// active.
func (c *checker) defaults() {
	first, all := -1, c.setting.Profiles
	recurring := slices.IndexFunc(all, func(p Profile) bool { return p.Weekly != nil })
	for i := range all {
		switch path := fmt.Sprintf("profiles[%d]", i); {
		case all[i].Date != nil || all[i].Weekly != nil:
		case first >= 0:
			c.fail(path, "only one profile can be the default, and profiles[%d] already is; add a fixedDate or a recurrence", first)
		default:
			if first = i; recurring >= 0 {
				c.warn(path, "this profile is never active, because the recurrence of profiles[%d] lasts until another recurrence starts; add a recurrence to this profile too", recurring)
			}
		}
	}
}

// times checks when profile i is active, beside the profiles before it.
func (c *checker) times(i int, path string) {
	p := &c.setting.Profiles[i]
	switch {
	case p.Date != nil && p.Weekly != nil:
		c.fail(path+".recurrence", "cannot be combined with fixedDate; remove one of them")
		return
	case p.Date != nil && !p.Date.End.After(p.Date.Start):
		c.fail(path+".fixedDate.end", "%s: must be after the start, %s", p.Date.End.Format(time.RFC3339), p.Date.Start.Format(time.RFC3339))
		return
	}
	for j := range c.setting.Profiles[:i] {
		o := &c.setting.Profiles[j]
		if p.Date != nil && o.Date != nil && p.Date.Start.Before(o.Date.End) && o.Date.Start.Before(p.Date.End) {
			c.fail(path+".fixedDate", "overlaps profiles[%d], which is active from %s to %s; only one profile can be active at a time", j,
				o.Date.Start.Format(time.RFC3339), o.Date.End.Format(time.RFC3339))
		}
		if day, same := p.Weekly.meets(o.Weekly); same {
			c.fail(path+".recurrence.schedule", "%s %02d:%02d is also the start time of profiles[%d]; choose a different time", day, p.Weekly.Hour, p.Weekly.Minute, j)
		}
	}
}

// meets returns a day on which both begin at the same time by the same clock.
func (w *Weekly) meets(o *Weekly) (day time.Weekday, same bool) {
	if w == nil || o == nil || w.Hour != o.Hour || w.Minute != o.Minute || w.Zone.String() != o.Zone.String() {
		return 0, false
	}
	i := slices.IndexFunc(w.Days, func(d time.Weekday) bool { return slices.Contains(o.Days, d) })
	if i < 0 {
		return 0, false
	}
	return w.Days[i], true
}

// capacity checks the limits of a profile, and reports whether they are right.
func (c *checker) capacity(p *Profile, path string) bool {
	before := len(c.issues)
	switch {
	case p.Minimum < 1 || p.Minimum > MaxUnits:
		c.fail(path+".minimum", "%d: must be between 1 and %d, because a location without units has no load that could trigger a scale-out", p.Minimum, MaxUnits)
	case p.Maximum < p.Minimum || p.Maximum > MaxUnits:
		c.fail(path+".maximum", "%d: must be between %d (the minimum) and %d", p.Maximum, p.Minimum, MaxUnits)
	case p.Default < p.Minimum || p.Default > p.Maximum:
		c.fail(path+".default", "%d: must be between %d (the minimum) and %d (the maximum)", p.Default, p.Minimum, p.Maximum)
	}
	c.whole(p.Minimum, path+".minimum")
	c.whole(p.Maximum, path+".maximum")
	c.whole(p.Default, path+".default")
	return len(c.issues) == before
}

// whole checks that a number of units is the same in each zone.
func (c *checker) whole(n int, path string) {
	if n%c.multiple != 0 {
		c.fail(path, "%d: must be a multiple of %d, the number of zones", n, c.multiple)
	}
}

func (c *checker) rule(r *Rule, path string) {
	grain, window, value := r.Series.Grain, r.Window, r.Action.Value
	if grain < MinGrain || grain > MaxGrain {
		c.fail(path+".metricTrigger.timeGrain", "%s: must be between %s and %s", duration.Short(grain), duration.Short(MinGrain), duration.Short(MaxGrain))
	} else if window < grain || window/grain > MaxGrains {
		c.fail(path+".metricTrigger.timeWindow", "%s: must be between %s and %s (1 to %d times the timeGrain)", duration.Short(window), duration.Short(grain), duration.Short(MaxGrains*grain), MaxGrains)
	}
	if slices.Contains([]string{Capacity, CPUPercent, MemoryPercent, ConnectionsPercent}, r.Series.Metric) && (r.Threshold < 1 || r.Threshold > 100) {
		c.fail(path+".metricTrigger.threshold", "%s: must be between 1 and 100, because %s is a percentage", figure(r.Threshold, 0), r.Series.Metric)
	}
	if value < 1 {
		c.fail(path+".scaleAction.value", "%d: must be at least 1", value)
	} else if r.Action.Change != PercentChangeCount {
		c.whole(value, path+".scaleAction.value")
	}
	if r.Action.Cooldown < 0 || r.Action.Cooldown > MaxCooldown {
		c.fail(path+".scaleAction.cooldown", "%s: must be between 0s and %s", duration.Short(r.Action.Cooldown), duration.Short(MaxCooldown))
	}
}

// conflicts compares each rule that scales in with those that scale out by the
// same value.
func (c *checker) conflicts(p *Profile, path string) {
	for i := range p.Rules {
		for j := range p.Rules {
			in, out, at := &p.Rules[i], &p.Rules[j], fmt.Sprintf("%s.rules[%d].metricTrigger.threshold", path, i)
			if in.Action.Direction != Decrease || out.Action.Direction != Increase || !in.sees(out) {
				continue
			}
			if v, both := in.common(out); both && in.below() && out.above() && in.Threshold > out.Threshold {
				c.fail(at, "%s: rules[%d] scales in below this value, but rules[%d] scales out above %s; swap the thresholds, so that the scale-in rule has %[4]s and the scale-out rule has %[1]s",
					figure(in.Threshold, 0), i, j, figure(out.Threshold, 0))
			} else if both {
				c.fail(at, "%s: when %s is %s, both this rule and the scale-out rule rules[%d] match; choose thresholds that do not overlap",
					figure(in.Threshold, 0), in.Series.name(), figure(v, 0), j)
			} else if late := c.late(p, in, out); late != "" {
				c.fail(at, "%s: scaling in at this value would trigger the scale-out rule rules[%d], so units are only removed below %s; set the threshold to at most %s",
					figure(in.Threshold, 0), j, late, figure(out.Threshold*float64(p.Minimum)/float64(p.Minimum+c.multiple), 0))
			}
		}
	}
}

// below reports whether a rule holds for low values, above whether for high ones.
func (r *Rule) below() bool { return r.Operator == LessThan || r.Operator == LessThanOrEqual }
func (r *Rule) above() bool { return r.Operator == GreaterThan || r.Operator == GreaterThanOrEqual }

// sees reports whether two rules have the same value while the load is steady.
func (r *Rule) sees(o *Rule) bool {
	adds := func(m Merge) bool { return m == Total || m == Count }
	return r.Series == o.Series && r.PerUnit == o.PerUnit &&
		(r.Statistic == o.Statistic || !adds(r.Statistic) && !adds(o.Statistic)) &&
		(r.Aggregation == o.Aggregation && r.Window == o.Window || !adds(r.Aggregation) && !adds(o.Aggregation))
}

// common returns a value for which both comparisons hold. Between and beside the
// thresholds, one value is as good as any other.
func (r *Rule) common(o *Rule) (value float64, both bool) {
	a, b := r.Threshold, o.Threshold
	for _, v := range []float64{(a + b) / 2, a, b, min(a, b) - 1, max(a, b) + 1} {
		if r.holds(v) && o.holds(v) {
			return v, true
		}
	}
	return 0, false
}

// late says for each number of units below which value one step fewer would not
// scale out again. It is empty if that is no lower than the threshold for any.
func (c *checker) late(p *Profile, in, out *Rule) string {
	if !in.below() || !out.above() {
		return ""
	}
	const most = 3
	var all []string
	for n := p.Minimum + c.multiple; n <= p.Maximum; n += c.multiple {
		bound := out.Threshold / out.projected(1, n, n-c.multiple)
		if in.Threshold <= bound {
			return ""
		}
		if len(all) < most {
			all = append(all, figure(bound, 0)+" with "+units(n))
		}
	}
	return strings.Join(all, ", ")
}
