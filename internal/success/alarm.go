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
	// Changed is set if the plan or an override has just changed. Doubtful rejections then count too.
	Changed bool `json:"c,omitempty"`
}

func (c Comparison) plus(o Comparison) Comparison {
	return Comparison{c.Before.Plus(o.Before), c.Now.Plus(o.Now), c.Changed || o.Changed}
}

// replaced reports whether bad requests have taken the place of most successes. That is not so if the
// clients have left, or if the bad requests are additional ones.
func (c Comparison) replaced(threshold float64) bool {
	was, is := c.Before.Succeeded, c.Now.Succeeded
	if was < minRequests || 4*is > was || !Fewer(float64(is), float64(was), 1, threshold) {
		return false
	}
	rose := func(before, now Counts) bool {
		return now.Bad() >= before.Bad()+max(minRequests, (was-is)/2) && Worse(before, now, Evident)
	}
	return rose(c.Before, c.Now) || c.Changed && rose(c.Before.Strict(), c.Now.Strict())
}

// replacedAtSameRate needs fewer requests than replaced, but no additional traffic may have appeared,
// and there must be a change or other evidence.
func (c Comparison) replacedAtSameRate(corroborated bool) bool {
	return (corroborated || c.Changed) && c.Now.Total() <= c.Before.Total()+c.Before.Succeeded && c.replaced(Certain)
}

func (c Comparison) mostlyBad() bool {
	return c.Now.Bad() > c.Now.Succeeded || c.Changed && c.Now.Strict().Bad() > c.Now.Succeeded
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
	return e.Short.mostlyBad() || e.Long.mostlyBad() || e.Streak >= minRequests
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
	// A few missing successes can be chance, and one client can be rejected for its own reasons.
	several := bits.OnesCount64(e.Clients) > 2 || e.Failing()
	return nothingWorks || e.Short.replaced(Overwhelming) ||
		e.Short.replacedAtSameRate(several) || e.Long.replacedAtSameRate(several)
}

// Alarm is raised when requests stop succeeding, and stays so until they succeed again or nobody sends any.
// Its zero value is ready to use.
type Alarm struct {
	seconds  int
	usual    uint64 // successes in a short window before the outage
	doubtful bool   // it was raised by doubtful rejections, which therefore keep it raised
}

// Raised reports whether requests have stopped succeeding.
func (a Alarm) Raised() bool { return a.seconds >= Confirmations }

// Next returns the alarm after another second.
func (a Alarm) Next(e *Evidence) Alarm {
	now := e.Short.Now
	recovered := now.Succeeded > now.Bad() && (now.Succeeded >= now.Doubtful || 2*now.Succeeded >= a.usual)
	silent := e.Long.Now.Bad()+now.Bad() == 0 && (!a.doubtful || e.Long.Now.Doubtful == 0)
	switch {
	case recovered, silent && a.Raised():
		return Alarm{}
	case a.Raised():
		if now.Succeeded >= minRequests && 2*now.Succeeded >= a.usual {
			return Alarm{} // the bad requests are additional ones
		}
		return a
	case e.stopped():
		return Alarm{a.seconds + 1, max(a.usual, e.Short.Before.Succeeded), e.Long.Now.Bad() < minRequests}
	}
	return Alarm{}
}
