package canary

import (
	"fmt"
	"maps"

	"meridian/gateway/policy/limit"
)

// A trial is shorter than the period of most rate limits, so it forecasts their effect.

// tightLimits returns the rate limits that would reject most of their requests. It returns none if
// requests were already limited, because the plan may raise that limit.
func tightLimits(f limit.Forecast, before baselines) limit.Forecast {
	for _, p := range before {
		if p.limited > 0 {
			return nil
		}
	}
	maps.DeleteFunc(f, func(_ limit.Rule, share float64) bool { return share <= 0.5 })
	return f
}

// limitEvidence describes a limit that was tight in both attempts, and that the active plan did not apply
// between them. It returns "" if there is none.
func limitEvidence(first, control, second limit.Forecast) string {
	for rule, share := range first {
		if _, existing := control[rule]; !existing && second[rule] > 0 {
			return fmt.Sprintf("at the current traffic, the rate limit of %d calls per %.0f s would reject %.0f%% of its requests",
				rule.Calls, rule.Period.Seconds(), 100*share)
		}
	}
	return ""
}
