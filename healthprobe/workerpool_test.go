package healthprobe

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"meridian/internal/testing/clocktest"
)

// TestWaitingJobsDoNotDelayOthers starts many jobs that block, as the probes of a lost region do.
func TestWaitingJobsDoNotDelayOthers(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		const jobs = 100 * maxUnpacedJobs
		p := &workerPool{jobs: make(chan func()), quit: make(chan struct{}), monitor: new(sync.Mutex)}
		var started atomic.Int32
		for round := range int32(2) {
			release := make(chan struct{})
			for range jobs {
				go p.submit(func() {
					started.Add(1)
					<-release
				}, false)
			}
			if synctest.Wait(); started.Load() != (round+1)*jobs {
				t.Errorf("round %d: %d jobs have started, want %d", round, started.Load(), (round+1)*jobs)
			}
			close(release)
			if synctest.Wait(); p.running != 0 || p.pacing || p.idle.Load() > maxIdleWorkers {
				t.Errorf("round %d: got %d running jobs and %d idle workers", round, p.running, p.idle.Load())
			}
		}
		close(p.quit)
		p.wg.Wait()
	})
}

func TestUrgentJobPassesTheQueue(t *testing.T) {
	m := &Monitor{}
	p := &m.workers
	*p = workerPool{jobs: make(chan func()), quit: make(chan struct{}), monitor: &m.mu, running: maxUnpacedJobs, pacing: true}
	close(p.quit)
	var order []string
	p.submit(func() { order = append(order, "ordinary") }, false)
	p.submit(func() { order = append(order, "urgent") }, true)
	if len(order) != 1 || order[0] != "urgent" || m.Delay() <= 0 {
		t.Errorf("got %q and a delay of %v, want only the urgent job, and a delay", order, m.Delay())
	}
}
