package autoscale

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"meridian/internal/text/duration"
)

// String says what a rule saw, as "Capacity (average of 30m) is 71, above 70".
func (s *ruleReading) String() string {
	switch {
	case s.Collecting:
		return fmt.Sprintf("%s has been collected for less than %s", s.Series.name(), duration.Short(s.Window))
	case s.Missing:
		return fmt.Sprintf("%s is missing, as only %d of %d intervals have samples", s.Series.name(), s.Grains, s.grains())
	}
	return s.compared(s.Value)
}

// compared describes a value beside the threshold.
func (r *Rule) compared(value float64) string {
	return fmt.Sprintf("%s is %s, %s", r.measure(), figure(value, r.Threshold), r.comparison(value))
}

// quiet describes the value of a rule that does not fire beside the thresholds of
// all rules that see the same.
func (e *evaluation) quiet(s *ruleReading) string {
	text := s.compared(s.Value)
	for i := range e.rules {
		if o := &e.rules[i]; o.Rule != s.Rule && o.measure() == s.measure() && o.Value == s.Value {
			text += ", " + o.comparison(o.Value)
		}
	}
	return text
}

// cooldown describes a rule that fires but has to wait.
func (e *evaluation) cooldown(s *ruleReading) string {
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

// measure says what is compared, as "Capacity (average of 30m)".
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

// comparison returns how a value is to the threshold, as "above 70" or "not above
// 70".
func (r *Rule) comparison(value float64) string {
	text := [...]string{"above ", "at least ", "below ", "at most ", "equal to ", "other than "}[r.Operator] + figure(r.Threshold, value)
	if !r.holds(value) {
		return "not " + text
	}
	return text
}

// figure writes a number with two decimals, or as many as tell it from zero and
// from the number that it is compared to.
func figure(v, other float64) string {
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
