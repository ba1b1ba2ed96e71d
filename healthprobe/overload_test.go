package healthprobe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// A probe that has waited for the lock reports an old time. Taking that for a pause would probe all
// targets again, and so cause the next wait.
func TestOldTimeIsNoPause(t *testing.T) {
	run(t, Options{}, initCheck(), 1, func(b *bubble) {
		pass(time.Minute)
		b.Monitor.mu.Lock()
		b.beat(time.Now().Add(-2 * freezeGap))
		b.Monitor.mu.Unlock()
		if pass(time.Minute); b.currentEpoch() != 0 {
			t.Error("got a pause, want none")
		}
	})
}

// queueProber is a server that handles one probe at a time, even if that has been given up.
type queueProber struct {
	cost  time.Duration // of one probe
	limit time.Duration // if the queue is longer, probes are dropped; 0 is no limit

	mu   sync.Mutex
	free time.Time
}

func (q *queueProber) enqueue(work time.Duration) (wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	wait = max(0, time.Until(q.free)) + work
	q.free = time.Now().Add(wait)
	return wait
}

func (q *queueProber) Probe(ctx context.Context, t Target) Result {
	if q.limit > 0 && q.enqueue(0) > q.limit {
		return waitFor(ctx, Result{At: time.Now(), Reason: ReasonTimeoutHeaders, Phases: Phases{Total: t.Check.Timeout}})
	}
	wait := q.enqueue(q.cost)
	r := Result{At: time.Now(), Reason: ReasonOK, Answered: true, Phases: Phases{Total: min(wait, t.Check.Timeout)}}
	if wait > t.Check.Timeout {
		r.Reason = ReasonTimeoutHeaders
	}
	return waitFor(ctx, r)
}

// waitFor returns a result after the time that its probe takes.
func waitFor(ctx context.Context, r Result) Result {
	select {
	case <-time.After(r.Phases.Total):
	case <-ctx.Done():
		r.Reason = ReasonCanceled
	}
	return r
}

// busyServer is a server with many targets, and the nodes that probe them.
type busyServer struct {
	queueProber
	outages, down atomic.Int64
}

func (s *busyServer) count(c Transition) {
	if c.New == routing.Down {
		s.outages.Add(1)
		s.down.Add(1)
	} else if c.Old == routing.Down {
		s.down.Add(-1)
	}
}

// startBusyServer starts nodes whose scheduled probes take a percentage of the server's time.
func startBusyServer(t *testing.T, check Check, nodes, targets, percent int) *busyServer {
	t.Helper()
	s := &busyServer{}
	s.cost = time.Duration(int64(check.Interval) * int64(percent) / int64(100*nodes*targets))
	s.startNodes(t, s, check, nodes, targets)
	return s
}

func (s *busyServer) startNodes(t *testing.T, prober Prober, check Check, nodes, targets int) {
	t.Helper()
	var all []Target
	for i := range targets {
		all = append(all, Target{ID: TargetID(fmt.Sprint(i)), Host: "a.test", Check: check})
	}
	for i := range nodes {
		m, err := New(Options{
			Node: fmt.Sprint("n", i), Location: "a", Prober: prober, Concurrency: MaxConcurrency,
			Logger: slog.New(slog.DiscardHandler), Changed: s.count,
		})
		if err == nil {
			err = errors.Join(m.SetTargets(all), m.Start())
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := m.Shutdown(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
}

func overlappingCheck(interval, timeout time.Duration) Check {
	return with(tcpCheck(interval, timeout, 2), func(c *Check) { c.FastInterval = 500 * time.Millisecond })
}

// Scheduled probes take 60 % of the server's time, and it stalls once for less than their timeout.
func TestProbesDoNotOverloadASlowServer(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		server := startBusyServer(t, overlappingCheck(5*time.Second, 3*time.Second), 1, 1000, 60)
		pass(20 * time.Second)
		server.enqueue(2 * time.Second)
		pass(40 * time.Second)
		if outages, queue := server.outages.Load(), server.enqueue(0); outages > 0 || queue > time.Second {
			t.Errorf("got %d outages and a queue of %v, want none", outages, queue)
		}
	})
}

func TestFirstProbesAreSpread(t *testing.T) {
	const targets, interval = 1000, 10 * time.Second
	run(t, Options{}, tcpCheck(interval, time.Second, 3), targets, func(b *bubble) {
		count := func() (probes, probed int) {
			for i := range targets {
				probes, probed = probes+len(b.startsOf(target(i))), probed+min(1, len(b.startsOf(target(i))))
			}
			return probes, probed
		}
		pass(firstSpread)
		if probes, _ := count(); probes > targets/3 {
			t.Errorf("got %d probes in the first %v, want about the usual %d", probes, firstSpread, targets/5)
		}
		pass(interval - firstSpread)
		if _, probed := count(); probed != targets {
			t.Errorf("%d of %d targets were probed within an interval", probed, targets)
		}
	})
}

func TestFirstProbesDoNotOverloadABusyServer(t *testing.T) {
	for _, check := range []Check{overlappingCheck(5*time.Second, 3*time.Second), initCheck()} {
		for _, percent := range []int{80, 90} {
			clocktest.Bubble(t, func(t *testing.T) {
				server := startBusyServer(t, check, 2, 600, percent)
				pass(time.Minute)
				if outages, queue := server.outages.Load(), server.enqueue(0); outages > 0 || queue > time.Second {
					t.Errorf("every %v at %d %%: got %d outages and a queue of %v, want none", check.Interval, percent, outages, queue)
				}
			})
		}
	}
}

// A stall that exceeds the timeout looks like a lost server.
func TestRecoveryFromALongStall(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		server := startBusyServer(t, overlappingCheck(5*time.Second, 3*time.Second), 2, 500, 80)
		pass(30 * time.Second)
		server.enqueue(8 * time.Second)
		pass(10 * time.Second)
		if down := server.down.Load(); down != 1000 {
			t.Errorf("got %d targets down after the stall, want 1000", down)
		}
		pass(4 * time.Minute)
		if down, outages := server.down.Load(), server.outages.Load(); down > 0 || outages != 1000 {
			t.Errorf("got %d targets down after %d outages, want 0 after 1000", down, outages)
		}
	})
}

