package outlier

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

var (
	seeds    = flag.Int("seeds", 5, "number of seeds for each closed-loop test")
	weeks    = flag.Int("weeks", 1, "number of seeds for TestHealthyWeek")
	timeline = flag.Bool("timeline", false, "log every decision of the closed-loop tests")
)

const (
	relayTime     = 80 * time.Millisecond
	clientTimeout = 5 * time.Second
)

// server is a peer with its own clients.
type server struct {
	// These fields describe the requests of its clients.
	rate      float64 // per second
	poison    int     // further requests of one client, which fail wherever they go
	polls     float64 // share that gets no response anywhere
	waits     float64 // share that succeeds after 3 s everywhere
	notFound  float64 // share that is rejected everywhere
	heavy     float64 // share that takes 40 times as long everywhere
	sessions  float64 // share that other servers reject
	signIn    bool    // they do so with a redirect
	redirects float64 // share that is redirected everywhere
	streams   float64 // share that is a stream, which every server cuts after 20 s
	confined  bool    // they may not leave

	// These fields describe how it serves requests.
	latency    time.Duration
	errors     float64 // share that fails
	hangs      float64 // share that gets no response
	rejects    bool    // it rejects all immediately
	disabled   bool    // it is out of service
	failsGuest bool    // the requests of other servers' clients fail
	capacity   int     // if set, further requests in a second get the result overload
	overload   Result
	cached     map[int]bool // if set, a request for one of 300 items is slow unless it is cached

	meters   Meters
	valve    Valve
	share    float64 // decided in the last step, and applied in the next
	excluded []string
	load     int
	own, bad float64 // requests of its clients, and those of them that failed
	away     float64
}

// pending is a request that has not ended.
type pending struct {
	direct, relayed Request
	result          Result
	end             time.Time
}

// loop runs a Detector in a closed loop. A server's requests move to the next one that may get them.
type loop struct {
	Detector
	t       *testing.T
	rng     *rand.Rand
	start   time.Time
	clock   time.Time
	servers []*server
	clients int
	options Options

	pollsHaveURL bool // otherwise all requests have the same one
	pending      []*pending
}

// eachSeed runs a test with several seeds, on servers with the given request rates.
func eachSeed(t *testing.T, rates []float64, test func(*testing.T, *loop)) {
	t.Helper()
	longtest.Mark(t)
	for seed := range *seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) { test(t, newLoop(t, uint64(seed), rates)) })
	}
}

func newLoop(t *testing.T, seed uint64, rates []float64) *loop {
	l := &loop{t: t, rng: rand.New(rand.NewPCG(seed, 1)), start: time.Unix(1e9, 0), clients: 50, pollsHaveURL: seed%2 == 1}
	l.clock = l.start
	for _, rate := range rates {
		l.servers = append(l.servers, &server{rate: rate, latency: 20 * time.Millisecond, share: 1})
	}
	return l
}

func (l *loop) everywhere(change func(*server)) {
	for _, s := range l.servers {
		change(s)
	}
}

// failed returns the share of the requests of a server's clients that failed in the last run.
func (l *loop) failed(i int) float64 { return Ratio{l.servers[i].bad, l.servers[i].own}.Rate() }

// away is like failed, for the requests that were served elsewhere.
func (l *loop) away(i int) float64 { return Ratio{l.servers[i].away, l.servers[i].own}.Rate() }

// moved returns the share of all requests of the last run that were served elsewhere.
func (l *loop) moved() float64 {
	var all Ratio
	l.everywhere(func(s *server) { all = all.plus(Ratio{s.away, s.own}) })
	return all.Rate()
}

func (l *loop) run(seconds int) {
	l.everywhere(func(s *server) { s.own, s.bad, s.away = 0, 0, 0 })
	for range seconds {
		var origins []int
		for i, s := range l.servers {
			origins = append(origins, slices.Repeat([]int{i}, int(s.rate+l.rng.Float64()))...)
			origins = append(origins, slices.Repeat([]int{-1 - i}, s.poison)...)
		}
		l.rng.Shuffle(len(origins), func(i, j int) { origins[i], origins[j] = origins[j], origins[i] })
		for n, i := range origins {
			l.request(max(i, -1-i), i < 0, l.clock.Add(time.Duration(n)*time.Second/time.Duration(len(origins))))
		}
		l.clock = l.clock.Add(time.Second)
		l.step()
	}
}

