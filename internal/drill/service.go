package drill

import (
	"math"
	"slices"

	"meridian/internal/success"
	"meridian/routing"
)

// This file finds out whether and when the clients of one service recovered.

// These columns are derived from the logs of the drilled location's gateways.
const (
	colDrilled = storedColumns + iota // their arrivals
	colLate                           // the requests that the drill refused; before it, the rejected ones
	columns
)

const (
	// fewRequests is enough for a conclusion if no request contradicts it.
	fewRequests = 3
	// maxStragglers is the share of the drilled location's traffic that may ignore the TTL.
	maxStragglers = 0.25
	// minLoss is the share of the drilled location's traffic that must be missing for its clients to have vanished.
	minLoss = 2.0 / 3
	// inFlight is how long the drilled location's backends may take to finish earlier requests.
	inFlight = 2 * oneSecond
)

// results holds the counts of one service at all nodes. colTime is in milliseconds.
type results [columns]float64

func (r results) minus(o results) results {
	for i := range r {
		r[i] -= o[i]
	}
	return r
}

func (r results) rate(column int) float64 { return r[column] / max(1, r[colTime]) }
func (r results) successes() float64      { return r[colServed] + r[colLocal] + r[colCached] }

func (r results) ratio(column int) success.Ratio {
	return success.Ratio{Bad: r[column], Of: r.requests()}
}

// requests leaves out cached responses, which would hide a broken backend.
func (r results) requests() float64 {
	return r[colServed] + r[colLocal] + r[colFailed] + r[colRejected]
}

// serviceTraffic is the traffic of one service during a drill.
type serviceTraffic struct {
	Period
	timeline *Timeline
	name     routing.ProfileName
	partial  bool  // the results of some gateway are missing
	expiry   Stamp // of the last DNS answer with the location

	redirects bool // the service normally responds with temporary redirects, so they are successes
	before    results
	steady    float64   // the lowest rate at the drilled location before the drill, times the drill's share
	points    []results // cumulative since the start of the drill
}

func (s *serviceTraffic) between(from, to Stamp) (out results) {
	spec := &s.timeline.Spec
	for i := range s.timeline.Nodes {
		l := &s.timeline.Nodes[i]
		r := interpolateRows(l.Results[s.name], to).minus(interpolateRows(l.Results[s.name], from))
		if n := r[colRedirects] + r[colLocalRedirects]; s.redirects {
			r[colServed], r[colLocal] = r[colServed]+r[colRedirects], r[colLocal]+r[colLocalRedirects]
			r[colRejected], r[colDoubtful] = r[colRejected]-n, r[colDoubtful]-n
		}
		if l.Location == spec.Location {
			r[colDrilled] = r[colArrivals]
			switch {
			case to <= s.From:
				r[colLate] = r[colRejected]
			case spec.Portion() < 1: // the remaining clients belong here, and prove nothing
				r[colCached], r[colLocal] = r[colCached]+r[colLocal], 0
			case spec.Mode != Drain:
				r[colLate], r[colFailed] = r[colFailed], 0
			}
		}
		for c, n := range r {
			out[c] += n
		}
	}
	out[colTime] = float64(to - from)
	return out
}

// load computes the baseline and the points, which are closest at both ends of the drill.
func (s *serviceTraffic) load() {
	start := min(s.From, max(s.From-rateBaseline, s.timeline.PreviousEnd+oneSecond)) // clear of its last sample
	for s.From-start > minBaseline && s.between(start, start+oneSecond)[colArrivals] == 0 {
		start += oneSecond // test traffic often begins just before a drill
	}
	usual := s.between(start, s.From)
	s.redirects = usual[colLocalRedirects] >= max(minChange, 9*usual[colLocal])
	s.before, s.steady = s.between(start, s.From), math.Inf(1)
	third := max(minBaseline, s.From-start) / 3
	for i := range Stamp(3) {
		part := s.between(s.From-(i+1)*third, s.From-i*third)
		s.steady = min(s.steady, (part.rate(colDrilled)-part.rate(colLate))*s.timeline.Spec.Portion())
	}
	for at := s.From; at < s.To; at += max(oneSecond/2, min(at-s.From, s.To-at)/100) {
		s.points = append(s.points, s.between(s.From, at))
	}
	s.points = append(s.points, s.between(s.From, s.To))
}

