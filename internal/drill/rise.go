package drill

import (
	"math"

	"meridian/internal/success"
)

// increaseTest compares the bad requests with a number that is predicted from a time series.
type increaseTest struct {
	Excess   float64 // bad requests beyond the predicted number
	Noise    float64 // the excess that chance explains
	Requests float64
	// Affected is the number of requests that a change concerns, if known. The others cannot hide them.
	Affected float64
}

// Worse reports whether the excess matters, and is more than chance explains.
func (r increaseTest) Worse() bool {
	matters := r.Excess >= success.MinRise*r.Requests || r.Affected > r.Noise && r.Excess >= success.MinRise*r.Affected
	return matters && r.Excess >= r.Noise
}

// chance returns how far a value with the given variance may be from its mean by chance.
func chance(variance float64) float64 { return 3 * math.Sqrt(variance) }
