package outlier

import (
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

// mixes returns kinds of healthy traffic, as changes to one server's clients.
func mixes() map[string]func(*server) {
	return map[string]func(*server){
		"polls":     func(s *server) { s.polls = 0.15 },
		"not found": func(s *server) { s.notFound = 0.2 },
		"heavy":     func(s *server) { s.heavy = 0.3 },
	}
}

func failures() map[string]func(*server) {
	return map[string]func(*server){
		"30% errors": func(s *server) { s.errors = 0.3 },
		"all errors": func(s *server) { s.errors = 1 },
		"hang":       func(s *server) { s.hangs = 1 },
		"30% hang":   func(s *server) { s.hangs = 0.3 },
	}
}

func (l *loop) wantFailedBelow(i int, limit float64) {
	l.t.Helper()
	if got := l.failed(i); got >= limit {
		l.t.Errorf("%.3f of the requests of server %d fail, want less than %v; its state is %+v", got, i, limit, l.all[i].State)
	}
}

func (l *loop) wantHomeAfter(seconds int) {
	l.t.Helper()
	l.run(seconds)
	if l.run(10); l.moved() > 0 {
		l.t.Errorf("%.3f of the requests still move after %d s, in the state %+v", l.moved(), seconds, l.State("0"))
	}
}

func TestAvoidsAndReturns(t *testing.T) {
	layouts := map[string][]float64{
		"two": {10, 10}, "three": {20, 20, 20}, "largest": {100, 3}, "smallest": {8, 100}, "idle": {20, 0},
	}
	for name, fault := range failures() {
		run := func(variant string, rates []float64, mix func(*server), healthy, reaction int) {
			t.Run(name+"/"+variant, func(t *testing.T) {
				eachSeed(t, rates, func(_ *testing.T, l *loop) {
					s := l.servers[0]
					mix(s)
					l.run(healthy)
					fault(s)
					if l.run(reaction); name == "30% hang" { // it looks like long polls, so the trial is repeated
						l.run(20)
					}
					l.run(60)
					l.wantFailedBelow(0, 0.03)
					s.errors, s.hangs = 0, 0
					l.wantHomeAfter(160)
				})
			})
		}
		for layout, rates := range layouts {
			run(layout, rates, func(*server) {}, 60, 20)
		}
		for variant, mix := range mixes() {
			run(variant, layouts["three"], mix, 60, 30) // a comparison of mixed requests takes longer
		}
		if name != "30% hang" { // only a past tells that from long polls
			run("from the start", layouts["two"], func(*server) {}, 0, 20)
		}
	}
}

func TestLongPollsDoNotHideErrors(t *testing.T) {
	eachSeed(t, []float64{10, 10}, func(_ *testing.T, l *loop) {
		l.servers[0].polls = 0.4
		l.run(60)
		l.servers[0].errors = 0.3
		l.run(20)
		l.run(100)
		l.wantFailedBelow(0, 0.05)
	})
}

func TestLongPollsDoNotHideMoreErrorsThanElsewhere(t *testing.T) {
	eachSeed(t, []float64{20, 20}, func(_ *testing.T, l *loop) {
		l.everywhere(func(s *server) { s.polls, s.errors = 0.4, 0.02 })
		l.run(120)
		l.servers[0].errors = 0.2
		l.run(40)
		l.run(200)
		l.wantFailedBelow(0, 0.1)
	})
}

func TestLongPollsDoNotHideABadDestination(t *testing.T) {
	for name, change := range map[string]func(origin, neighbor *server){
		"sessions": func(origin, _ *server) { origin.sessions = 1 },
		"hang":     func(_, neighbor *server) { neighbor.hangs = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{10, 0}, func(t *testing.T, l *loop) {
				l.servers[0].polls = 0.4
				l.run(60)
				l.servers[0].errors = 0.3
				change(l.servers[0], l.servers[1])
				if l.run(100); l.away(0) > 0.05 {
					t.Errorf("%.3f of the requests moved", l.away(0))
				}
			})
		})
	}
}

func TestHangIsAvoidedIfClientsLeaveBeforeItIsSlow(t *testing.T) {
	eachSeed(t, []float64{10, 10}, func(_ *testing.T, l *loop) {
		l.everywhere(func(s *server) { s.latency = clientTimeout / 4 })
		l.run(60)
		l.servers[0].hangs = 1
		l.run(30)
		l.run(60)
		l.wantFailedBelow(0, 0.04)
	})
}