// scale returns the factor by which the counts before the drill predict those of a period. Some
// failures are proportional to the traffic, and others, like those of scanners, to the time.
func (s *serviceTraffic) scale(r results) float64 {
	return max(r[colTime]/max(1, s.before[colTime]), r.requests()/max(1, s.before.requests()))
}

// excess returns by how much a count exceeds its prediction.
func (s *serviceTraffic) excess(column int, r results) float64 {
	if column == colLocal {
		return r[column]
	}
	return r[column] - s.before[column]*s.scale(r)
}

// worse reports whether a kind of bad request was clearly more frequent between two points than before.
func (s *serviceTraffic) worse(column, from, to int) bool {
	r := s.points[to].minus(s.points[from])
	excess, requests := s.excess(column, r), r.requests()
	if excess < minChange || column == colRejected && !s.rejectsClients(r) {
		return false
	}
	gap := success.MinRise
	firstHalf := s.excess(column, s.points[(from+to)/2].minus(s.points[from])) / excess
	lasting := r[colTime] >= float64(recentBaseline) && math.Abs(firstHalf-0.5) < 0.25
	if moved := s.steady * r[colTime]; s.partial { // the baseline may lack the usual failures of the clients that moved
		gap = 1.0 / 3
	} else if lasting && 2*moved > excess { // other clients must not hide those that moved
		gap *= min(1, moved/requests)
	}
	if column == colLocal {
		return excess >= gap*requests
	}
	is, was := r.ratio(column), success.Ratio{Bad: s.before[column], Of: requests / s.scale(r)}
	threshold := float64(success.Certain)
	if was.Bad > 0 { // many periods are tested, so chance gets many tries
		threshold = success.Overwhelming
	}
	const oddsRatio = 1.2
	mostly := excess >= requests/2+min(minChange, was.Bad*s.scale(r)) // it needs no baseline
	return mostly || is.Above(was, gap, oddsRatio) && is.Differs(was, threshold)
}

// fell reports whether a count in a period is significantly lower than one from before the drill predicts.
func (s *serviceTraffic) fell(count, before float64, r results) bool {
	return success.Fewer(count, before, r[colTime]/max(1, s.before[colTime]), success.Evident)
}

// exceeds reports whether a count is significantly higher than a known expectation.
func exceeds(count, expected, threshold float64) bool {
	const periods = 1000 // enough for the expectation to have no error of its own
	return success.Fewer(periods*expected, count, periods, threshold)
}

// rejectsClients reports whether rejections took the place of successes, unlike those of scanners.
// If too few clients moved for that to show, it is enough that known paths were rejected.
func (s *serviceTraffic) rejectsClients(r results) bool {
	knownPaths := s.excess(colDoubtful, r) < s.excess(colRejected, r)/2
	if s.partial {
		return knownPaths
	}
	scale, usual := r[colTime]/max(1, s.before[colTime]), s.before.successes()
	expected, got := usual*scale, r.successes()+r[colLate]
	if got == 0 && (expected >= minChange || knownPaths) || s.fell(got, 0.9*usual, r) {
		return true
	}
	moved := max(s.before[colDrilled]-s.before[colLate], s.before[colLocal]) * scale * s.timeline.Spec.Portion()
	hidden := moved > 0 && moved < expected/5
	return knownPaths && (hidden || s.fell(got, usual, r) && expected-got > min(moved, s.excess(colRejected, r))/2)
}

// peak returns the point at which a score is highest, counting from an earlier point.
func (s *serviceTraffic) peak(from int, score func(results) float64) results {
	at, best := from, 0.0
	for i := from; i < len(s.points); i++ {
		if n := score(s.points[i].minus(s.points[from])); n > best {
			at, best = i, n
		}
	}
	return s.points[at]
}

