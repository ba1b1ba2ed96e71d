package drill

import (
	"cmp"
	"math"
	"slices"
	"time"

	"meridian/routing"
)

// This file estimates how many requests never reached a gateway. A drop in traffic alone does not
// show that requests were lost, because clients may simply have sent fewer. Two conditions must
// hold: a gateway was receiving almost no requests when its location was marked as down, and the
// other gateways did not receive the missing requests instead.

const (
	// maxDetection is the longest time that detecting a fault is assumed to take.
	maxDetection = 120 * oneSecond
	// rateBaseline is the period over which the usual request rate is measured.
	rateBaseline = 60 * oneSecond
	// reconnectTime is how long clients are assumed to need to give up on a dead connection.
	reconnectTime = 15 * oneSecond
	// maxEstimateStep is the longest sample interval for which lost requests are estimated. With
	// longer intervals, a failover cannot be distinguished from normal variation in traffic.
	maxEstimateStep = 15 * time.Second
	// stragglers is a fraction of a location's usual traffic. The location's clients are considered
	// to have moved once no more than this fraction is still sent there.
	stragglers = 0.15
)

// silence is a period in which a gateway received almost no requests, although DNS answers may
// still have directed clients to it. Such a gateway is called silent.
type silence struct {
	Period
	log      *NodeLog
	detected Stamp
	// unrecorded is true if the gateway stopped recording counts at the start of the period, for
	// example because it crashed.
	unrecorded bool
}

// loss is an estimate of the requests that did not reach one gateway.
type loss struct {
	Period
	log      *NodeLog
	requests float64
	// unconfirmed is true if the counts cannot rule out that the requests were served elsewhere.
	unconfirmed bool
	// moved is true if the total traffic was back at its usual level after the period, which shows
	// that the clients had reached a working gateway.
	moved bool
}

// rate returns the requests that arrived per millisecond.
func (g traffic) rate(p Period) float64 {
	return g.count(startedRequests, p.From, p.To) / float64(max(1, p.To-p.From))
}

// downtimes returns the gaps in a node's counts that ended when the node restarted or resumed.
func (r *Recording) downtimes(node string) Periods {
	c := r.Coverage[node]
	return slices.DeleteFunc(c.Recorded.Gaps(r.Period), func(gap Period) bool { return gap.From == r.From || !slices.Contains(c.Resumed, gap.To) })
}

// silences returns the periods in which a gateway received almost no requests because of a fault or
// a restart. It covers all gateways, and sorts the periods by start time.
func (r *Recording) silences(faults []Fault) (out []silence) {
	for _, l := range r.gateways().logs {
		var found Periods
		for _, f := range faults {
			if !f.Down || !slices.Contains(f.Locations, l.Location) || !r.contains(f.At) || found.Touch(Period{f.At, f.At}) {
				continue
			}
			if s, ok := r.silenceAt(l, f.At); ok && !found.Touch(s.Period) && r.confirms(f, s) {
				s.To = r.sentUntil(l.Location, f)
				out, found = append(out, s), append(found, s.Period)
			}
		}
		for _, gap := range r.downtimes(l.Node) {
			if !found.Touch(gap) && r.undetectable(gap) {
				out = append(out, silence{gap.widen(0, recordingLag), l, gap.To, true})
			}
		}
	}
	slices.SortFunc(out, func(a, b silence) int { return cmp.Compare(a.From, b.From) })
	return out
}

// confirms reports whether fault f explains why a gateway received almost no requests during s. It
// always does if the gateway also stopped recording. Otherwise, two other explanations must be
// ruled out. The clients may have been waiting for a backend. Or they may have stopped sending,
// which is likely if all nodes that detected the fault lost their traffic too.
func (r *Recording) confirms(f Fault, s silence) bool {
	silent := r.gateways().filter(func(l *NodeLog) bool {
		_, ok := r.silenceAt(l, f.At)
		return ok && slices.Contains(f.Nodes, l.Node)
	})
	return s.unrecorded || len(silent.logs) < len(f.Nodes) && !s.clientsWaited(f)
}

