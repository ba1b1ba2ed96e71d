package main

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

const (
	limiterLevel = 0.95 // the share of its capacity that steering.Limiter sustains
	draws        = 4096 // parts into which the requests that leave a region are divided
	retryShare   = 0.5  // of the failed attempts are repeated a second later, at the same address

	// Each region's error rate and latency vary around these values from minute to minute.
	errorRate     = 0.005
	medianSeconds = 0.05
	latencySpread = 1 // standard deviation of the logarithm of the latency
	// About once an hour, burstErrors of a region's requests fail for a second.
	burstErrors = 0.2
)

// region holds rates in requests per second.
type region struct {
	name            routing.LocationName
	capacity        float64
	others          []routing.LocationName // nearest first
	usualSeconds    float64
	seconds, errors float64 // median latency and error rate in this minute

	demand, retries float64   // first and further attempts that clients send to it
	load, firstLoad float64   // all attempts and first attempts that it serves, after relays
	received        float64   // from other regions
	sent            []float64 // its arrivals, by the region that serves them
	avoided         []float64 // of sent, those relayed because of failures
	failing         float64   // share of load
	usage           steering.Usage
}

func newRegions(d *deployment, random *rand.Rand) []region {
	out := make([]region, len(d.names))
	for i := range out {
		distance := func(to routing.LocationName) float64 {
			return d.RoundTrip(d.cities[i], d.cities[slices.Index(d.names, to)])
		}
		others := slices.Delete(slices.Clone(d.names), i, i+1)
		slices.SortFunc(others, func(a, b routing.LocationName) int { return cmp.Compare(distance(a), distance(b)) })
		out[i] = region{
			name: d.names[i], others: others, usualSeconds: medianSeconds * (0.7 + 0.6*random.Float64()),
			sent: make([]float64, len(out)), avoided: make([]float64, len(out)),
		}
	}
	return out
}

// serve handles the requests of one second. Backends refuse those above their capacity.
func (s *simulation) serve() {
	for i := range s.regions {
		s.admit(i)
	}
	for i := range s.regions {
		r := &s.regions[i]
		r.load, r.firstLoad = 0, 0
		for j := range s.regions {
			from := &s.regions[j]
			r.load += from.sent[i]
			r.firstLoad += from.sent[i] * from.demand / max(from.usage.Arrived, 1)
		}
		if s.now%minute == 0 || r.seconds == 0 {
			r.seconds, r.errors = r.usualSeconds*logNormal(s.random, 0.2), errorRate*logNormal(s.random, 0.5)
		}
		r.received, r.failing = r.load-r.sent[i], max(r.errors, 1-r.capacity/r.load)
		if s.random.IntN(hour) == 0 {
			r.failing = max(r.failing, burstErrors)
		}
		s.measure(&r.usage.Served, r, r.load)
	}
	for i := range s.regions {
		r := &s.regions[i]
		r.retries = 0
		for j, sent := range r.sent {
			r.retries += retryShare * sent * s.regions[j].failing
			s.measure(&r.usage.Moved, &s.regions[j], r.avoided[j])
		}
	}
}

// admit decides where the arrivals of a region are served. Requests from other regions use up
// its capacity, and are not relayed again.
func (s *simulation) admit(i int) {
	r := &s.regions[i]
	clear(r.sent)
	clear(r.avoided)
	if r.usage = (steering.Usage{}); i == s.dead {
		return
	}
	r.usage.Arrived = poisson(s.random, r.demand+r.retries)
	if r.sent[i] = r.usage.Arrived; s.mode != routing.SteeringApply {
		return
	}
	leaving := r.usage.Arrived * s.decisions.Profiles[profile].Moves[s.names[i]].Relay
	s.relay(i, steering.Avoiding, leaving, leaving)
	copy(r.avoided, r.sent)
	r.avoided[i] = 0
	s.relay(i, steering.Full, r.usage.Arrived-leaving, r.sent[i]+r.received-limiterLevel*r.capacity)
}

// relay moves up to limit of the offered requests. A request that stays uses up capacity, so the
// gateway then offers another one.
func (s *simulation) relay(from int, why steering.Reason, offered, limit float64) {
	if offered <= 0 || limit <= 0 {
		return
	}
	r, offset := &s.regions[from], s.random.Float64()
	request := steering.Request{Profile: profile, From: s.names[from], Reason: why, Choices: r.others}
	place := func(n int) []routing.LocationName {
		request.Draw = (float64(n) + offset) / draws
		return s.decisions.Place(&request)
	}
	parts, placed := make([]float64, len(s.regions)), 0.0
	for n := 0; n < draws; { // each result of Place covers one range of draws
		names := place(n)
		count := sort.Search(draws-n, func(i int) bool { return !slices.Equal(place(n+i), names) })
		for _, name := range names {
			if to := slices.Index(s.names, name); to != s.dead && to != s.withdrawn {
				parts[to], placed = parts[to]+float64(count), placed+float64(count)
				break
			}
		}
		n += count
	}
	for to, count := range parts {
		moved := count * min(offered/draws, limit/placed)
		r.sent[from], r.sent[to] = max(0, r.sent[from]-moved), r.sent[to]+moved
	}
}

// measure adds what an outlier.Meter would count for requests that a region serves.
func (s *simulation) measure(out *outlier.Sample, r *region, requests float64) {
	if requests <= 0 {
		return
	}
	var slow float64
	if limit := s.decisions.Profiles[profile].SlowAfterIn[r.name]; limit > 0 {
		slow = math.Erfc(math.Log(limit.Seconds()/r.seconds)/latencySpread/math.Sqrt2) / 2
	}
	n, timed := requests/float64(len(out.Clients)), requests
	for i := range out.Clients {
		c, failed := &out.Clients[i], min(n, poisson(s.random, n*r.failing))
		c.Requests, c.Failed, c.Bad = c.Requests+n, c.Failed+failed, c.Bad+min(n, failed+poisson(s.random, (n-failed)*slow))
		timed = max(0, timed-failed)
	}
	out.Totals.Add(&outlier.Totals{Requests: requests, Errors: requests - timed, Timed: timed, LogSeconds: timed * math.Log(r.seconds)}, 1)
}