func TestMovesNothing(t *testing.T) {
	everywhere := func(change func(*server)) func(*loop) { return func(l *loop) { l.everywhere(change) } }
	for name, change := range map[string]func(*loop){
		"few errors":        everywhere(func(s *server) { s.errors = 0.02 }),
		"errors everywhere": everywhere(func(s *server) { s.errors = 0.3 }),
		"all fail":          everywhere(func(s *server) { s.errors = 1 }),
		"slow everywhere":   everywhere(func(s *server) { s.latency *= 20 }),
		"somewhat slower":   func(l *loop) { l.servers[0].latency *= 3 },
		"fast rejections":   func(l *loop) { l.everywhere(func(s *server) { s.latency *= 3 }); l.servers[1].rejects = true },
		"one client":        func(l *loop) { l.servers[0].poison = 30 },
		"one quiet client":  func(l *loop) { l.servers[0].poison = 1 },
		"hold":              func(l *loop) { l.servers[0].errors, l.options.Hold = 1, true },
		"interruption":      func(l *loop) { l.servers[0].errors = 1; l.run(2); l.servers[0].errors = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{10, 30, 2}, func(t *testing.T, l *loop) {
				l.run(l.rng.IntN(2) * 60)
				change(l)
				if l.run(600); l.moved() > 0 {
					t.Errorf("%.4f of the requests moved", l.moved())
				}
			})
		})
	}
}

// A peer that has always differed from the others is not suspected.
func TestFailureThatSpreadsToAllMovesNothing(t *testing.T) {
	eachSeed(t, []float64{40, 40, 40, 40}, func(t *testing.T, l *loop) {
		l.run(60)
		l.servers[0].errors, l.servers[1].errors = 0.5, 0.5
		l.run(minStrikes)
		l.everywhere(func(s *server) { s.errors = 0.5 })
		if l.run(30); l.moved() > 0 {
			t.Errorf("%.3f of the requests have moved", l.moved())
		}
	})
}

func TestDifferentPeersMoveNothing(t *testing.T) {
	differences := mixes()
	differences["always slower"] = func(s *server) { s.latency *= 20 }
	differences["many polls"] = func(s *server) { s.polls, s.rate = 0.4, 16 }
	differences["half slower"] = func(s *server) { s.heavy = 0.5 }
	for name, difference := range differences {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{10, 10, 10}, func(t *testing.T, l *loop) {
				difference(l.servers[0])
				if l.run(600); l.moved() > 0 {
					t.Errorf("%.4f of the requests moved", l.moved())
				}
			})
		})
	}
}

func TestDepartureOfOtherClientsMovesNothing(t *testing.T) {
	for name, mix := range map[string]func(*server, float64){
		"polls": func(s *server, share float64) { s.polls = share },
		"heavy": func(s *server, share float64) { s.heavy = share },
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{50, 10, 10}, func(t *testing.T, l *loop) {
				mix(l.servers[0], 0.08)
				l.run(120)
				l.servers[0].rate = 10
				mix(l.servers[0], 0.4)
				if l.run(60); l.moved() > 0 {
					t.Errorf("%.4f of the requests moved", l.moved())
				}
				l.servers[0].hangs = 1
				if l.run(10); l.away(0) == 0 {
					t.Errorf("got %+v after a hang, want a move", l.State("0"))
				}
			})
		})
	}
}

// Clients with a fixed number of workers send fewer requests during a hang.
func TestHangThatReducesTheTrafficMovesRequests(t *testing.T) {
	eachSeed(t, []float64{40, 10}, func(t *testing.T, l *loop) {
		l.everywhere(func(s *server) { s.waits = 0.15 })
		l.run(120)
		l.servers[0].rate, l.servers[0].hangs = 11, 0.45
		l.run(60)
		if l.run(60); l.failed(0) > 0.1 {
			t.Errorf("%.2f of the requests fail, with %+v", l.failed(0), l.State("0"))
		}
	})
}

