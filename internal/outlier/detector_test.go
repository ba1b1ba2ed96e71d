package outlier

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

// server is a peer with its own clients.
type server struct {
	rate     int     // requests per second of its clients
	poison   int     // further requests of one client, which fail wherever they go
	errors   float64 // share of requests that it fails
	capacity int     // if set, further requests in a second fail
	latency  time.Duration
	hangs    bool // its clients wait forever
	confined bool // its requests may not leave

	served, moved Meter
	valve         Valve
	load          int
}

// loop runs a Detector in a closed loop. A server's requests move to the next one that is not avoided.
type loop struct {
	Detector
	rng     *rand.Rand
	now     time.Time
	servers []*server
	clients int
	options Options
}

// eachSeed runs a test with several seeds, on servers with the given request rates.
func eachSeed(t *testing.T, rates []int, test func(*testing.T, *loop)) {
	t.Helper()
	longtest.Mark(t)
	for seed := range 20 {
		l := &loop{rng: rand.New(rand.NewPCG(uint64(seed), 1)), now: time.Unix(1e9, 0), clients: 50, options: Options{Compare: true}}
		for _, rate := range rates {
			l.servers = append(l.servers, &server{rate: rate, latency: 50 * time.Millisecond})
		}
		t.Run(strconv.Itoa(seed), func(t *testing.T) { test(t, l) })
	}
}

// run returns the share of the first server's requests that failed, and that of all requests that moved.
func (l *loop) run(seconds int) (failed, moved float64) {
	var own, all Ratio
	for range seconds {
		for i, s := range l.servers {
			for n := range s.rate + s.poison {
				bad, away := l.request(i, n >= s.rate)
				if all = all.plus(Ratio{away, 1}); i == 0 {
					own = own.plus(Ratio{bad, 1})
				}
			}
		}
		l.now = l.now.Add(time.Second)
		var seen []Observation
		for i, s := range l.servers {
			s.valve.Set(l.State(strconv.Itoa(i)).Share()) // one step late, as in a cluster
			s.load, seen = 0, append(seen, Observation{strconv.Itoa(i), s.served.Take(l.now, l.SlowAfter()), s.moved.Take(l.now, l.SlowAfter()), false})
		}
		l.Step(l.now, seen, l.options)
	}
	return own.Rate(), all.Rate()
}

func (l *loop) request(at int, poison bool) (failed, moved float64) {
	var direct, relayed Request
	client := netip.AddrFrom4([4]byte{192, 0, 2, byte(l.rng.IntN(l.clients))})
	if poison {
		client = netip.AddrFrom4([4]byte{192, 0, 2})
	}
	if from := l.servers[at]; !from.valve.Admit() && !from.confined {
		from.moved.Begin(&relayed, client, l.now, true)
		for moved = 1; l.servers[at] == from || l.State(strconv.Itoa(at)).Share() < 1 && len(l.servers) > 2; {
			at = (at + 1) % len(l.servers)
		}
	}
	s, result := l.servers[at], Succeeded
	if s.served.Begin(&direct, client, l.now, true); s.hangs {
		return 1, moved
	}
	if s.load++; poison || l.rng.Float64() < s.errors || s.capacity > 0 && s.load > s.capacity {
		result, failed = Failed, 1
	}
	end := l.now.Add(time.Duration(float64(s.latency) * math.Exp(0.7*l.rng.NormFloat64())))
	direct.End(result, end)
	relayed.End(result, end)
	return failed, moved
}

func TestAvoidsAndReturns(t *testing.T) {
	faults := map[string]func(*server){
		"30% errors": func(s *server) { s.errors = 0.3 },
		"all errors": func(s *server) { s.errors = 1 },
		"hang":       func(s *server) { s.hangs = true },
		"slow":       func(s *server) { s.latency *= 20 },
	}
	for layout, rates := range map[string][]int{"two": {10, 10}, "three": {10, 10, 10}, "largest": {100, 3}, "smallest": {6, 100}} {
		for name, fault := range faults {
			t.Run(layout+"/"+name, func(t *testing.T) {
				eachSeed(t, rates, func(t *testing.T, l *loop) {
					s := l.servers[0]
					if l.rng.IntN(2) == 0 || layout == "largest" && name == "slow" { // see TestMinorPeerSetsNoStandard
						l.run(60)
					}
					fault(s)
					l.run(20)
					if failed, _ := l.run(60); failed >= 0.03 || l.State("0").Share() > 0.15 {
						t.Errorf("%.3f of the requests fail, in the state %+v", failed, l.State("0"))
					}
					s.errors, s.hangs, s.latency = 0, false, l.servers[1].latency
					if l.run(160); l.State("0") != (State{}) {
						t.Errorf("got %+v after the repair", l.State("0"))
					}
				})
			})
		}
	}
}