// clientsWaited reports whether requests stopped arriving because the clients were waiting for a
// backend. This is assumed if the gateway detected the fault itself and its number of requests in
// flight increased.
func (s silence) clientsWaited(f Fault) bool {
	inFlight := func(at Stamp) float64 {
		return s.log.interpolate(startedRequests, at) - s.log.interpolate(TotalRequests, at)
	}
	return slices.Contains(f.Nodes, s.log.Node) && inFlight((s.From+s.detected)/2) >= inFlight(s.From-recordingLag)+1
}

// undetectable reports whether health checks could have missed a node's downtime, because it was
// too short or because no other node was running.
func (r *Recording) undetectable(gap Period) bool {
	middle := (gap.From + gap.To) / 2
	return gap.To-gap.From < reconnectTime || !slices.ContainsFunc(r.Nodes, func(l NodeLog) bool { return r.Coverage[l.Node].Recorded.Touch(Period{middle, middle}) })
}

// silenceAt reports whether a gateway's traffic had almost stopped at the time when a fault was
// detected. If so, s.From is when the traffic dropped.
func (r *Recording) silenceAt(l *NodeLog, detected Stamp) (s silence, ok bool) {
	s = silence{Period: Period{detected, detected}, log: l, detected: detected}
	g, earliest := traffic{logs: []*NodeLog{l}}, max(r.From, detected-maxDetection)
	if gaps := r.Coverage[l.Node].Recorded.Gaps(Period{earliest, detected}); len(gaps) > 0 && gaps[len(gaps)-1].To == detected {
		s.From, s.unrecorded = gaps[len(gaps)-1].From, true
		return s, g.rate(Period{s.From - recordingLag, s.From}) > 0
	}
	var usual, best float64
	for at := detected; at > earliest; at -= r.Step {
		usual = max(usual, g.rate(Period{at - recentBaseline, at}))
		if at < s.From-recentBaseline && g.rate(Period{at, s.From}) > 10*g.rate(s.Period) && best >= minChange {
			break // stop at normal traffic, so that an earlier, unrelated pause is not included
		}
		s.From, best = g.quietSince(Period{at, detected}, r.Step, usual/3)
	}
	return s, best >= minChange && g.rate(Period{max(s.From, detected-recordingLag), detected}) < usual/3
}

// quietSince finds the time in p at which the traffic fell below the given rate. For each possible
// start time, it computes how many requests are missing between then and p.To, compared with that
// rate. It returns the start time with the largest shortfall, and that shortfall.
func (g traffic) quietSince(p Period, step Stamp, rate float64) (since Stamp, shortfall float64) {
	since = p.To
	for at := p.To / step * step; at >= p.From; at -= step {
		if n := (rate - g.rate(Period{at, p.To})) * float64(p.To-at); n > shortfall {
			since, shortfall = at, n
		}
	}
	return since, shortfall
}

// sentUntil returns the latest time at which clients may still have tried a location that was down.
// This is the time of the last DNS answer with that location, plus the TTL and reconnectTime, but
// no later than the end of the fault.
func (r *Recording) sentUntil(location routing.LocationName, f Fault) Stamp {
	last, end := f.At, min(cmp.Or(f.Ended, r.To), r.To)
	cached := Stamp(r.TTL.Milliseconds()) + reconnectTime
	for at := last; at < min(end, last+cached); at += r.Step {
		if r.answers(Period{at, at + r.Step}, []routing.LocationName{location}).N > 0 {
			last = at
		}
	}
	return min(last+cached, end)
}

// losses estimates how many requests failed to reach each gateway within a period. If several
// gateways lost their traffic at overlapping times, that is treated as one outage.
// A client that waits for each timeout sends fewer requests, so it counts fewer failures than this estimate.
func (r *Recording) losses(faults []Fault, within Period) (out []loss) {
	if step, _ := r.resolution(); step > maxEstimateStep {
		return nil
	}
	silences, previous := r.silences(faults), r.From
	for len(silences) > 0 {
		p, n := silences[0].Period, 1
		for ; n < len(silences) && silences[n].From <= p.To; n++ {
			p.To = max(p.To, silences[n].To)
		}
		e := estimator{Recording: r, all: r.gateways(), silences: silences[:n], outage: p}
		next := r.To
		if silences = silences[n:]; len(silences) > 0 {
			next = silences[0].From - r.Step
		}
		if e.measure(Period{previous, next}) {
			out, previous = append(out, e.losses(within)...), e.outage.To
		}
	}
	return out
}

