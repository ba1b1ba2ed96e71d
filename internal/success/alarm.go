package success

import "math/bits"

const (
	// minRequests is the number of requests that any conclusion needs.
	minRequests = 10
	// minClients is the number of rejected clients that shows an outage without a recent past.
	minClients = 5
	// Confirmations is the number of seconds for which a conclusion must hold. The evidence of other
	// gateways arrives within that time.
	Confirmations = 4
)

// Comparison holds the results of two periods of the same length.
type Comparison struct {
	Before Counts `json:"b,omitzero"`
	Now    Counts `json:"n,omitzero"`
}

func (c Comparison) plus(o Comparison) Comparison {
	return Comparison{c.Before.Plus(o.Before), c.Now.Plus(o.Now)}
}

// replaced reports whether bad requests have taken the place of most successes. That is not so if the
// clients have left, or if the bad requests are additional ones.
func (c Comparison) replaced() bool {
	was, is := c.Before.Succeeded, c.Now.Succeeded
	lost := was >= minRequests && 4*is <= was
	return lost && c.Now.Bad() >= c.Before.Bad()+max(minRequests, (was-is)/2) && Worse(c.Before, c.Now)
}

// Evidence is the summary of a History, or the sum of several.
type Evidence struct {
	Short      Comparison `json:"s,omitzero"`
	Long       Comparison `json:"l,omitzero"`
	Streak     uint64     `json:"f,omitempty"`  // failed requests since the last success
	Clients    uint64     `json:"c,omitempty"`  // rejected since the last success; see History.Add
	Succeeding bool       `json:"ok,omitempty"` // a recent request succeeded, and none has failed since
}

// Add adds o.
func (e *Evidence) Add(o *Evidence) {
	e.Short, e.Long = e.Short.plus(o.Short), e.Long.plus(o.Long)
	e.Streak, e.Clients, e.Succeeding = e.Streak+o.Streak, e.Clients|o.Clients, e.Succeeding || o.Succeeding
}

// Suspicious reports whether the evidence of the other gateways is needed to rule out an outage.
func (e *Evidence) Suspicious() bool {
	return e.Short.Now.Bad() > e.Short.Now.Succeeded || e.Long.Now.Bad() > e.Long.Now.Succeeded || e.Streak >= minRequests
}

// Failing reports whether all of the latest requests have failed. It needs no past, so it also judges a standby.
func (e *Evidence) Failing() bool {
	long := e.Long.Now
	mostly := long.Failed >= minRequests && long.Failed > long.Rejected+long.Doubtful // a scanner causes some errors
	return e.Streak >= minRequests && !e.Succeeding && mostly
}

// stopped reports whether requests have stopped succeeding. An outage can also begin at night, when
// there are no successes to compare with.
func (e *Evidence) stopped() bool {
	manyClients := bits.OnesCount64(e.Clients) >= minClients && e.Long.Now.Rejected >= 2*minRequests
	nothingWorks := e.Short.Now.Succeeded == 0 && (manyClients || e.Failing() && e.Streak >= 2*minRequests)
	return e.Short.replaced() || e.Long.replaced() || nothingWorks
}

// Alarm is raised when requests stop succeeding, and stays so until they succeed again or nobody sends any.
// Its zero value is ready to use.
type Alarm struct {
	seconds int
	usual   uint64 // successes in a short window before the outage
}

// Raised reports whether requests have stopped succeeding.
func (a Alarm) Raised() bool { return a.seconds >= Confirmations }

// Next returns the alarm after another second.
func (a Alarm) Next(e *Evidence) Alarm {
	now := e.Short.Now
	recovered := now.Succeeded > now.Bad() && (now.Succeeded >= now.Doubtful || 2*now.Succeeded >= a.usual)
	silent := e.Long.Now.Total() == e.Long.Now.Succeeded && now.Total() == now.Succeeded
	switch {
	case recovered, silent:
		return Alarm{}
	case a.Raised():
		if now.Succeeded >= minRequests && 2*now.Succeeded >= a.usual {
			return Alarm{} // the bad requests are additional ones
		}
		return a
	case e.stopped():
		return Alarm{a.seconds + 1, max(a.usual, e.Short.Before.Succeeded)}
	}
	return Alarm{}
}
