package canary

import (
	"testing"
	"time"

	"meridian/gateway/policy/limit"
)

func TestOnlyANewAndTightLimitHoldsAPlan(t *testing.T) {
	rule := limit.Rule{Calls: 100, Period: time.Minute}
	for name, tt := range map[string]struct {
		first, second float64
		control       limit.Forecast
		limitedBefore uint64
		held          bool
	}{
		"a new limit":       {first: 0.9, second: 0.9, held: true},
		"an existing limit": {first: 0.9, second: 0.9, control: limit.Forecast{rule: 0}},
		"a burst":           {first: 0.9},
		"one greedy client": {first: 0.3, second: 0.3},
		"a raised limit":    {first: 0.9, second: 0.9, limitedBefore: 1},
	} {
		before := baselines{{}: {reading: reading{limited: tt.limitedBefore}}}
		first, second := limit.Forecast{rule: tt.first}, limit.Forecast{rule: tt.second}
		if got := limitEvidence(tightLimits(first, before), tt.control, tightLimits(second, before)); (got != "") != tt.held {
			t.Errorf("%s: got %q, want held %t", name, got, tt.held)
		}
	}
}