// estimator estimates the requests that were lost in one outage.
type estimator struct {
	*Recording
	silences              []silence
	all, silent           traffic
	before, outage, after Period
	// usual and affected are request rates per millisecond before the outage. usual covers all
	// gateways, and affected covers those that lost their traffic.
	usual, affected float64
	moved           bool
}

func (e *estimator) isSilent(l *NodeLog) bool {
	return slices.ContainsFunc(e.silences, func(s silence) bool { return s.log == l })
}

// measure determines the periods before, during and after the outage, and the usual request rates.
// bounds keeps the periods clear of neighbouring outages. It returns false if there was too little
// traffic before the outage, or if no requests are missing.
func (e *estimator) measure(bounds Period) bool {
	e.silent = e.all.filter(e.isSilent)
	// Start the outage two samples early, so that the beginning of the drop in traffic does not
	// lower the measured usual rate.
	e.outage.From -= 2 * e.Step
	e.before = e.all.steadyBefore(bounds.Clip(Period{e.outage.From - rateBaseline, e.outage.From}), e.Step)
	e.usual, e.affected = e.all.rate(e.before), e.silent.rate(e.before)
	if e.before.To-e.before.From < oneSecond || e.affected == 0 {
		return false
	}
	end := e.endOfLoad(bounds.To)
	limit, best := min(e.outage.To, end), 0.0
	e.outage.To = e.outage.From
	for at := e.outage.From; at <= min(limit, max(e.outage.To, e.silences[len(e.silences)-1].detected)+rateBaseline); at += e.Step {
		if n := e.shortfall(Period{e.outage.From, at}) - stragglers*e.affected*float64(at-e.outage.From); n > best {
			e.outage.To, best = min(at+e.Step, limit), n
		}
	}
	e.after = Period{e.outage.To, min(end, e.outage.To+rateBaseline/2)}
	if before, after := float64(e.before.To-e.before.From), float64(e.after.To-e.after.From); after >= float64(oneSecond) {
		change, noise := e.all.rate(e.after)-e.usual, 1.5*math.Sqrt(e.usual/before+e.usual/after)
		e.moved = -change < max(stragglers*e.affected, min(noise, e.affected/4))
		// Average the rates before and after the outage for a better estimate.
		if e.moved && math.Abs(change) < noise {
			e.usual += change * after / (before + after)
		}
	}
	return best > 0
}

// timeFor returns how long traffic must be observed to notice reliably that its rate has halved.
// rate is in requests per millisecond, and step is the minimum result.
func timeFor(rate float64, step Stamp) Stamp {
	const enough = 30
	return max(step, Stamp(min(enough/rate, float64(rateBaseline))))
}

// steadyBefore returns the last part of p in which the traffic had already reached its full rate.
// If clients only began to send during p, the idle time before that would lower the measured rate.
func (g traffic) steadyBefore(p Period, step Stamp) Period {
	width := timeFor(g.rate(Period{p.To - minBaseline, p.To}), step)
	for at := p.To - step; at > p.From; at -= step {
		if g.rate(Period{at - width, at}) < g.rate(Period{at, p.To})/2 {
			return Period{min(at+step, p.To-step), p.To}
		}
	}
	return p
}

