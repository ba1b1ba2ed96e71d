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
	"meridian/node/base/members"
	"meridian/routing"
)

const (
	trafficStep  = 10 * time.Second
	trafficSteps = 360 // the number of steps retained, which is one hour
)

// traffic holds the DNS answers and gateway requests of the last hour for each
// location. It is built from the counters in the nodes' reports.
type traffic struct {
	mu     sync.Mutex
	open   time.Time // start of the step in progress
	number int       // the number of the step in progress
	since  int       // the number of the oldest complete step that is retained
	last   map[cluster.NodeID]members.Report
	places map[routing.LocationName]*cells
}

// cells is a ring buffer of a location's steps, indexed by step number.
type cells [trafficSteps + 1]cell

// cell holds the counters of one step.
type cell struct {
	answers, requests, errors uint64
	latency, seconds          float64 // the sum of the gateways' latency percentiles, and the number of values in it
}

func newTraffic() *traffic {
	return &traffic{last: map[cluster.NodeID]members.Report{}, places: map[routing.LocationName]*cells{}}
}

// collect adds the reports that have arrived since the last call.
func (t *traffic) collect(now time.Time, registered []members.Registration, reports map[cluster.NodeID]members.Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.advance(now)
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

// advance moves to the step that contains now. It clears all steps if the clock was set
// back or an hour has passed since the last call.
func (t *traffic) advance(now time.Time) {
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

// add adds the difference between two reports of a node in the given location.
func (t *traffic) add(place routing.LocationName, last, next members.Report) {
	for to, n := range next.Answers {
		if n = increase(last.Answers[to], n); n > 0 {
			t.at(routing.LocationName(to)).answers += n
		}
	}
	requests := increase(readingOf(last).clients, readingOf(next).clients)
	errors := increase(last.Errors, next.Errors)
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

// increase returns how much a counter has grown. A counter that is lower than before is
// assumed to have been reset.
func increase(last, next uint64) uint64 {
	if next < last {
		return next
	}
	return next - last
}

// Traffic returns the traffic of the last hour, without the step in progress.
func (l *Tracker) Traffic(context.Context) (api.Traffic, error) { return l.traffic.show(), nil }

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
