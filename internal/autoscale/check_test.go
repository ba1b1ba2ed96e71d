package autoscale

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestCheck: every problem has its place, the value and what is allowed.
func TestCheck(t *testing.T) {
	const hour = time.Hour
	for _, c := range []struct {
		name   string
		change func(*Setting)
		want   []Issue
	}{
		{"recommended", func(*Setting) {}, nil},
		{"no profile", func(s *Setting) { s.Profiles = nil }, []Issue{{"profiles", "0 profiles: want 1 .. 20", false}}},
		{"no unit", func(s *Setting) { s.Profiles[0].Minimum = 0 }, []Issue{
			{"profiles[0].capacity.minimum", "0: want 1 .. 512, as a location without a unit has no load by which it could grow", false},
		}},
		{"limits the wrong way round", func(s *Setting) { s.Profiles[0].Minimum = 5 }, []Issue{
			{"profiles[0].capacity.maximum", "4: want 5 .. 512, and not less than the minimum", false},
		}},
		{"default outside", func(s *Setting) { s.Profiles[0].Default = 5 }, []Issue{
			{"profiles[0].capacity.default", "5: want 1 .. 4, from the minimum to the maximum", false},
		}},
		{"too many rules", func(s *Setting) { s.Profiles[0].Rules = make([]Rule, 11) }, []Issue{{"profiles[0].rules", "11 rules: want at most 10", false}}},
		{"zones", func(s *Setting) { s.Multiple = 2 }, []Issue{
			{"profiles[0].capacity.minimum", "1: want a multiple of 2, the number of zones", false},
			{"profiles[0].rules[0].scaleAction.value", "1: want a multiple of 2, the number of zones", false},
			{"profiles[0].rules[1].scaleAction.value", "1: want a multiple of 2, the number of zones", false},
		}},
		{"durations", func(s *Setting) {
			r := s.Profiles[0].Rules
			r[0].Series.Grain, r[0].Action.Cooldown = time.Second, -time.Second
			r[1].Window = 721 * time.Minute
		}, []Issue{
			{"profiles[0].rules[0].metricTrigger.timeGrain", "1s: want 5s .. 12h", false},
			{"profiles[0].rules[0].scaleAction.cooldown", "-1s: want 0s .. 168h", false},
			{"profiles[0].rules[1].metricTrigger.timeWindow", "12h1m: want 1m .. 12h, 1 to 720 grains", false},
		}},
		{"two defaults", func(s *Setting) { s.Profiles = append(s.Profiles, s.Profiles[0]) }, []Issue{
			{"profiles[1]", "neither fixedDate nor recurrence, as profiles[0]: want one default profile", false},
		}},
		{"dates", func(s *Setting) {
			for _, span := range [][2]time.Duration{{0, 2 * hour}, {2 * hour, 3 * hour}, {hour, 3 * hour}, {5 * hour, 5 * hour}} {
				p := s.Profiles[0]
				p.Date = &Date{now.Add(span[0]), now.Add(span[1])}
				s.Profiles = append(s.Profiles, p)
			}
		}, []Issue{
			{"profiles[3].fixedDate", "overlaps profiles[1], which is active from 2026-12-21T12:00:00Z to 2026-12-21T14:00:00Z: want one at a time", false},
			{"profiles[3].fixedDate", "overlaps profiles[2], which is active from 2026-12-21T14:00:00Z to 2026-12-21T15:00:00Z: want one at a time", false},
			{"profiles[4].fixedDate.end", "2026-12-21T17:00:00Z: want a time after the start, 2026-12-21T17:00:00Z", false},
		}},
		{"recurring profiles", func(s *Setting) {
			for _, w := range []Weekly{
				{time.UTC, []time.Weekday{1, 2}, 6, 0},
				{time.UTC, []time.Weekday{3, 2}, 6, 0},
				{time.UTC, []time.Weekday{1}, 6, 30},
			} {
				p := s.Profiles[0]
				p.Weekly = &w
				s.Profiles = append(s.Profiles, p)
			}
		}, []Issue{
			{"profiles[0]", "never active, because profiles[1] lasts from one week to the next: want a recurrence for the time at which this one begins", true},
			{"profiles[2].recurrence.schedule", "Tuesday 06:00 is when profiles[1] begins: want a time of its own", false},
		}},
		{"thresholds the wrong way round", func(s *Setting) { s.Profiles[0].Rules[1].Threshold = 80 }, []Issue{
			{
				"profiles[0].rules[1].metricTrigger.threshold",
				"80: rules[1] removes units below it, and rules[0] adds them above 70: want the two thresholds swapped, 70 here and 80 there", false,
			},
		}},
		{"a share in place of percent", func(s *Setting) { s.Profiles[0].Rules[1].Threshold = 0.35 }, []Issue{
			{"profiles[0].rules[1].metricTrigger.threshold", "0.35: want 1 .. 100, as Capacity is in percent", false},
		}},
		{"one common value", func(s *Setting) {
			r := s.Profiles[0].Rules
			r[0].Operator, r[1].Operator, r[1].Threshold = GreaterThanOrEqual, LessThanOrEqual, 70
		}, []Issue{
			{"profiles[0].rules[1].metricTrigger.threshold", "70: where Capacity is 70, rules[0] scales out instead: want thresholds of which one holds at a time", false},
		}},
		{"thresholds too near", func(s *Setting) { s.Profiles[0].Rules[1].Threshold = 60 }, []Issue{
			{
				"profiles[0].rules[1].metricTrigger.threshold",
				"60: fewer units would scale out again by rules[0], so that they are removed only below 35 with 2 units, 46.67 with 3 units, 52.5 with 4 units: want at most 35",
				false,
			},
		}},
		{"near, but in time with many units", func(s *Setting) { s.Profiles[0].Rules[1].Threshold = 50 }, nil},
		{"other metrics", func(s *Setting) {
			s.Profiles[0].Rules[1].Threshold, s.Profiles[0].Rules[1].Series.Metric = 80, CPUPercent
		}, nil},
		{"a total", func(s *Setting) {
			for i := range s.Profiles[0].Rules {
				s.Profiles[0].Rules[i].Statistic = Total
			}
			s.Profiles[0].Rules[1].Threshold = 69
		}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := recommended()
			c.change(s)
			if diff := cmp.Diff(c.want, s.Check()); diff != "" {
				t.Errorf("wrong issues (-want +got):\n%s", diff)
			}
		})
	}
}

// TestCheckKnowsWhatEvaluateDoes: there is a warning for thresholds just below
// which Evaluate removes no unit, whatever their number is.
func TestCheckKnowsWhatEvaluateDoes(t *testing.T) {
	for threshold := 20.0; threshold < 70; threshold++ {
		s := setting(rule(Increase, GreaterThan, 70, 1, 0), rule(Decrease, LessThan, threshold, 1, 0))
		never := true
		for n := 2; n <= s.Profiles[0].Maximum; n++ {
			in := Input{Setting: s, Samples: steady(capacity, threshold-.001, n, 30), Units: n, Now: now}
			never = never && Evaluate(in).Units == n
		}
		if warns := len(s.Check()) > 0; warns != never {
			t.Errorf("threshold %v: got a warning %v, want %v: %+v", threshold, warns, never, s.Check())
		}
	}
}
