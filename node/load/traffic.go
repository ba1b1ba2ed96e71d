package load

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/autoscale"
	"meridian/node/members"
	"meridian/routing"
)

const (
	trafficStep  = 10 * time.Second
	trafficSteps = 360 // that are kept: an hour
)

// traffic is what name servers answered and gateways did in the last hour, by
// location. It is made of the counters in nodes' reports.
type traffic struct {
	mu     sync.Mutex
	open   time.Time // start of the step in progress
	number int       // of that step
	since  int       // number of the first step that is complete and kept
	last   map[cluster.NodeID]members.Report
	places map[routing.LocationName]*cells
}

// cells are the steps of a location, each at its number modulo the length.
type cells [trafficSteps + 1]cell

// cell is what happened in a step.
type cell struct {
	answers, requests, errors uint64
	latency, seconds          float64 // sum of gateways' percentiles, and of how many there are
}

func newTraffic() *traffic {
	return &traffic{last: map[cluster.NodeID]members.Report{}, places: map[routing.LocationName]*cells{}}
}

// collect adds what nodes have reported since the last call.
func (t *traffic) collect(now time.Time, registered []members.Registration, reports map[cluster.NodeID]members.Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.turn(now)
	known := map[cluster.NodeID]members.Report{}
	for _, r := range registered {
		next, reported := reports[r.ID]
		if !reported {
			continue
		}
		known[r.ID] = next
		if last, had := t.last[r.ID]; had && last.Version != next.Version {
			t.add(r.Place, last, next)
		}
	}
	t.last = known
}

// turn begins the step of a time. Where the clock was set back, or stood still
// for an hour, all steps are cleared.
func (t *traffic) turn(now time.Time) {
	open := now.UTC().Truncate(trafficStep)
	passed := open.Sub(t.open) / trafficStep
	t.open = open
	if passed < 0 || passed >= trafficSteps {
		t.number, t.since = 0, 1
		clear(t.places)
		return
	}
	for range passed {
		t.number++
		for _, all := range t.places {
			all[t.number%len(all)] = cell{}
		}
	}
	t.since = max(t.since, t.number-trafficSteps)
	maps.DeleteFunc(t.places, func(_ routing.LocationName, all *cells) bool { return *all == cells{} })
}

func (t *traffic) at(place routing.LocationName) *cell {
	all := t.places[place]
	if all == nil {
		all = new(cells)
		t.places[place] = all
	}
	return &all[t.number%len(all)]
}

// add adds what a node of a location did between two reports.
func (t *traffic) add(place routing.LocationName, last, next members.Report) {
	for to, n := range next.Answers {
		if n = grown(last.Answers[to], n); n > 0 {
			t.at(routing.LocationName(to)).answers += n
		}
	}
	requests := grown(readingOf(last).clients, readingOf(next).clients)
	errors := grown(last.Errors, next.Errors)
	latency, measured := next.Load[autoscale.Latency95]
	if requests == 0 && errors == 0 && !measured || place == "" {
		return
	}
	c := t.at(place)
	c.requests += requests
	c.errors += errors
	if measured && latency >= 0 && latency < maxAmount {
		c.latency += latency
		c.seconds++
	}
}

// grown returns by how much a counter has grown. One that is less than before
// restarted.
func grown(last, next uint64) uint64 {
	if next < last {
		return next
	}
	return next - last
}

// Traffic returns the traffic of the last hour, without the step in progress.
func (l *Load) Traffic(context.Context) (api.Traffic, error) { return l.traffic.show(), nil }

func (t *traffic) show() api.Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	steps := max(0, t.number-t.since)
	out := api.Traffic{Start: t.open.Add(-time.Duration(steps) * trafficStep), StepSeconds: trafficStep.Seconds()}
	for _, place := range slices.Sorted(maps.Keys(t.places)) {
		of := api.LocationTraffic{ID: string(place)}
		for number := t.since; number < t.number; number++ {
			c := t.places[place][number%len(cells{})]
			of.Answers, of.Requests, of.Errors = append(of.Answers, c.answers), append(of.Requests, c.requests), append(of.Errors, c.errors)
			var latency *float64
			if c.seconds > 0 {
				latency = new(c.latency / c.seconds)
			}
			of.Latency = append(of.Latency, latency)
		}
		out.Locations = append(out.Locations, of)
	}
	return out
}