func (l *loop) step() {
	l.pending = slices.DeleteFunc(l.pending, func(r *pending) bool {
		ended := !r.end.After(l.clock)
		if ended {
			r.direct.End(r.result, r.end)
			r.relayed.End(r.result, r.end)
		}
		return ended
	})
	seen := make([]Observation, len(l.servers))
	for i, s := range l.servers {
		name := strconv.Itoa(i)
		seen[i] = Observation{Name: name, Samples: s.meters.Take(l.clock, l.SlowAfter(name))}
		s.valve.Set(l.State(name).Share()) // one step late, as in a cluster
		s.load, s.excluded = 0, l.Excluded(name)
	}
	seen = slices.DeleteFunc(seen, func(o Observation) bool {
		i, _ := strconv.Atoi(o.Name)
		return l.servers[i].disabled
	})
	l.Step(l.clock, seen, l.options)
	for i, s := range l.servers {
		if state := l.State(strconv.Itoa(i)); *timeline && (state.Share() != s.share || state.Phase == Comparing) {
			l.t.Log(l.clock.Sub(l.start), i, state.Phase, state.Share(), state.Cause, state.Evidence("requests"),
				l.Excluded(strconv.Itoa(i)), fmt.Sprint("strained=", state.Strained))
			s.share = state.Share()
		}
	}
}

// destination returns the server of a request.
func (l *loop) destination(origin int) *server {
	from := l.servers[origin]
	if l.options.DryRun || from.valve.Admit() || from.confined {
		return from
	}
	for n := 1; n < len(l.servers); n++ {
		i := (origin + n) % len(l.servers)
		name := strconv.Itoa(i)
		if !l.servers[i].disabled && !l.State(name).Moves() && !slices.Contains(from.excluded, name) {
			return l.servers[i]
		}
	}
	return from
}

func (l *loop) request(origin int, poison bool, now time.Time) {
	client := netip.AddrFrom4([4]byte{192, 0, 2, byte(l.rng.IntN(l.clients))})
	if poison {
		client = netip.AddrFrom4([4]byte{192, 0, 2})
	}
	r, from, at := &pending{}, l.servers[origin], l.destination(origin)
	result, took, expected := l.respond(from, at)
	if result == Succeeded && from.redirects > 0 && l.rng.Float64() < from.redirects {
		result, expected = Redirected, true
	}
	if poison {
		result, expected = Failed, true
	}
	if at == from {
		at.meters.Stayed.Begin(&r.direct, client, now, true)
	} else {
		from.meters.Moved.Begin(&r.relayed, client, now, true)
		r.relayed.MovedFrom(&from.meters.Stayed)
		at.meters.Received.Begin(&r.direct, client, now, true)
		took += relayTime
	}
	if expected && result == Cancelled && l.pollsHaveURL {
		r.direct.Describe(1, nil)
		r.relayed.Describe(1, nil)
	}
	if took >= clientTimeout {
		result, took = Cancelled, clientTimeout
	}
	if from.streams > 0 && l.rng.Float64() < from.streams {
		r.direct.Responded(now.Add(took))
		r.relayed.Responded(now.Add(took))
		result, took = Failed, 20*time.Second
	}
	r.result, r.end = result, now.Add(took)
	l.pending = append(l.pending, r)
	if !expected {
		from.own, from.bad = from.own+1, from.bad+one(result != Succeeded)
		from.away += one(at != from)
	}
}

// respond decides how a request ends. expected is true if it is not meant to succeed.
func (l *loop) respond(from, at *server) (_ Result, took time.Duration, expected bool) {
	chance := func(p float64) bool { return l.rng.Float64() < p }
	took = time.Duration(float64(at.latency) * math.Exp(0.5*l.rng.NormFloat64()))
	if at.cached != nil {
		item := l.rng.IntN(300)
		if !at.cached[item] {
			took = 300 * time.Millisecond
		}
		at.cached[item] = true
	}
	if chance(from.heavy) {
		took *= 40
	}
	if from.waits > 0 && chance(from.waits) {
		took = 3 * time.Second
	}
	switch at.load++; {
	case chance(from.notFound):
		return Rejected, took, true
	case at.capacity > 0 && at.load > at.capacity:
		return at.overload, time.Millisecond, false
	case from.signIn && at != from && chance(from.sessions):
		return Redirected, time.Millisecond, false
	case at.rejects, !from.signIn && at != from && chance(from.sessions):
		return Rejected, time.Millisecond, false
	case chance(at.errors), at != from && at.failsGuest:
		return Failed, took, false
	case chance(from.polls):
		return Cancelled, clientTimeout, true
	case chance(at.hangs):
		return Cancelled, clientTimeout, false
	}
	return Succeeded, took, false
}

func one(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