func TestCongestionDoesNotDelayGateways(t *testing.T) {
	ofGateway := Check{Gateway: true, FastInterval: time.Second}
	for cause, congest := range map[string]func(*congestion){
		"node": func(m *congestion) {
			for range manyProbes + 1 {
				m.slots <- struct{}{}
			}
			m.late = time.Now()
		},
		"server": func(m *congestion) {
			for i := range manySuspects {
				s := m.joinBacklog(&watch{target: Target{ID: TargetID(fmt.Sprint(i)), Check: ofGateway}}, time.Now())
				s.joinSample()
			}
		},
	} {
		for target, want := range map[*Target]bool{
			{ID: "server", Check: Check{FastInterval: time.Second}}:    false,
			{ID: "gateway", Check: ofGateway, Node: "a"}:               true,
			{ID: "pools of a service", Check: ofGateway, Service: "s"}: true,
			{ID: "own check of a service", Check: ofGateway}:           false,
		} {
			clocktest.Bubble(t, func(t *testing.T) {
				m := &congestion{
					mu:    new(sync.Mutex),
					slots: make(chan struct{}, MaxConcurrency), backlogs: map[netip.AddrPort]*backlog{},
				}
				congest(m)
				c := confirmation{suspect: m.joinBacklog(&watch{target: *target}, time.Now()), running: 1}
				if got := c.admit(); got != want {
					t.Errorf("busy %s, %s: got overlapping probes %v, want %v", cause, target.ID, got, want)
				}
			})
		}
	}
}

// However many targets of a server hang, each is detected as quickly as if it were the only one.
func TestCrowdedProbesDetectJustAsFast(t *testing.T) {
	const targets = 300
	for _, hanging := range []int{1, manySuspects, manySuspects + 1, targets / 2, targets - 1, targets} {
		run(t, Options{Concurrency: MaxConcurrency}, initCheck(), targets, func(b *bubble) {
			pass(time.Minute)
			began, probes := time.Now(), 0
			for i := range hanging {
				probes -= len(b.startsOf(target(i)))
				b.set(ReasonTimeoutHeaders, target(i))
				b.Suspect(target(i))
			}
			pass(6100 * time.Millisecond)
			for i := range hanging {
				probes += len(b.startsOf(target(i)))
				if changes := b.after(target(i), began); len(changes) != 1 {
					t.Errorf("%d hang: got the changes %+v of %s, want it down", hanging, changes, target(i))
				}
			}
			if hanging == targets && probes > 3*hanging {
				t.Errorf("%d hang: got %d probes, want at most 3 for each", hanging, probes)
			}
		})
	}
}

// lossyProber loses a percentage of the probes.
type lossyProber struct {
	mu      sync.Mutex
	percent int
	random  *rand.Rand
}

