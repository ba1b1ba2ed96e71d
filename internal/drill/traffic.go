package drill

import (
	"slices"
	"sort"

	"meridian/routing"
)

const (
	oneSecond Stamp = 1000
	// minBaseline is how long traffic must be measured before a drill to estimate its normal rate.
	minBaseline    = 3 * oneSecond
	recentBaseline = 10 * oneSecond
)

// traffic is the request counts of some gateways before and during a drill.
type traffic struct {
	logs []*NodeLog
	// start is the beginning of the period before the drill in which normal traffic is measured.
	start    Stamp
	from, to Stamp // start and end of the drill
}

// traffic returns the traffic of all gateways. known is false if there is no gateway, or
// if no node applied the drill.
func (t *Timeline) traffic() (g traffic, known bool) {
	applied := t.earliest(Applied)
	g.start, g.from = applied.At, applied.At
	var ends []Stamp
	for i := range t.Nodes {
		if l := &t.Nodes[i]; l.fromGateway() {
			g.logs, g.start, ends = append(g.logs, l), min(g.start, l.start()), append(ends, l.end())
		}
	}
	if !applied.happened() || len(g.logs) == 0 {
		return g, false
	}
	g.to = max(g.from, slices.Min(ends))
	if lifted := t.earliestOfLast(Lifted); lifted.happened() {
		g.to = max(g.from, lifted.At)
	}
	g.start = min(max(g.start, t.PreviousEnd, g.from-baselineLength*oneSecond), g.from)
	// Skip idle time at the start, because test traffic often begins just before a drill.
	for g.from-g.start >= minBaseline+oneSecond && g.count(TotalRequests, g.start, g.start+oneSecond) == 0 {
		g.start += oneSecond
	}
	return g, true
}

func (g traffic) filter(keep func(*NodeLog) bool) traffic {
	g.logs = slices.DeleteFunc(slices.Clone(g.logs), func(l *NodeLog) bool { return !keep(l) })
	return g
}

func (g traffic) in(location routing.LocationName) traffic {
	return g.filter(func(l *NodeLog) bool { return l.Location == location })
}

func (g traffic) before(m Measure) float64 { return g.count(m, g.start, g.from) }
func (g traffic) during(m Measure) float64 { return g.count(m, g.from, g.to) }

func (g traffic) count(m Measure, from, to Stamp) (n float64) {
	for _, l := range g.logs {
		n += l.interpolate(m, to) - l.interpolate(m, from)
	}
	return n
}

// interpolate estimates a counter at an instant between two samples.
func (l NodeLog) interpolate(m Measure, t Stamp) float64 {
	i := sort.Search(len(l.Samples), func(i int) bool { return l.Samples[i].At > t })
	switch i {
	case 0:
		return 0
	case len(l.Samples):
		return m.of(&l.Samples[i-1])
	}
	a, b := &l.Samples[i-1], &l.Samples[i]
	return m.of(a) + (m.of(b)-m.of(a))*float64(t-a.At)/float64(b.At-a.At)
}

// timeScale returns the drill's duration divided by the length of the measured period before it.
func (g traffic) timeScale() float64 {
	return float64(g.to-g.from) / float64(max(oneSecond, g.from-g.start))
}

// projected predicts the count of m during the drill from the rate before the drill. It uses the
// average rate or the most recent rate, whichever is lower.
func (g traffic) projected(m Measure) float64 {
	recent := g
	recent.start = max(g.start, g.from-recentBaseline)
	return min(g.before(m)*g.timeScale(), recent.before(m)*recent.timeScale())
}

// dispersion measures how bursty the traffic was before the drill, as a variance-to-mean ratio. The
// ratio is 1 for independent requests and greater for bursts. Several interval lengths are tried,
// because short intervals miss slow variations. Counts are divided by it before a test of significance.
func (g traffic) dispersion(m Measure) float64 {
	const minIntervals = 3
	out := 1.0
	for _, width := range []Stamp{oneSecond, 5 * oneSecond, 30 * oneSecond} {
		var n, sum, squares float64
		for end := g.from; end-width >= g.start; end -= width {
			v := g.count(m, end-width, end)
			n, sum, squares = n+1, sum+v, squares+v*v
		}
		if n >= minIntervals && sum > 0 {
			mean := sum / n
			out = max(out, (squares-sum*mean)/(n-1)/mean)
		}
	}
	return out
}
