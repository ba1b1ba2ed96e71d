package healthprobe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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
	wait := q.enqueue(3 * time.Millisecond)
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

// Scheduled probes take 60 % of the server's time, and it stalls once for less than their timeout.
func TestProbesDoNotOverloadASlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, downs := &queueProber{}, 0
		m, err := New(Options{
			Node: "a", Location: "a", Prober: server, Concurrency: MaxConcurrency, Logger: slog.New(slog.DiscardHandler),
			Changed: func(c Transition) {
				if c.New == routing.Down {
					downs++
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		check := with(tcpCheck(5*time.Second, 3*time.Second, 2), func(c *Check) { c.FastInterval = 500 * time.Millisecond })
		var targets []Target
		for i := range 1000 {
			targets = append(targets, Target{ID: TargetID(fmt.Sprint(i)), Host: "a.test", Check: check})
		}
		err = errors.Join(m.SetTargets(targets), m.Start())
		pass(20 * time.Second)
		server.enqueue(2 * time.Second)
		pass(40 * time.Second)
		if err = errors.Join(err, m.Shutdown(t.Context())); err != nil || downs > 0 || server.enqueue(0) > time.Second {
			t.Errorf("got error %v, %d outages and a queue of %v, want none", err, downs, server.enqueue(0))
		}
	})
}
