package drill

import (
	"math"
	"slices"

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
	direct   bool  // clients of any service connected to a standby, or may have done so uncounted

	redirects bool // the service normally responds with temporary redirects, so they are successes
	before    results
	steady    float64   // the lowest rate at the drilled location before the drill, times the drill's share
	points    []results // cumulative since the start of the drill
}

func (s *serviceTraffic) between(from, to Stamp) results { return s.in("", from, to) }

// in is like between for the nodes of one location, or of all if it is empty.
func (s *serviceTraffic) in(location routing.LocationName, from, to Stamp) (out results) {
	spec := &s.timeline.Spec
	for i := range s.timeline.Nodes {
		l := &s.timeline.Nodes[i]
		if location != "" && l.Location != location {
			continue
		}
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
	start := min(s.From, max(s.From-rateBaseline, s.timeline.PreviousEnd))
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
	excess := s.excess(column, r)
	if excess < minChange || column == colRejected && !s.rejectsClients(r) {
		return false
	}
	var margin, affected float64
	expected := r[column] - excess
	if expected > 0 { // many periods are tested, so chance gets more room
		margin = minChange + min(expected, r.requests()-expected)/5
	}
	firstHalf := s.excess(column, s.points[(from+to)/2].minus(s.points[from])) / excess
	if lasting := r[colTime] >= float64(recentBaseline) && math.Abs(firstHalf-0.5) < 0.25; lasting {
		affected = s.steady * r[colTime]
	}
	return isRegression(excess, r.requests(), affected, func(n float64) bool {
		if s.partial && n < r.requests()/3 { // the baseline may lack the usual failures of the clients that moved
			return false
		}
		return column == colLocal || n-margin >= r.requests()/2 || clearlyMore(expected+n-margin, expected, s.scale(r))
	})
}

// rejectsClients reports whether rejections took the place of successes, unlike those of scanners.
// If too few clients moved for that to show, it is enough that known paths were rejected.
func (s *serviceTraffic) rejectsClients(r results) bool {
	scale := r[colTime] / max(1, s.before[colTime])
	expected, got := s.before.successes()*scale, r.successes()+r[colLate]
	replaced := got == 0 && expected >= minChange || clearlyFewer(got+expected/10, expected, scale)
	knownPaths := s.excess(colDoubtful, r) < s.excess(colRejected, r)/2
	if s.partial {
		return knownPaths
	}
	moved := max(s.before[colDrilled]-s.before[colLate], s.before[colLocal]) * scale * s.timeline.Spec.Portion()
	hidden := moved > 0 && moved < expected/5
	fell := clearlyFewer(got, expected, scale) && expected-got > min(moved, s.excess(colRejected, r))/2
	return replaced || knownPaths && (hidden || fell)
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
				served := rest[colServed] + rest[colLocal]
				end, over = at, (share(p.minus(s.points[from]))-4*max(0, share(rest)))*served >= enough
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
	tooMany := func(r results, deviations float64) bool {
		tolerated := (scanners + maxStragglers*(usual-scanners)) * r[colTime]
		return r[colLate] > tolerated+deviations*math.Sqrt(tolerated)
	}
	from := max(s.From, min(s.To-minBaseline, max(s.expiry, s.To-3*timeFor(usual, oneSecond))))
	tail := s.between(from, s.To)
	if tail[colLate] >= fewRequests && tooMany(tail, 2) && !s.servedAsBefore(tail) {
		if tail = s.between(s.To-(s.To-from)/3, s.To); tooMany(tail, 0) {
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
	others, spare := max(0, expected-moved), maxStragglers*moved-(expected-r.successes())
	return moved > 0 && clearlyMore(others+spare, others, exactScale)
}

// absence reports whether the drilled location's traffic is missing since its DNS answers expired,
// and whether clients still look the service up.
func (s *serviceTraffic) absence() (missing, resolving bool) {
	r := s.between(min(s.To, max(s.expiry, (s.From+s.To)/2)), s.To)
	moved, expected := s.steady*r[colTime], s.before.rate(colArrivals)*r[colTime]
	lost, others := expected-r[colArrivals], max(0, expected-s.before.rate(colDrilled)*r[colTime])
	fell := clearlyFewer(r[colArrivals]+others/10, expected, s.scale(r)*others/max(1, expected))
	return moved >= minChange && lost > minLoss*moved && fell, r.rate(colAnswers) > s.before.rate(colAnswers)/3
}

// arrived reports whether the other locations received more clients than before, at least for a time.
func (s *serviceTraffic) arrived() bool {
	usual := s.before.rate(colArrivals) - s.before.rate(colDrilled)
	return slices.ContainsFunc(s.points, func(r results) bool {
		got, expected := r[colArrivals]-r[colDrilled], usual*r[colTime]
		return got >= expected+fewRequests && (usual <= 0 || clearlyMore(got, expected, s.scale(r)))
	})
}

// stayed reports whether most clients of a fully drained location were still arriving in the last third of the drill.
func (s *serviceTraffic) stayed() bool {
	spec, r := &s.timeline.Spec, s.between(s.To-(s.To-s.From)/3, s.To)
	relays := spec.Mode == Drain && spec.Portion() == 1
	return relays && r[colDrilled] >= fewRequests && r.rate(colDrilled) > s.before.rate(colDrilled)/2
}

// onlyRelayed reports whether a standby served requests although no client of the service connected to it.
func (s *serviceTraffic) onlyRelayed() bool {
	return slices.ContainsFunc(s.timeline.Nodes, func(l NodeLog) bool {
		r := s.in(l.Location, s.From, s.To)
		return l.Location != s.timeline.Spec.Location && r[colServed] > 0 && r[colArrivals] == 0
	})
}
