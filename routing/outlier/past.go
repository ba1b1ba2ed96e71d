package outlier

import (
	"math"
	"time"
)

const (
	// pastSpan is the time over which a peer's usual results are averaged.
	pastSpan = 10 * time.Minute
	// A past is known once it covers minPastTime and minPastRequests.
	minPastTime     = 10 * time.Second
	minPastRequests = 40
	// Stalled requests are counted late, so a shorter past than minStallsTime has too few of them.
	// Only a rate of at least mostStall counts as a change from it.
	minStallsTime = 30 * time.Second
	mostStall     = 0.7
	// maxUnlearned is how long samples are kept out of the past while they may belong to a failure.
	maxUnlearned = 30 * time.Second
	// maxUsualErrors keeps a peer that fails completely from ever looking normal.
	maxUsualErrors = 0.5

	// A request is slow if it takes slowFactor times as long as is usual, and slowMargin
	// longer. The margin allows for the cost of going elsewhere.
	slowFactor = 5
	slowMargin = 150 * time.Millisecond
)

// past holds the usual results of a peer's own requests.
// It fades over pastSpan, so slowness and errors that no move cures become normal within about half an hour.
type past struct {
	sum       Sample
	covers    time.Duration
	seconds   float64       // the period of sum, including idle time; it fades like sum
	slowAfter time.Duration // 0 if it is unknown
}

func (p *past) known() bool { return p.covers >= minPastTime && p.sum.count() >= minPastRequests }

// usual returns the usual ratio, which is empty if the past is not known.
func (p *past) usual(cause Cause) Ratio {
	if !p.known() {
		return Ratio{}
	}
	c := p.sum.without(p.sum.culprit(cause))
	unusual := max(0, c.Failed-maxUsualErrors*c.ratio(serverErrors).Of)
	c.Failed, c.Bad = c.Failed-unusual, c.Bad-unusual
	// The latest requests have not had the time to stall, which matters while the past is short.
	if lag := stallAfter(p.slowAfter) + settleTime; p.covers < pastSpan {
		c.Stalled = min(c.Bad-c.Failed, c.Stalled*p.covers.Seconds()/max(p.covers-lag, p.covers/4).Seconds())
	}
	return c.ratio(cause)
}

// ofClients is like usual, but leaves out the errors, which the peer's clients would not take elsewhere.
func (p *past) ofClients(cause Cause) Ratio {
	r := p.usual(cause)
	return Ratio{max(0, r.Bad-p.usual(serverErrors).Bad), r.Of}
}

// perSecond converts the counts of a usual ratio to requests a second.
func (p *past) perSecond(r Ratio) Ratio {
	seconds := max(p.seconds, 1)
	return Ratio{r.Bad / seconds, r.Of / seconds}
}

// oftenStalls reports whether many of the peer's own requests have always stalled.
func (p *past) oftenStalls() bool { return p.ofClients(Errors).Rate() >= Errors.minGap() }

// measure returns the measure to use for a cause. Without a past, nothing says whether stalled and
// rejected requests are normal for the peer's clients.
func (p *past) measure(cause Cause) Cause {
	if cause != Slow && !p.known() {
		return serverErrors
	}
	return cause
}

// add adds a sample. An unusual one changes a short past no faster than it would a complete one.
func (p *past) add(s *Sample, elapsed time.Duration, unusual bool) {
	weight := 1.0
	if unusual && p.known() {
		weight = p.covers.Seconds() / pastSpan.Seconds()
	}
	if s.count() == 0 && s.Timed == 0 {
		p.seconds += weight * elapsed.Seconds()
		return
	}
	if p.slowAfter == 0 && s.Timed > 0 { // the meters could not tell yet which requests are slow
		p.sum.Totals.Add(&s.Totals, weight)
	} else {
		p.sum.Add(s, weight)
		p.seconds += weight * elapsed.Seconds()
		p.covers = min(p.covers+time.Duration(weight*float64(elapsed)), pastSpan)
	}
	p.updateSlowAfter()
}

func (p *past) updateSlowAfter() {
	if p.sum.Timed >= minReference {
		usual := p.sum.Latency()
		p.slowAfter = max(slowFactor*usual, usual+slowMargin).Round(time.Millisecond)
	}
}