// endOfLoad returns the time at which clients stopped sending requests, so that the idle time after
// it is not counted as lost requests. This is when the traffic of the unaffected gateways halved,
// or when the total traffic almost ceased. If neither happened, the result is just before end.
func (e *estimator) endOfLoad(end Stamp) Stamp {
	end, _ = e.all.quietSince(Period{e.outage.From, end}, e.Step, e.usual/4)
	if others := e.all.filter(func(l *NodeLog) bool { return !e.isSilent(l) }); e.usual-e.affected > stragglers*e.usual {
		rate := others.rate(e.before)
		for at := e.outage.From; at < end; at += e.Step {
			if others.rate(Period{at, at + timeFor(rate, recordingLag)}) < rate/2 {
				end = at
			}
		}
	}
	return end - 2*e.Step
}

// shortfall returns the number of requests expected during p at the usual rate, minus the number
// that arrived at all gateways together.
func (e *estimator) shortfall(p Period) float64 {
	return (e.usual - e.all.rate(p)) * float64(p.To-p.From)
}

// smoothShortfall is the shortfall in a part of the outage. An end that borders on normal traffic is
// averaged over a few samples, because chance decides on which side of it a request falls.
func (e *estimator) smoothShortfall(p Period) (mean float64) {
	const samples = 5
	for range samples {
		mean += e.shortfall(p) / samples
		if p.From <= e.silences[0].From && p.From-e.Step >= e.before.From {
			p.From -= e.Step
		}
		if e.moved && p.To >= e.outage.To && p.To+e.Step <= e.after.To {
			p.To += e.Step
		}
	}
	return mean
}

// losses estimates the requests that reached no gateway. If some counts are missing, a loss is
// unconfirmed, unless all of the traffic has reappeared at the other gateways.
func (e *estimator) losses(within Period) (out []loss) {
	first, part := e.silences[0], within.Clip(e.outage)
	lost, unconfirmed := min(e.smoothShortfall(part), e.affected*float64(part.To-part.From)), !e.moved && e.uncounted()
	noise := math.Sqrt(e.usual * float64(e.outage.To-e.outage.From))
	// The gateway had traffic until it stopped recording, so a smaller shortfall is enough
	// evidence.
	if first.unrecorded {
		noise /= 2
	}
	undetected := e.outage.Clip(Period{first.From, first.detected})
	if e.shortfall(e.outage) < 2*noise {
		// The total traffic did not drop significantly. Either the gateway's clients had already
		// moved elsewhere, or they send too few requests to be noticed in the total. Report an
		// unconfirmed loss only in the second case.
		lost, unconfirmed = e.affected*float64(within.Clip(undetected).Length().Milliseconds()), true
		if lost > 2*noise {
			return nil
		}
	}
	if lost < minChange {
		return nil
	}
	for _, l := range e.silent.logs {
		s := e.silences[slices.IndexFunc(e.silences, func(s silence) bool { return s.log == l })]
		rate := traffic{logs: []*NodeLog{l}}.rate(e.before)
		n := lost * rate / e.affected
		if within.contains(s.From) {
			n += rate * s.correction()
		}
		out = append(out, loss{Period{s.From, max(s.From, e.outage.To)}, l, max(0, n), unconfirmed, e.moved})
	}
	return out
}

// correction returns an adjustment to the estimate of lost requests, in milliseconds of the
// gateway's usual traffic.
//
// It adds the median request duration, because the requests in flight at the time of the failure
// were counted as arrived but never completed. If the gateway stopped recording, it subtracts
// 500 ms, because on average a node keeps serving for that long after its last record.
func (s silence) correction() float64 {
	median := buckets{}.add(s.log.LatencyBounds, s.log.between(s.From-recordingLag*2, s.From).Latency).quantile(.5)
	if s.unrecorded {
		return 1000*median.High - 500
	}
	return 1000 * median.High
}

// uncounted reports whether requests may have gone to a server whose counts are missing.
func (e *estimator) uncounted() bool {
	var counted []routing.LocationName
	for _, l := range e.all.logs {
		counted = append(counted, l.Location)
		known := slices.Concat(e.Coverage[l.Node].Recorded, e.downtimes(l.Node)).Merge(0)
		if known.Touch(e.before) && len(known.Gaps(e.outage)) > 0 {
			return true
		}
	}
	answers := e.answers(e.outage, counted)
	return answers.N < answers.Of
}
