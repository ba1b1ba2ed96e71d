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
	// minChange is the smallest change in a request count that matters.
	minChange = 5
)

// measure reads a request counter.
type measure func(*Sample) uint64

func totalRequests(s *Sample) uint64   { return s.Arrivals }
func startedRequests(s *Sample) uint64 { return s.Started }
func failedRequests(s *Sample) uint64  { return s.Errors + s.Refused }

// traffic is the request counts of some gateways.
type traffic struct {
	logs     []*NodeLog
	from, to Stamp // start and end of the drill
}

// traffic returns the traffic of all gateways. known is false if there is no gateway, or
// if no node applied the drill.
func (t *Timeline) traffic() (g traffic, known bool) {
	applied, known := t.earliest(Applied)
	g.from = applied.mark.At
	var ends []Stamp
	for i := range t.Nodes {
		if l := &t.Nodes[i]; l.fromGateway() {
			g.logs, ends = append(g.logs, l), append(ends, l.end())
		}
	}
	if !known || len(g.logs) == 0 {
		return g, false
	}
	g.to = max(g.from, slices.Min(ends))
	if lifted, ended := t.earliestOfLast(Lifted); ended {
		g.to = max(g.from, lifted.mark.At)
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

func (g traffic) count(m measure, from, to Stamp) (n float64) {
	for _, l := range g.logs {
		n += l.interpolate(m, to) - l.interpolate(m, from)
	}
	return n
}

// interpolate estimates a counter at an instant between two samples.
func (l NodeLog) interpolate(m measure, t Stamp) float64 {
	i := sort.Search(len(l.Samples), func(i int) bool { return l.Samples[i].At > t })
	switch i {
	case 0:
		return 0
	case len(l.Samples):
		return float64(m(&l.Samples[i-1]))
	}
	a, b := &l.Samples[i-1], &l.Samples[i]
	return float64(m(a)) + (float64(m(b))-float64(m(a)))*float64(t-a.At)/float64(b.At-a.At)
}