// followSlowdown adds a rise of the other peers' latency that a peer has missed while it was out of service.
// It would otherwise seem to be the only one that has become slow.
func (p *past) followSlowdown(before, now time.Duration) {
	if own := p.sum.Latency(); now >= 2*before && now > own {
		p.sum.LogSeconds += p.sum.Timed * math.Log(now.Seconds()/max(before, own).Seconds())
		p.updateSlowAfter()
	}
}

// usualLatency returns the mean latency in the pasts of the peers, or 0 if it is unknown.
func (d *Detector) usualLatency() time.Duration {
	var sum Totals
	for _, p := range d.peers {
		sum.Add(&p.past.sum.Totals, 1)
	}
	return sum.Latency()
}

func (p *past) fade(elapsed time.Duration) {
	p.sum.fade(elapsed, pastSpan)
	p.seconds *= math.Exp(-elapsed.Seconds() / pastSpan.Seconds())
}

// isUsual reports whether the peer's latest requests belong in its past, rather than to a failure. Whatever
// a move has not cured becomes normal with time, and so do slowness and errors that all peers have.
func (d *Detector) isUsual(p *peer) bool {
	usual := !p.hasNewErrors() || d.failsLikeOthers(p)
	switch p.Phase {
	case Normal:
		return usual && !p.suspected()
	case Avoided:
		return usual && (p.Cause == Slow || !d.tested)
	case Undone:
		return usual || !p.Helps && !p.Strained
	case Comparing:
	}
	return false
}

// learn adds the latest requests to the peer's past, if they belong there.
func (d *Detector) learn(p *peer, elapsed time.Duration) {
	failing, learns := p.hasNewErrors(), d.isUsual(p)
	if p.past.fade(elapsed); !learns {
		p.unlearned, p.unlearnedFor = Sample{}, 0
		return
	}
	p.unlearned.Add(&p.latest, 1)
	p.unlearnedFor += elapsed
	if doubtful := p.suspicions != (suspicions{}) && p.past.known(); !doubtful || p.unlearnedFor >= maxUnlearned {
		p.past.add(&p.unlearned, p.unlearnedFor, failing || p.Phase != Normal || p.seen.Before(p.pausedUntil))
		p.unlearned, p.unlearnedFor = Sample{}, 0
	}
}

// worsened reports whether the peer's recent requests are significantly worse than its past, given
// that at least need of them are bad.
func (p *peer) worsened(cause Cause, need float64) bool {
	const hanging = 0.9
	usual, measure := p.past.usual(cause), p.past.measure(cause)
	recent := p.own[short].ratio(measure)
	if !recent.rose(usual, cause) || cause == Slow && !p.past.known() && recent.Rate() < hanging {
		return false
	}
	if p.onlyShareRose(usual, recent) {
		return false
	}
	oddsRatio := 2.0
	// The share of requests that stall varies with their mix.
	if measure == Errors && (!p.hasNewErrors() || p.past.oftenStalls()) {
		oddsRatio = 3
		if cause == Errors && p.past.covers < minStallsTime && recent.Rate() < mostStall {
			return false
		}
	}
	significant := func(r Ratio) bool {
		return r.Bad >= need && r.above(usual, Errors.minGap(), oddsRatio) && r.changed(usual)
	}
	return significant(recent) || significant(p.own[long].ratio(measure))
}

// onlyShareRose reports whether the number of stalled or slow requests in a second has less than doubled. Their
// share also rises if other requests stop, as when the clients of a lost location return to it.
func (p *peer) onlyShareRose(usual, recent Ratio) bool {
	if p.Moves() || !p.past.known() || p.hasNewErrors() || recent.Rate() >= mostStall {
		return false
	}
	// A hang also slows down the clients that wait for each response, but they then abandon more requests.
	abandoned, usuallyAbandoned := p.own[short].Abandoned, p.past.perSecond(Ratio{Bad: p.past.sum.Abandoned}).Bad
	if abandoned >= fewBad+2*usuallyAbandoned*shortSpan.Seconds() {
		return false
	}
	return recent.Bad/shortSpan.Seconds() < 2*p.past.perSecond(usual).Bad
}

// hasNewErrors reports whether more of the peer's recent requests have failed than in its past.
func (p *peer) hasNewErrors() bool {
	return p.own[short].ratio(serverErrors).rose(p.past.usual(serverErrors), serverErrors)
}

// excess returns the bad requests in a sample of the peer that its past does not explain.
func (p *peer) excess(s *Sample, cause Cause) Ratio {
	return s.ratio(p.past.measure(cause)).beyond(p.past.usual(cause))
}