// Requests that do no better elsewhere cost one small trial, and become normal.
func TestChangedTrafficStays(t *testing.T) {
	for name, change := range map[string]func(*loop){
		"polls":         func(l *loop) { l.servers[0].polls = 0.15 },
		"heavy":         func(l *loop) { l.servers[0].heavy = 0.8 },
		"shared poison": func(l *loop) { l.clients, l.servers[0].poison = 1, 5 },
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{10, 10, 10}, func(t *testing.T, l *loop) {
				l.run(60)
				change(l)
				if l.run(120); l.away(0) > 0.1 || l.away(1)+l.away(2) > 0 {
					t.Errorf("%.3f, %.3f and %.3f of the requests moved", l.away(0), l.away(1), l.away(2))
				}
				if l.run(1800); l.moved() > 0.005 {
					t.Errorf("%.4f of the requests moved later", l.moved())
				}
				l.servers[0].errors = 1
				l.run(20)
				l.run(60)
				l.wantFailedBelow(0, 0.2)
			})
		})
	}
}

func TestRegionalSessions(t *testing.T) {
	for name, tt := range map[string]struct {
		sessions float64
		fault    func(*server)
		seconds  int
	}{
		"deploy":       {1, func(s *server) { s.errors = 1 }, 4},
		"outage":       {1, func(s *server) { s.errors = 1 }, 60},
		"some errors":  {1, func(s *server) { s.errors = 0.3 }, 60},
		"hang":         {1, func(s *server) { s.hangs = 1 }, 60},
		"half of them": {0.5, func(s *server) { s.errors = 1 }, 60},
		"slow":         {0.3, func(s *server) { s.latency *= 20 }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{10, 10, 10}, func(t *testing.T, l *loop) {
				s := l.servers[0]
				s.sessions = tt.sessions
				l.run(30)
				tt.fault(s)
				if l.run(tt.seconds); tt.seconds > 0 && l.failed(0) > max(s.errors, s.hangs)+0.1 {
					t.Errorf("%.3f of the requests fail during the fault", l.failed(0))
				}
				s.errors, s.hangs = 0, 0
				l.run(15)
				l.run(60)
				l.wantFailedBelow(0, 0.05)
			})
		})
	}
}

func TestColdCacheRefills(t *testing.T) {
	eachSeed(t, []float64{8, 8}, func(t *testing.T, l *loop) {
		l.everywhere(func(s *server) { s.cached, s.latency = map[int]bool{}, 10*time.Millisecond })
		l.run(600)
		clear(l.servers[0].cached)
		l.run(70)
		if l.run(15); l.away(0) > 0.4 {
			t.Errorf("%.2f of the requests still move, in the state %+v", l.away(0), l.State("0"))
		}
		l.wantHomeAfter(0)
	})
}

func TestSlowPeerLosesRequestsUntilThatIsNormal(t *testing.T) {
	eachSeed(t, []float64{20, 20}, func(t *testing.T, l *loop) {
		l.run(60)
		l.servers[0].latency *= 20
		l.run(20)
		if l.run(60); l.away(0) < 0.55 {
			t.Errorf("only %.2f of the requests move", l.away(0))
		}
		l.wantHomeAfter(3600)
	})
}

func TestTriesTheNextDestination(t *testing.T) {
	for name, tt := range map[string]struct {
		rates  []float64
		change func([]*server)
	}{
		"neighbor fails too":   {[]float64{20, 20, 20}, func(s []*server) { s[1].errors = 1 }},
		"neighbor hangs":       {[]float64{20, 20, 20}, func(s []*server) { s[1].hangs = 1 }},
		"third is idle":        {[]float64{20, 20, 0}, func(s []*server) { s[1].errors = 1 }},
		"idle neighbor fails":  {[]float64{20, 0, 20}, func(s []*server) { s[1].errors = 1 }},
		"idle neighbor hangs":  {[]float64{20, 0, 20}, func(s []*server) { s[1].hangs = 1 }},
		"neighbor rejects":     {[]float64{20, 20, 20}, func(s []*server) { s[1].rejects = true }},
		"neighbor lacks data":  {[]float64{20, 20, 20}, func(s []*server) { s[1].failsGuest = true }},
		"neighbor has no room": {[]float64{20, 20, 20}, func(s []*server) { s[1].capacity, s[1].overload = 24, Rejected }},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, tt.rates, func(_ *testing.T, l *loop) {
				l.run(30)
				l.servers[0].errors = 1
				tt.change(l.servers)
				l.run(30)
				l.run(120)
				l.wantFailedBelow(0, 0.03)
			})
		})
	}
}