func (l *lossyProber) lose(percent int, during time.Duration) {
	l.mu.Lock()
	l.percent = percent
	l.mu.Unlock()
	pass(during)
}

func (l *lossyProber) Probe(ctx context.Context, t Target) Result {
	r := Result{At: time.Now(), Reason: ReasonOK, Answered: true, Phases: Phases{Total: 400 * time.Millisecond}}
	l.mu.Lock()
	if l.random.IntN(100) < l.percent {
		r.Reason, r.Phases.Total = ReasonTimeoutHeaders, t.Check.Timeout
	}
	l.mu.Unlock()
	return waitFor(ctx, r)
}

func TestCrowdedProbesTolerateLoss(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for percent, during := range map[int]time.Duration{10: time.Minute, 15: 20 * time.Second, 100: 5 * time.Second} {
		clocktest.Bubble(t, func(t *testing.T) {
			network, server := &lossyProber{random: rand.New(rand.NewPCG(1, 2))}, &busyServer{}
			server.startNodes(t, network, initCheck(), 1, 5000)
			network.lose(0, 10*time.Second)
			network.lose(percent, during)
			network.lose(0, 10*time.Second)
			if outages := server.outages.Load(); outages > 0 {
				t.Errorf("%d %% for %v: got %d outages, want none", percent, during, outages)
			}
		})
	}
}

// A stall that is shorter than the timeout takes nothing down. After any stall, the queue is gone
// in at most three times as long as without fast probes.
func TestFastProbesDoNotProlongAStall(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, targets := range []int{100, 400} {
		for _, percent := range []int{30, 60, 80} {
			for _, stall := range []time.Duration{4 * time.Second, 8 * time.Second, 20 * time.Second} {
				clocktest.Bubble(t, func(t *testing.T) {
					server := startBusyServer(t, initCheck(), 3, targets, percent)
					pass(90 * time.Second)
					server.enqueue(stall)
					pass(3 * stall * 100 / time.Duration(100-percent))
					outages, down, queue := server.outages.Load(), server.down.Load(), server.enqueue(0)
					if down > 0 || queue > time.Second || outages > 0 && stall < initCheck().Timeout {
						t.Errorf("%d targets at %d %%, stalled for %v: got %d outages, %d targets down and a queue of %v",
							targets, percent, stall, outages, down, queue)
					}
				})
			}
		}
	}
}

// A full listen queue drops some probes, so later ones overtake them although the server is overloaded.
func TestFastProbesDoNotKeepAQueueFull(t *testing.T) {
	longtest.MarkUnlessRace(t)
	const nodes, targets = 3, 400
	for _, percent := range []int64{60, 80} {
		for _, limit := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 3 * time.Second, 4 * time.Second} {
			clocktest.Bubble(t, func(t *testing.T) {
				server := &busyServer{}
				server.cost, server.limit = time.Duration(int64(initCheck().Interval)*percent/(100*nodes*targets)), limit
				server.startNodes(t, server, initCheck(), nodes, targets)
				pass(time.Minute)
				server.enqueue(4500 * time.Millisecond)
				pass(90 * time.Second)
				if down, queue := server.down.Load(), server.enqueue(0); down > 0 || queue > limit/2 {
					t.Errorf("%d %%, limit %v: got %d targets down and a queue of %v, want none", percent, limit, down, queue)
				}
			})
		}
	}
}

func TestLateTimerShowsOverload(t *testing.T) {
	run(t, Options{Concurrency: MaxConcurrency}, initCheck(), 1, func(b *bubble) {
		for range manyProbes + 1 {
			b.congestion.slots <- struct{}{}
		}
		w := &watch{target: Target{ID: "late", Check: initCheck()}}
		w.plan = newSchedule("n", "late", time.Minute, false, time.Now())
		s := b.congestion.joinBacklog(w, time.Now())
		for _, delay := range []time.Duration{0, 2 * lateTimer, lateTimer / 2} {
			pass(time.Minute)
			w.slot = time.Now().Add(-delay)
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			w.tracker = b.watches.byID["t0"].tracker
			b.probeOnce(ctx, w, time.Now(), false)
			if got, want := s.nodeOverloaded(), delay > lateTimer; got != want {
				t.Errorf("a timer is %v late: got overloaded %v, want %v", delay, got, want)
			}
		}
	})
}

// recoveringProber is a server that loses all requests for a while, and then has a latency.
// The targets whose names begin with 1 never respond again.
type recoveringProber struct {
	failsAt          time.Time
	silence, latency time.Duration
}

