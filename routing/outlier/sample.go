package outlier

import (
	"math"
	"time"
)

// clientGroups is the number of groups into which client addresses are hashed.
const clientGroups = 13

// Sample describes the requests to one peer in a period.
type Sample struct {
	Clients [clientGroups]Counts `json:"clients,omitzero"`
	Totals
	// Overdue is the number of slow requests that have neither ended nor stalled at the end of the period.
	Overdue float64 `json:"overdue,omitempty"`
	// CutSeconds is the sum of the ages of the responses in Counts.Cut.
	CutSeconds float64 `json:"cutSeconds,omitempty"`
}

// Counts describes the requests of one group of clients. A request is counted as soon as it becomes
// slow, so a hang is visible while its clients are still waiting.
type Counts struct {
	Requests float64 `json:"n,omitempty"`
	Failed   float64 `json:"f,omitempty"` // errors
	Bad      float64 `json:"b,omitempty"` // failed, stalled or slow
	Stalled  float64 `json:"s,omitempty"` // abandoned, or without a response for far too long
	Rejected float64 `json:"r,omitempty"` // with a 4xx status

	Redirected float64 `json:"d,omitempty"` // see the Result of that name
	Cut        float64 `json:"c,omitempty"` // failed after they had been counted, as streams can
}

// Totals describes the requests that have ended.
type Totals struct {
	Requests   float64 `json:"requests,omitempty"`
	Errors     float64 `json:"errors,omitempty"`
	Abandoned  float64 `json:"abandoned,omitempty"`  // the client left after a long wait
	Timed      float64 `json:"timed,omitempty"`      // successful requests whose latency was measured
	Seconds    float64 `json:"seconds,omitempty"`    // sum of their latencies
	LogSeconds float64 `json:"logSeconds,omitempty"` // sum of the logarithms of their latencies
}

// Reported returns the sample of a peer that only states its number of requests and the share
// of them that failed.
func Reported(requests, errorRate float64) (s Sample) {
	s.Requests, s.Errors = requests, requests*errorRate
	s.Clients[0] = Counts{Requests: requests, Failed: s.Errors, Bad: s.Errors}
	return s
}

// Add adds o, multiplied by weight.
func (t *Totals) Add(o *Totals, weight float64) {
	t.Requests += weight * o.Requests
	t.Errors += weight * o.Errors
	t.Abandoned += weight * o.Abandoned
	t.Timed += weight * o.Timed
	t.Seconds += weight * o.Seconds
	t.LogSeconds += weight * o.LogSeconds
}

// Latency returns the geometric mean of the latencies, which a few long requests do not
// distort, or 0 if none was measured.
func (t *Totals) Latency() time.Duration {
	if t.Timed < negligible {
		return 0
	}
	return time.Duration(math.Exp(t.LogSeconds/t.Timed) * float64(time.Second))
}

// Add adds o, multiplied by weight.
func (s *Sample) Add(o *Sample, weight float64) {
	s.Totals.Add(&o.Totals, weight)
	s.Overdue += weight * o.Overdue
	s.CutSeconds += weight * o.CutSeconds
	for i := range s.Clients {
		s.Clients[i].add(o.Clients[i], weight)
	}
}

func (c *Counts) add(o Counts, weight float64) {
	c.Requests += weight * o.Requests
	c.Failed += weight * o.Failed
	c.Bad += weight * o.Bad
	c.Stalled += weight * o.Stalled
	c.Rejected += weight * o.Rejected
	c.Redirected += weight * o.Redirected
	c.Cut += weight * o.Cut
}

// addBegun adds o to a sum of a given age, without the failures of streams that are older than that.
func (s *Sample) addBegun(o *Sample, age time.Duration) {
	s.Add(o, 1)
	if o.CutSeconds > o.without(noGroup).Cut*age.Seconds() {
		for i := range s.Clients {
			s.Clients[i].Failed -= o.Clients[i].Cut
			s.Clients[i].Bad -= o.Clients[i].Cut
		}
	}
}

// addNew adds o to a sum of a given age, without the late outcomes of earlier requests.
func (s *Sample) addNew(o *Sample, age time.Duration) {
	s.addBegun(o, age)
	for i := range s.Clients {
		c := &s.Clients[i]
		c.Failed = min(c.Failed, c.Bad)
		c.Stalled = min(c.Stalled, c.Bad-c.Failed)
	}
}

// fade makes s an exponentially decaying sum with the time constant span.
func (s *Sample) fade(elapsed, span time.Duration) {
	s.Add(s, math.Expm1(-elapsed.Seconds()/span.Seconds()))
}

// negligible is the weight below which aged requests are ignored.
const negligible = 0.5

// noGroup stands for no group of clients.
const noGroup = -1

// without adds up the requests of all groups of clients but one.
func (s *Sample) without(group int) (sum Counts) {
	for i := range s.Clients {
		if i != group {
			sum.add(s.Clients[i], 1)
		}
	}
	return sum
}

// count returns the number of requests.
func (s *Sample) count() float64 { return s.without(noGroup).Requests }

// ratio returns the requests that are affected by a cause, without those of the culprit.
func (s *Sample) ratio(cause Cause) Ratio { return s.without(s.culprit(cause)).ratio(cause) }

// culprit returns the group of clients that accounts for most of a rate, or noGroup.
func (s *Sample) culprit(cause Cause) int {
	all := s.without(noGroup).ratio(cause)
	if all.Bad < fewBad {
		return noGroup
	}
	var worst Ratio
	rate, culprit := all.Rate(), noGroup
	for i, c := range s.Clients {
		if r := c.ratio(cause); r.Bad-rate*r.Of > worst.Bad-rate*worst.Of {
			worst, culprit = r, i
		}
	}
	rest := Ratio{max(0, all.Bad-worst.Bad), all.Of - worst.Of}
	if worst.Bad >= fewBad && rest.Of >= negligible && rest.Rate() < rate/2 {
		return culprit
	}
	return noGroup
}

// ratio returns the requests that are affected by a cause. A rejected request says nothing about
// errors or speed.
func (c Counts) ratio(cause Cause) Ratio {
	accepted := max(0, c.Requests-c.Rejected)
	switch cause {
	case serverErrors:
		return Ratio{c.Failed, accepted}
	case Errors:
		return Ratio{c.Failed + c.Stalled, accepted}
	case Slow:
		return Ratio{c.Bad, accepted}
	case refused:
		return c.turnedAway().plus(Ratio{Bad: c.Failed})
	case unsuccessful:
	}
	return c.turnedAway().plus(Ratio{Bad: c.Failed + c.Stalled})
}

// turnedAway returns the requests that were rejected or redirected.
func (c Counts) turnedAway() Ratio { return Ratio{c.Rejected + c.Redirected, c.Requests} }

// The windows of a history. The short one reacts quickly, and the long one collects enough
// requests where there is little traffic.
const (
	short = iota
	long
)

const shortSpan = 5 * time.Second

// history holds exponentially decaying sums of samples.
type history [2]Sample

func (h *history) add(s *Sample, elapsed time.Duration) {
	for w, span := range [...]time.Duration{short: shortSpan, long: time.Minute} {
		h[w].fade(elapsed, span)
		h[w].Add(s, 1)
	}
}