func TestDestinationIsNotOverloaded(t *testing.T) {
	for name, overload := range map[string]Result{"503": Failed, "429": Rejected} {
		for room, capacity := range map[string]int{"none": 21, "some": 28, "much": 35} {
			t.Run(name+"/"+room, func(t *testing.T) {
				eachSeed(t, []float64{20, 20}, func(_ *testing.T, l *loop) {
					l.servers[1].capacity, l.servers[1].overload = capacity, overload
					l.run(30)
					l.servers[0].errors = 1
					l.run(600)
					l.wantFailedBelow(1, 0.015)
				})
			})
		}
	}
}

func TestReducedCapacityIsUsed(t *testing.T) {
	eachSeed(t, []float64{100, 100}, func(_ *testing.T, l *loop) {
		l.run(30)
		l.servers[0].capacity, l.servers[0].overload = 50, Failed
		l.run(20)
		l.run(300)
		l.wantFailedBelow(0, 0.03)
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
			eachSeed(t, []float64{20, 20, 20}, func(_ *testing.T, l *loop) {
				l.run(30)
				l.servers[tt.first].errors, l.servers[tt.first].confined = tt.errors, tt.confined
				l.run(60)
				l.servers[tt.second].errors = 1
				l.run(20)
				l.run(60)
				l.wantFailedBelow(0, 0.03)
			})
		})
	}
}

func TestTrafficReturnsInSilence(t *testing.T) {
	eachSeed(t, []float64{10, 10}, func(t *testing.T, l *loop) {
		l.servers[0].errors = 1
		if l.run(60); l.State("0").Phase != Avoided {
			t.Fatalf("got %+v, want it avoided", l.State("0"))
		}
		l.servers[0].errors = 0
		l.everywhere(func(s *server) { s.rate = 0.02 })
		if l.run(180); l.State("0").Moves() {
			t.Errorf("got %+v, want all requests back", l.State("0"))
		}
	})
}

func TestUntestedDecisionDoesNotTakeEffect(t *testing.T) {
	eachSeed(t, []float64{10, 10}, func(t *testing.T, l *loop) {
		l.options.DryRun, l.servers[0].errors = true, 1
		if l.run(30); l.State("0").Phase != Avoided {
			t.Errorf("got %+v, want a proposal to avoid it", l.State("0"))
		}
		l.options.DryRun = false
		if l.run(1); l.State("0").Phase == Avoided {
			t.Errorf("got %+v, want a trial first", l.State("0"))
		}
	})
}

func TestLastPeerIsReleased(t *testing.T) {
	var d Detector
	now := time.Unix(1e9, 0)
	d.Restore(now, "a", State{Phase: Avoided, Cause: Errors}, 0)
	if d.Step(now, []Observation{{Name: "a"}}, Options{}); d.State("a").Share() != 1 {
		t.Errorf("got %+v, want all requests back", d.State("a"))
	}
}

// TestHealthyWeek changes the rate, the mix and the latency of each server every few minutes, and
// adds short bursts of errors.
func TestHealthyWeek(t *testing.T) {
	longtest.Mark(t)
	for seed := range *weeks {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			testHealthyWeek(t, newLoop(t, uint64(seed), []float64{0, 0, 0}))
		})
	}
}

func testHealthyWeek(t *testing.T, l *loop) {
	var all Ratio
	for l.clock.Sub(l.start) < 7*24*time.Hour {
		for i, s := range l.servers {
			hour := (int(l.clock.Sub(l.start).Hours()) + 8*i) % 24
			vary := func(usual float64) float64 { return usual * (0.5 + l.rng.Float64()) }
			s.rate = vary([]float64{0.05, 2, 8, 4}[hour/6])
			s.latency = time.Duration(vary(float64(20*time.Millisecond) * float64(1+4*i)))
			s.errors, s.polls, s.heavy, s.notFound = vary(0.005), vary(0.07*float64(i)), vary(0.1), vary(0.05)
		}
		count := func(seconds int) {
			l.run(seconds)
			l.everywhere(func(s *server) { all = all.plus(Ratio{s.away, s.own}) })
		}
		count(60 + l.rng.IntN(600))
		l.servers[l.rng.IntN(len(l.servers))].errors = l.rng.Float64()
		count(1)
	}
	if t.Logf("%.4f%% of %.0f requests moved", 100*all.Rate(), all.Of); all.Rate() >= 0.001 {
		t.Error("want less than 0.1%")
	}
}
