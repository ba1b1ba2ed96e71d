package healthprobe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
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
	cost time.Duration // of one probe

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
	wait := q.enqueue(q.cost)
	r := Result{At: time.Now(), Reason: ReasonOK, Answered: true, Phases: Phases{Total: min(wait, t.Check.Timeout)}}
	if wait > t.Check.Timeout {
		r.Reason = ReasonTimeoutHeaders
	}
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
	var all []Target
	for i := range targets {
		all = append(all, Target{ID: TargetID(fmt.Sprint(i)), Host: "a.test", Check: check})
	}
	for i := range nodes {
		m, err := New(Options{
			Node: fmt.Sprint("n", i), Location: "a", Prober: s, Concurrency: MaxConcurrency,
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
	return s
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

// A stall that exceeds the timeout looks like a lost server, so it gets all fast probes.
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
	m := &Monitor{slots: make(chan struct{}, MaxConcurrency), slowShare: 1}
	for range congestedProbes + 1 {
		m.enter(t.Context())
	}
	ofGateway := Check{Gateway: true}
	for target, want := range map[*Target]bool{
		{ID: "server"}: false,
		{ID: "gateway", Check: ofGateway, Node: "a"}:               true,
		{ID: "pools of a service", Check: ofGateway, Service: "s"}: true,
		{ID: "own check of a service", Check: ofGateway}:           false,
	} {
		if got := m.mayOverlap(&watch{target: *target}, 1); got != want {
			t.Errorf("%s: got overlapping probes %v, want %v", target.ID, got, want)
		}
	}
}

func TestCrowdedProbesDetectJustAsFast(t *testing.T) {
	run(t, Options{Concurrency: MaxConcurrency}, initCheck(), 1, func(b *bubble) {
		pass(time.Minute)
		b.untilProbe()
		for range crowdedProbes + 1 {
			b.slots <- struct{}{}
		}
		began, before := time.Now(), len(b.startsOf("t0"))
		b.set(ReasonTimeoutConnect, "t0")
		b.Suspect("t0")
		pass(6100 * time.Millisecond)
		if changes, probes := b.after("t0", began), len(b.startsOf("t0"))-before; len(changes) != 1 || probes != 3 {
			t.Errorf("got %+v after %d probes, want it down after 3", changes, probes)
		}
	})
}
