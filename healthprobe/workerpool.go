package healthprobe

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxUnpacedJobs = 32
	pacedBatch     = 8 // jobs that are started before other goroutines get their turn
	maxIdleWorkers = 32
)

// workerPool owns the goroutines of a Monitor.
//
// Go has no priorities. If thousands of probes began together, gossip, queries and the admin API would wait
// behind all of their handshakes. A fixed limit would not work, because the probes of a lost region only wait.
// So beyond maxUnpacedJobs, jobs start in order, and only as fast as the process has CPU time for them.
type workerPool struct {
	wg   sync.WaitGroup
	quit chan struct{} // closed by Shutdown
	jobs chan func()   // to the idle workers
	idle atomic.Int32

	monitor *sync.Mutex // Monitor.mu

	mu      sync.Mutex
	running int
	waiting []waitingJob
	pacing  bool
}

type waitingJob struct {
	run   func()
	since time.Time
}

// Delay returns how long probes currently wait for CPU time.
func (m *Monitor) Delay() time.Duration {
	p := &m.workers
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		return 0
	}
	return time.Since(p.waiting[0].since)
}

// submit runs or queues a job, and may use the calling goroutine for that. An urgent job is never queued.
// The caller keeps wg above zero until the job has run.
func (p *workerPool) submit(job func(), urgent bool) {
	p.wg.Add(1)
	defer p.wg.Done()
	p.mu.Lock()
	if urgent || p.running < maxUnpacedJobs && len(p.waiting) == 0 {
		p.running++
		p.mu.Unlock()
		if !p.handOver(job) {
			p.serve(job)
		}
		return
	}
	wasPacing := p.pacing
	p.waiting, p.pacing = append(p.waiting, waitingJob{job, time.Now()}), true
	p.mu.Unlock()
	if !wasPacing {
		p.pace()
	}
}

// pace starts the waiting jobs. After each batch, it lets all other goroutines run first.
func (p *workerPool) pace() {
	for rested := time.Now(); ; runtime.Gosched() {
		for range pacedBatch {
			p.monitor.Lock() // otherwise the jobs would pile up there, and then all continue together
			p.mu.Lock()
			job := p.dequeue()
			p.pacing = job != nil
			p.mu.Unlock()
			p.monitor.Unlock()
			if job == nil {
				return
			}
			if !p.handOver(job) {
				p.wg.Go(func() { p.serve(job) })
			}
		}
		if time.Since(rested) > time.Millisecond { // the runtime rarely polls the network while it has other work
			time.Sleep(time.Millisecond)
			rested = time.Now()
		}
	}
}

// dequeue returns the first waiting job, or nil. The caller holds mu, and has to run the job.
func (p *workerPool) dequeue() (job func()) {
	if len(p.waiting) > 0 {
		job, p.waiting[0], p.waiting = p.waiting[0].run, waitingJob{}, p.waiting[1:]
		p.running++
	}
	return job
}

// handOver passes a job to an idle worker, if there is one. Growing the stack of a new goroutine would add
// a fifth to the cost of a probe.
func (p *workerPool) handOver(job func()) bool {
	select {
	case p.jobs <- job:
		return true
	default:
		return false
	}
}

// serve runs a job, and then others for as long as this worker is needed.
func (p *workerPool) serve(job func()) {
	for job != nil {
		job()
		job = nil
		p.mu.Lock()
		if p.running--; p.running < maxUnpacedJobs {
			job = p.dequeue()
		}
		p.mu.Unlock()
		if job == nil {
			job = p.awaitJob()
		}
	}
}

// awaitJob returns nil if enough workers are idle, or after Shutdown.
func (p *workerPool) awaitJob() (job func()) {
	defer p.idle.Add(-1)
	if p.idle.Add(1) <= maxIdleWorkers {
		select {
		case job = <-p.jobs:
		case <-p.quit:
		}
	}
	return job
}
