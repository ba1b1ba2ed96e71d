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
	const minRise, deviations = 0.05, 3
	m, n := float64(before.Succeeded+before.Bad()), float64(now.Succeeded+now.Bad())
	if m == 0 || n == 0 {
		return false
	}
	rise, pooled := float64(now.Bad())/n-float64(before.Bad())/m, float64(before.Bad()+now.Bad())/(m+n)
	return rise >= minRise && rise >= deviations*math.Sqrt(pooled*(1-pooled)*(1/m+1/n))
}
