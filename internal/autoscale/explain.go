package autoscale

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"meridian/internal/text/duration"
)

// String describes the reading, for example "Capacity (average of 30m) is 71, above 70".
func (s *ruleReading) String() string {
	switch {
	case s.Collecting:
		return fmt.Sprintf("%s has been collected for less than %s", s.Series.name(), duration.Short(s.Window))
	case s.Missing:
		return fmt.Sprintf("%s is missing, as only %d of %d intervals have samples", s.Series.name(), s.Grains, s.grains())
	}
	return s.describeValue(s.Value)
}

// describeValue formats the metric, its value and the comparison with the threshold.
func (r *Rule) describeValue(value float64) string {
	return fmt.Sprintf("%s is %s, %s", r.measure(), formatValue(value, r.Threshold), r.comparison(value))
}

// describeIdle explains why a rule does not fire. It also mentions the thresholds of other rules on
// the same value.
func (e *evaluation) describeIdle(s *ruleReading) string {
	text := s.describeValue(s.Value)
	for i := range e.rules {
		if o := &e.rules[i]; o.Rule != s.Rule && o.measure() == s.measure() && o.Value == s.Value {
			text += ", " + o.comparison(o.Value)
		}
	}
	return text
}

// describeCooldown describes a rule that fires but has to wait.
func (e *evaluation) describeCooldown(s *ruleReading) string {
	return s.String() + ", but the rule's cooldown lasts until " + e.State.CooldownEnd(s.Rule).UTC().Format("2006-01-02 15:04:05Z")
}

// name returns the name of a metric, or the beginning of a query.
func (s *Series) name() string {
	const most = 60
	if text := []rune(s.Query); len(text) > most {
		return string(text[:most]) + "..."
	}
	return s.Metric + s.Query
}

// measure describes the metric and its aggregation, for example "Capacity (average of 30m)".
func (r *Rule) measure() string {
	of := [...]string{"average", "minimum", "maximum", "total", "number of samples", "last"}
	how := of[r.Aggregation] + " of " + duration.Short(r.Window)
	if r.Statistic != Average {
		how = of[r.Statistic] + " across units, " + how
	}
	if r.PerUnit {
		how += ", per unit"
	}
	return r.Series.name() + " (" + how + ")"
}

// comparison relates a value to the threshold, for example "above 70" or "not above 70".
func (r *Rule) comparison(value float64) string {
	text := [...]string{"above ", "at least ", "below ", "at most ", "equal to ", "other than "}[r.Operator] + formatValue(r.Threshold, value)
	if !r.matches(value) {
		return "not " + text
	}
	return text
}

// formatValue formats v with up to two decimals. It uses more decimals if rounding would make v
// indistinguishable from zero or from other, which is typically a rule's threshold.
func formatValue(v, other float64) string {
	text := ""
	for decimals := 2; decimals < 10; decimals++ {
		text = strconv.FormatFloat(v, 'f', decimals, 64)
		if text != strconv.FormatFloat(other, 'f', decimals, 64) && (math.Abs(v) >= 0.01 || strings.ContainsAny(text, "123456789")) || v == other {
			break
		}
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

func units(n int) string {
	if n == 1 {
		return "1 unit"
	}
	return strconv.Itoa(n) + " units"
}
