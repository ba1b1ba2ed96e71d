package autoscale

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/internal/text/duration"
)

// Limits of an autoscale setting. MaxProfiles and MaxRules are the same as in Azure. Unlike in
// Azure, sampling intervals (grains) and cooldowns may be shorter than a minute.
// Azure also requires a window of at least 5 minutes, and allows 0 to 1000 units.
const (
	MaxProfiles = 20
	MaxRules    = 10  // per profile
	MaxUnits    = 512 // the maximum size of a cluster
	MaxGrains   = 720 // maximum number of sampling intervals in a rule's window
	MinGrain    = 5 * time.Second
	MaxGrain    = 12 * time.Hour
	MaxCooldown = 7 * 24 * time.Hour
)

// Issue is a validation error or warning.
type Issue struct {
	Path    string // document path, such as profiles[0].rules[1].scaleAction.value
	Problem string // message with the invalid value and the allowed ones
	Warning bool   // the setting is still usable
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
		c.schedule(i, path)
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

// defaults checks that there is at most one default profile. It warns if the setting also has a
// recurring profile, because the default profile is then never active.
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
				c.warn(path, "this profile is never active, because the recurrence of profiles[%d] lasts until another recurrence starts; add a recurrence to this profile too",
					recurring)
			}
		}
	}
}

// schedule validates the schedule of profile i and checks it for conflicts with earlier profiles.
func (c *checker) schedule(i int, path string) {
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
		if day, same := p.Weekly.sameStart(o.Weekly); same {
			c.fail(path+".recurrence.schedule", "%s %02d:%02d is also the start time of profiles[%d]; choose a different time", day, p.Weekly.Hour, p.Weekly.Minute, j)
		}
	}
}

// sameStart returns a day on which two schedules have the same start time and time zone.
func (w *Weekly) sameStart(o *Weekly) (day time.Weekday, same bool) {
	if w == nil || o == nil || w.Hour != o.Hour || w.Minute != o.Minute || w.Zone.String() != o.Zone.String() {
		return 0, false
	}
	i := slices.IndexFunc(w.Days, func(d time.Weekday) bool { return slices.Contains(o.Days, d) })
	if i < 0 {
		return 0, false
	}
	return w.Days[i], true
}

// capacity validates the unit limits of a profile and reports whether they are valid.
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
	c.zoneMultiple(p.Minimum, path+".minimum")
	c.zoneMultiple(p.Maximum, path+".maximum")
	c.zoneMultiple(p.Default, path+".default")
	return len(c.issues) == before
}

// zoneMultiple checks that n units can be divided evenly among the zones.
func (c *checker) zoneMultiple(n int, path string) {
	if n%c.multiple != 0 {
		c.fail(path, "%d: must be a multiple of %d, the number of zones", n, c.multiple)
	}
}

func (c *checker) rule(r *Rule, path string) {
	grain, window, value := r.Series.Grain, r.Window, r.Action.Value
	if grain < MinGrain || grain > MaxGrain {
		c.fail(path+".metricTrigger.timeGrain", "%s: must be between %s and %s", duration.Short(grain), duration.Short(MinGrain), duration.Short(MaxGrain))
	} else if window < grain || window/grain > MaxGrains {
		c.fail(path+".metricTrigger.timeWindow", "%s: must be between %s and %s (1 to %d times the timeGrain)",
			duration.Short(window), duration.Short(grain), duration.Short(MaxGrains*grain), MaxGrains)
	}
	if slices.Contains([]string{Capacity, CPUPercent, MemoryPercent, ConnectionsPercent}, r.Series.Metric) && (r.Threshold < 1 || r.Threshold > 100) {
		c.fail(path+".metricTrigger.threshold", "%s: must be between 1 and 100, because %s is a percentage", formatValue(r.Threshold, 0), r.Series.Metric)
	}
	if value < 1 {
		c.fail(path+".scaleAction.value", "%d: must be at least 1", value)
	} else if r.Action.Change != PercentChangeCount {
		c.zoneMultiple(value, path+".scaleAction.value")
	}
	if r.Action.Cooldown < 0 || r.Action.Cooldown > MaxCooldown {
		c.fail(path+".scaleAction.cooldown", "%s: must be between 0s and %s", duration.Short(r.Action.Cooldown), duration.Short(MaxCooldown))
	}
}

// conflicts finds scale-in and scale-out rules on the same metric whose thresholds overlap or would
// cause flapping.
func (c *checker) conflicts(p *Profile, path string) {
	for i := range p.Rules {
		for j := range p.Rules {
			in, out, at := &p.Rules[i], &p.Rules[j], fmt.Sprintf("%s.rules[%d].metricTrigger.threshold", path, i)
			if in.Action.Direction != Decrease || out.Action.Direction != Increase || !in.sameMeasure(out) {
				continue
			}
			if v, both := in.overlap(out); both && in.below() && out.above() && in.Threshold > out.Threshold {
				c.fail(at, "%s: rules[%d] scales in below this value, but rules[%d] scales out above %s; swap the thresholds, so that the scale-in rule has %[4]s and the scale-out rule has %[1]s",
					formatValue(in.Threshold, 0), i, j, formatValue(out.Threshold, 0))
			} else if both {
				c.fail(at, "%s: when %s is %s, both this rule and the scale-out rule rules[%d] match; choose thresholds that do not overlap",
					formatValue(in.Threshold, 0), in.Series.name(), formatValue(v, 0), j)
			} else if bounds := c.flappingBounds(p, in, out); bounds != "" {
				c.fail(at, "%s: scaling in at this value would trigger the scale-out rule rules[%d], so units are only removed below %s; set the threshold to at most %s",
					formatValue(in.Threshold, 0), j, bounds, formatValue(out.Threshold*float64(p.Minimum)/float64(p.Minimum+c.multiple), 0))
			}
		}
	}
}

// below reports whether the rule fires on values below its threshold.
func (r *Rule) below() bool { return r.Operator == LessThan || r.Operator == LessThanOrEqual }
func (r *Rule) above() bool { return r.Operator == GreaterThan || r.Operator == GreaterThanOrEqual }

// sameMeasure reports whether two rules would compute the same metric value under constant load, so
// that their thresholds can be compared.
func (r *Rule) sameMeasure(o *Rule) bool {
	adds := func(m Merge) bool { return m == Total || m == Count }
	return r.Series == o.Series && r.PerUnit == o.PerUnit &&
		(r.Statistic == o.Statistic || !adds(r.Statistic) && !adds(o.Statistic)) &&
		(r.Aggregation == o.Aggregation && r.Window == o.Window || !adds(r.Aggregation) && !adds(o.Aggregation))
}

// overlap returns a metric value at which both rules fire, if there is one. It tests both
// thresholds and a value below, between and above them.
func (r *Rule) overlap(o *Rule) (value float64, both bool) {
	a, b := r.Threshold, o.Threshold
	for _, v := range []float64{(a + b) / 2, a, b, min(a, b) - 1, max(a, b) + 1} {
		if r.matches(v) && o.matches(v) {
			return v, true
		}
	}
	return 0, false
}

// flappingBounds detects a scale-in rule that would immediately trigger the scale-out rule. It
// returns the highest safe thresholds as text, such as "35 with 2 units". The result is empty
// unless the rules flap at every unit count.
func (c *checker) flappingBounds(p *Profile, in, out *Rule) string {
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
			all = append(all, formatValue(bound, 0)+" with "+units(n))
		}
	}
	return strings.Join(all, ", ")
}
