package success

import "math"

// Counts holds the results of requests.
type Counts struct {
	Succeeded uint64 `json:"s,omitempty"`
	// Failed counts server errors and interrupted responses.
	Failed uint64 `json:"f,omitempty"`
	// Rejected counts 4xx responses for paths that have succeeded before, failed TLS handshakes, and
	// requests whose clients gave up waiting.
	Rejected uint64 `json:"r,omitempty"`
	// Doubtful counts the rejections that also occur in a healthy service: those for other paths, as
	// scanners get them, and those of the gateway's own rate limits and quotas.
	Doubtful uint64 `json:"d,omitempty"`
}

// Plus returns the sum of c and o.
func (c Counts) Plus(o Counts) Counts {
	return Counts{c.Succeeded + o.Succeeded, c.Failed + o.Failed, c.Rejected + o.Rejected, c.Doubtful + o.Doubtful}
}

// Minus returns what has been counted since an earlier reading.
func (c Counts) Minus(o Counts) Counts {
	return Counts{c.Succeeded - o.Succeeded, c.Failed - o.Failed, c.Rejected - o.Rejected, c.Doubtful - o.Doubtful}
}

// Bad returns the number of requests that failed or were rejected, without the doubtful ones.
func (c Counts) Bad() uint64 { return c.Failed + c.Rejected }

// Total returns the number of all requests.
func (c Counts) Total() uint64 { return c.Succeeded + c.Bad() + c.Doubtful }

// Strict treats the doubtful rejections like the others, which is right after a change.
func (c Counts) Strict() Counts {
	return Counts{Succeeded: c.Succeeded, Failed: c.Failed, Rejected: c.Rejected + c.Doubtful}
}

// Worse reports whether the share of bad requests has risen by an amount that matters, and by
// more than chance explains.
func Worse(before, now Counts) bool {
	m, n := float64(before.Succeeded+before.Bad()), float64(now.Succeeded+now.Bad())
	if m == 0 || n == 0 {
		return false
	}
	rise, pooled := float64(now.Bad())/n-float64(before.Bad())/m, float64(before.Bad()+now.Bad())/(m+n)
	return Rise{Excess: n * rise, Noise: n * Noise(pooled*(1-pooled)*(1/m+1/n)), Requests: n}.Worse()
}

// MinRise is the share of the requests by which the bad ones must rise to matter.
const MinRise = 0.05

// Rise is the comparison behind Worse, for callers that can predict the bad requests from a time series.
type Rise struct {
	Excess   float64 // bad requests beyond the predicted number
	Noise    float64 // the excess that chance explains
	Requests float64
	// Affected is the number of requests that a change concerns, if known. The others cannot hide them.
	Affected float64
}

// Worse reports whether the excess matters, and is more than chance explains.
func (r Rise) Worse() bool {
	matters := r.Excess >= MinRise*r.Requests || r.Affected > r.Noise && r.Excess >= MinRise*r.Affected
	return matters && r.Excess >= r.Noise
}

// Noise returns how far a value with the given variance may be from its mean by chance.
func Noise(variance float64) float64 { return 3 * math.Sqrt(variance) }
