package success

// Counts holds the results of requests.
type Counts struct {
	Succeeded uint64 `json:"s,omitempty"`
	// Failed counts server errors and interrupted responses.
	Failed uint64 `json:"f,omitempty"`
	// Rejected counts 4xx responses below a path prefix that has succeeded before, failed TLS handshakes,
	// and requests whose clients gave up waiting.
	Rejected uint64 `json:"r,omitempty"`
	// Doubtful counts the rejections that also occur in a healthy service: those for other paths, as
	// scanners get them, and those of the gateway's own rate limits and quotas. For an Alarm, it also
	// counts the bad results that are confined to one URL.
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

func (c Counts) ratio() Ratio { return Ratio{float64(c.Bad()), float64(c.Succeeded + c.Bad())} }
