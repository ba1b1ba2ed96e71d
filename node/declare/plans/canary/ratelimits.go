package canary

import (
	"fmt"

	"meridian/gateway/policy/limit"
)

// tightLimit describes a new rate limit that would reject most of its requests, or returns "". It uses
// forecasts, because a trial is shorter than most periods. control is the forecast under the active plan.
func tightLimit(trial, control limit.Forecast, all judges) string {
	for _, j := range all {
		// The plan may raise a limit that is in effect, and throttled clients inflate the rate by retrying.
		if 10*j.before.limited > j.before.Succeeded {
			return ""
		}
	}
	for rule, share := range trial {
		if share > 0.5 && !keepsOrRaises(rule, trial, control) {
			return fmt.Sprintf("the rate limit of %d calls per %.0f s would reject %.0f%% of its current requests",
				rule.Calls, rule.Period.Seconds(), 100*share)
		}
	}
	return ""
}

// keepsOrRaises reports whether the active plan has the same rule, or a stricter one that the trial lacks.
func keepsOrRaises(rule limit.Rule, trial, control limit.Forecast) bool {
	for old := range control {
		if _, kept := trial[old]; old == rule || !kept && old.Rate() <= rule.Rate() {
			return true
		}
	}
	return false
}