func (p recoveringProber) Probe(ctx context.Context, t Target) Result {
	r := Result{At: time.Now(), Reason: ReasonOK, Answered: true}
	switch since := time.Since(p.failsAt); {
	case since < 0:
	case since < p.silence, t.ID[0] == '1':
		r.Reason, r.Phases.Total = ReasonTimeoutHeaders, t.Check.Timeout
	default:
		r.Phases.Total = p.latency
	}
	return waitFor(ctx, r)
}

// Sparing a server takes no healthy target down, and delays the detection of the others by less than a timeout.
func TestPartialRecoveryOfAServer(t *testing.T) {
	const targets, dead = 100, 11
	check := initCheck()
	usual := check.Interval + check.Timeout + time.Duration(check.Tolerated+1)*check.FastInterval
	for silence := time.Duration(0); silence < check.Timeout; silence += time.Second {
		for latency := time.Millisecond; silence+latency < check.Timeout; latency += time.Second {
			clocktest.Bubble(t, func(t *testing.T) {
				server := busyServer{}
				server.startNodes(t, recoveringProber{time.Now().Add(20 * time.Second), silence, latency}, check, 1, targets)
				pass(20*time.Second + usual + check.Timeout)
				if outages, down := server.outages.Load(), server.down.Load(); outages != dead || down != dead {
					t.Errorf("silent for %v, then %v late: got %d outages and %d targets down, want %d",
						silence, latency, outages, down, dead)
				}
			})
		}
	}
}

// While a location's nodes are silent, its healthy server gets no extra probes, but its loss is detected quickly.
func TestSuspectedLocationWithManyTargets(t *testing.T) {
	const targets = 300
	run(t, Options{Concurrency: MaxConcurrency}, initCheck(), targets, func(b *bubble) {
		var ids []TargetID
		for i := range targets {
			ids = append(ids, target(i))
		}
		suspect := func(seconds int) {
			for range seconds {
				b.SuspectLocation(ids)
				pass(time.Second)
			}
		}
		pass(time.Minute)
		before := len(b.startsOf(ids[0]))
		suspect(10)
		if got := len(b.startsOf(ids[0])) - before; got != 1 {
			t.Errorf("got %d probes, want 1", got)
		}
		lost := time.Now()
		b.set(ReasonTimeoutHeaders, ids...)
		suspect(8)
		for _, id := range ids {
			if changes := b.after(id, lost); len(changes) != 1 {
				t.Errorf("got the changes %+v of %s, want it down", changes, id)
			}
		}
	})
}

// The limit depends on the number of suspected targets, and not on how many others their server has.
func TestFewSuspectsOnALargeServer(t *testing.T) {
	run(t, Options{Concurrency: MaxConcurrency}, initCheck(), 300, func(b *bubble) {
		pass(30 * time.Second)
		before := len(b.startsOf(target(0)))
		for range 5 {
			b.SuspectLocation([]TargetID{target(0), target(1)})
			pass(time.Second)
		}
		if got := len(b.startsOf(target(0))) - before; got < 5 {
			t.Errorf("got %d probes, want at least 5", got)
		}
	})
}

func TestStarvedNodeSendsOnlyScheduledProbes(t *testing.T) {
	run(t, Options{}, overlappingCheck(10*time.Second, 5*time.Second), 1, func(b *bubble) {
		suspect := func(seconds int) (probes int) {
			before := len(b.startsOf("t0"))
			for range seconds {
				b.Suspect("t0")
				pass(time.Second)
			}
			return len(b.startsOf("t0")) - before
		}
		b.Distrust(true)
		if got := suspect(3); got < 3 {
			t.Errorf("briefly slow: got %d probes, want one for each suspicion", got)
		}
		pass(time.Minute)
		b.set(ReasonTimeoutHeaders, "t0")
		if got := suspect(20); got != 2 {
			t.Errorf("starved: got %d probes, want the 2 scheduled ones", got)
		}
		b.set(ReasonOK, "t0")
		b.Distrust(false)
		if pass(time.Minute); suspect(10) < 10 {
			t.Error("recovered: got too few probes, want one for each suspicion")
		}
	})
}

func TestLateTimersStarve(t *testing.T) {
	var c congestion
	for i := range 3 {
		if c.starved() {
			t.Errorf("got starved after %d late ticks, want 3", i)
		}
		c.tick(time.Now(), time.Second, false)
	}
	if !c.starved() {
		t.Error("got not starved after 3 late ticks")
	}
}