func TestMovesNothing(t *testing.T) {
	everywhere := func(change func(*server)) func(*loop) {
		return func(l *loop) {
			for _, s := range l.servers {
				change(s)
			}
		}
	}
	for name, change := range map[string]func(*loop){
		"few errors":        everywhere(func(s *server) { s.errors = 0.02 }),
		"errors everywhere": everywhere(func(s *server) { s.errors = 0.3 }),
		"all fail":          everywhere(func(s *server) { s.errors = 1 }),
		"slow everywhere":   everywhere(func(s *server) { s.latency *= 20 }),
		"somewhat slower":   func(l *loop) { l.servers[0].latency *= 3 },
		"one client":        func(l *loop) { l.servers[0].poison = 30 },
		"one quiet client":  func(l *loop) { l.servers[0].poison = 1 },
		"hold":              func(l *loop) { l.servers[0].errors, l.options.Hold = 1, true },
		"interruption":      func(l *loop) { l.servers[0].errors = 1; l.run(2); l.servers[0].errors = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []int{10, 30, 2}, func(t *testing.T, l *loop) {
				l.run(l.rng.IntN(2) * 60)
				change(l)
				if _, moved := l.run(600); moved > 0 {
					t.Errorf("%.4f of the requests moved", moved)
				}
			})
		})
	}
}

func TestUndoesMoveIfErrorsFollow(t *testing.T) {
	eachSeed(t, []int{10, 10, 10}, func(t *testing.T, l *loop) {
		l.clients, l.servers[0].poison = 1, 5 // all clients share an address
		if l.run(20); l.State("0").Phase != Undone {
			t.Errorf("got %+v, want the move undone", l.State("0"))
		}
		if _, moved := l.run(600); moved > 0.01 {
			t.Errorf("%.3f of the requests moved", moved)
		}
		l.servers[0].errors = 1
		l.run(20)
		if failed, _ := l.run(30); failed > 0.4 {
			t.Errorf("%.2f of the requests fail after a real failure, in the state %+v", failed, l.State("0"))
		}
	})
}

func TestOtherLayouts(t *testing.T) {
	for name, tt := range map[string]struct {
		rates  []int
		change func([]*server)
	}{
		"idle peer":        {[]int{20, 0}, func(s []*server) { s[0].errors = 0.3 }},
		"idle peer, hang":  {[]int{20, 0}, func(s []*server) { s[0].hangs = true }},
		"two of three":     {[]int{20, 20, 20}, func(s []*server) { s[0].errors, s[1].errors = 1, 1 }},
		"two and an idle":  {[]int{20, 20, 0}, func(s []*server) { s[0].errors, s[1].errors = 1, 1 }},
		"reduced capacity": {[]int{100, 100}, func(s []*server) { s[0].capacity = 50 }},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, tt.rates, func(t *testing.T, l *loop) {
				l.run(30)
				tt.change(l.servers)
				l.run(20)
				if failed, _ := l.run(300); failed >= 0.03 {
					t.Errorf("%.3f of the requests fail", failed)
				}
			})
		})
	}
}

func TestLastPeerIsReleased(t *testing.T) {
	var d Detector
	now := time.Unix(1e9, 0)
	d.Restore(now, "a", State{Phase: Avoided, Cause: Errors})
	if d.Step(now, []Observation{{Name: "a"}}, Options{}); d.State("a").Share() != 1 {
		t.Errorf("got %+v, want all requests back", d.State("a"))
	}
}

// TestMinorPeerSetsNoStandard covers a peer that gets only a few cheap requests.
func TestMinorPeerSetsNoStandard(t *testing.T) {
	eachSeed(t, []int{100, 3}, func(t *testing.T, l *loop) {
		l.servers[0].latency = time.Second
		if _, moved := l.run(120); moved > 0 {
			t.Errorf("%.4f of the requests moved", moved)
		}
	})
}

func TestSecondFailure(t *testing.T) {
	for name, tt := range map[string]struct {
		first, second int
		errors        float64 // of the first
		confined      bool
	}{
		"first cannot move": {2, 0, 1, true},
		"receiver fails":    {0, 1, 1, false},
		"receiver is worse": {0, 1, 0.3, false},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []int{20, 20, 20}, func(t *testing.T, l *loop) {
				l.servers[tt.first].errors, l.servers[tt.first].confined = tt.errors, tt.confined
				l.run(60)
				l.servers[tt.second].errors = 1
				l.run(20)
				if failed, _ := l.run(60); failed >= 0.03 {
					t.Errorf("%.3f of the requests fail, in the state %+v", failed, l.State("0"))
				}
			})
		})
	}
}
