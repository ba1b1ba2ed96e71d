package stats

import (
	"maps"
	"sync"
	"sync/atomic"
)

// maxSeries is the maximum number of location and API pairs with separate counters.
// Further pairs are counted under APIOther.
const maxSeries = 1024

// APIOther is the API label of requests that exceed the limit on separate counters.
const APIOther = "(other)"

// apiSeries holds the counters for each pair of serving location and API. The map is
// copied on write, so reads take no lock.
type apiSeries struct {
	mu      sync.Mutex // held while replacing the map
	current atomic.Pointer[map[seriesKey]*apiStats]
}

// seriesKey identifies an apiStats.
type seriesKey struct {
	location string // location that served the requests; empty if none did
	api      string // empty if no API matched or the request was not served by this node
}

// apiStats counts the requests of one API.
type apiStats struct {
	classes [numClasses]atomic.Uint64
	in, out atomic.Uint64 // bytes of bodies and tunnels
	latency latencyHistogram
}

func (s *apiSeries) get(k seriesKey) *apiStats {
	if now := s.current.Load(); now != nil {
		if a := (*now)[k]; a != nil {
			return a
		}
		if other := (*now)[seriesKey{api: APIOther}]; other != nil && len(*now) >= maxSeries {
			return other
		}
	}
	return s.insert(k)
}

// insert creates the counters for k. If the limit is reached, it returns those of
// APIOther.
func (s *apiSeries) insert(k seriesKey) *apiStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[seriesKey]*apiStats{}
	if now := s.current.Load(); now != nil {
		next = maps.Clone(*now)
	}
	if next[k] == nil && len(next) >= maxSeries {
		k = seriesKey{api: APIOther}
	}
	if next[k] == nil {
		next[k] = &apiStats{}
		s.current.Store(&next)
	}
	return next[k]
}

// prune deletes the counters of APIs that no longer exist, and returns the others. It runs
// for each scrape, because a request can end long after its API was removed.
func (s *apiSeries) prune(exists func(api string) bool) *map[seriesKey]*apiStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.current.Load(); now != nil && exists != nil {
		next := maps.Clone(*now)
		maps.DeleteFunc(next, func(k seriesKey, _ *apiStats) bool { return k.api != "" && k.api != APIOther && !exists(k.api) })
		s.current.Store(&next)
	}
	return s.current.Load()
}

func (a *apiStats) count(r *Request) {
	a.classes[classOf(r.Status)].Add(1)
	a.in.Add(uint64(max(0, r.Received)))
	a.out.Add(uint64(max(0, r.Sent)))
	if !r.Tunnel {
		a.latency.observe(r.Took)
	}
}

const numClasses = 6

// classOf returns the first digit of a status, or 0 if there was no valid response.
func classOf(status int) int {
	if class := status / 100; class > 0 && class < numClasses {
		return class
	}
	return 0
}

// className returns the label of a status class, such as "2xx".
func className(hundreds int) string {
	if hundreds == 0 {
		return "none"
	}
	return string(rune('0'+hundreds)) + "xx"
}
