package canary

import (
	"testing"
	"time"

	"meridian/gateway/policy/limit"
)

func TestOnlyANewAndTightLimitHoldsAPlan(t *testing.T) {
	perMinute := func(calls int, share float64) limit.Forecast {
		return limit.Forecast{{Calls: calls, Period: time.Minute}: share}
	}
	for name, tt := range map[string]struct {
		share         float64
		control       limit.Forecast
		limitedBefore uint64
		held          bool
	}{
		"new":                   {share: 0.9, held: true},
		"lowered":               {share: 0.9, control: perMinute(10_000, 0), held: true},
		"unchanged":             {share: 0.9, control: perMinute(100, 0)},
		"raised":                {share: 0.9, control: perMinute(50, 0)},
		"slightly too low":      {share: 0.3},
		"requests were limited": {share: 0.9, limitedBefore: 20},
		"a scanner was limited": {share: 0.9, limitedBefore: 1, held: true},
	} {
		usual := reading{Succeeded: 100, limited: tt.limitedBefore}
		before := judges{{}: {before: period{reading: usual}}}
		if got := tightLimit(perMinute(100, tt.share), tt.control, before); (got != "") != tt.held {
			t.Errorf("%s: got %q, want held %t", name, got, tt.held)
		}
	}
}