// lastWorse returns the end of the last period in which a count was worse than before. It is over
// only if enough requests have followed to rule out a pause by chance.
func (s *serviceTraffic) lastWorse(column int) (end Stamp, over bool) {
	const minWidth, enough = 8, 8
	first, last := 0, len(s.points)-1
	if column == colLocal {
		first = int(inFlight / (oneSecond / 2))
	}
	end, over = s.From, true
	for width := minWidth; width < max(2*last, 2*minWidth); width *= 2 {
		for to := last; to > first; to -= width / 4 {
			from := max(first, to-width)
			if !s.worse(column, from, to) {
				continue
			}
			share := func(r results) float64 { return s.excess(column, r) / max(1, r.requests()) }
			tolerated := share(s.points[to].minus(s.points[from])) / 4
			p := s.peak(from, func(r results) float64 { return s.excess(column, r) - tolerated*r.requests() })
			if column == colRejected && !s.rejectsClients(p.minus(s.points[from])) {
				continue // the successes only dipped by chance
			}
			if at, rest := s.From+Stamp(p[colTime]), s.points[last].minus(p); at > end {
				bad, served := p.minus(s.points[from]), rest[colServed]+rest[colLocal]
				end, over = at, (share(bad)-4*max(0, share(rest)))*served >= enough &&
					bad.ratio(column).Differs(rest.ratio(column), success.Evident)
			}
			break
		}
	}
	return end, over
}

// lastRefused returns when clients stopped arriving at the lost location, apart from stragglers.
func (s *serviceTraffic) lastRefused() (end Stamp, over bool) {
	usual := max(s.before.rate(colDrilled), s.between(s.From, s.To).rate(colDrilled))
	scanners := s.before.rate(colLate)
	tolerated := scanners + maxStragglers*(usual-scanners)
	from := max(s.From, min(s.To-minBaseline, max(s.expiry, s.To-3*timeFor(usual, oneSecond))))
	tail := s.between(from, s.To)
	tooMany := tail[colLate] >= fewRequests && exceeds(tail[colLate], tolerated*tail[colTime], success.Likely)
	if tooMany && !s.servedAsBefore(tail) {
		if tail = s.between(s.To-(s.To-from)/3, s.To); tail.rate(colLate) > tolerated {
			return s.To, false
		}
	}
	background := tail.rate(colLate) + min(tail.rate(colLate)/2, usual/10) + usual/100
	p := s.peak(0, func(r results) float64 { return r[colLate] - background*r[colTime] })
	return s.From + Stamp(p[colTime]), true
}

// servedAsBefore reports whether hardly any successes are missing, so that refused requests are additional ones.
func (s *serviceTraffic) servedAsBefore(r results) bool {
	expected, moved := s.before.successes()*r[colTime]/max(1, s.before[colTime]), s.steady*r[colTime]
	others := max(0, expected-moved)
	return moved > 0 && exceeds(r.successes()-(1-maxStragglers)*moved, others, success.Evident)
}

// vanished reports whether the drilled location's traffic is missing since its DNS answers expired,
// although clients still look the service up.
func (s *serviceTraffic) vanished() bool {
	r := s.between(min(s.To, max(s.expiry, (s.From+s.To)/2)), s.To)
	moved, lost := s.steady*r[colTime], s.before.rate(colArrivals)*r[colTime]-r[colArrivals]
	const drift = 0.03 // of the other locations' traffic
	lowest := s.before[colArrivals] - drift*(s.before[colArrivals]-s.before[colDrilled])
	explained := lost > minLoss*moved && lost < 2*s.before.rate(colDrilled)*r[colTime]
	resolving := r.rate(colAnswers) > s.before.rate(colAnswers)/3
	return resolving && moved >= minChange && explained && s.fell(r[colArrivals], lowest, r)
}

// standbyRejects reports whether a gateway has begun to reject all its requests, which a larger location can hide.
func (s *serviceTraffic) standbyRejects() bool {
	return slices.ContainsFunc(s.timeline.Nodes, func(l NodeLog) bool {
		at := func(t Stamp) results { return interpolateRows(l.Results[s.name], t) }
		b, r := at(s.From).minus(at(s.From-Stamp(s.before[colTime]))), at(s.To).minus(at(s.From))
		was, is := b[colRejected]-b[colDoubtful], r[colRejected]-r[colDoubtful]
		return l.Location != s.timeline.Spec.Location && r.successes()+r[colRedirects] == 0 && is >= minChange &&
			success.Fewer(was, is, s.before[colTime]/float64(s.To-s.From), success.Certain)
	})
}

// arrived reports whether the other locations received more clients than before, at least for a time.
func (s *serviceTraffic) arrived() bool {
	usual := s.before[colArrivals] - s.before[colDrilled]
	return slices.ContainsFunc(s.points, func(r results) bool {
		n, scale := r[colArrivals]-r[colDrilled], s.before[colTime]/max(1, r[colTime])
		return n >= fewRequests && (usual == 0 || success.Fewer(usual, n, scale, success.Certain))
	})
}
