package healthprobe

import (
	"log/slog"
	"time"

	"meridian/internal/await"
	"meridian/internal/backoff"
	"meridian/routing"
)

// notifier holds the changes that have not been reported yet.
type notifier struct {
	log     *slog.Logger
	changed chan struct{} // signals Monitor.reportChanges; capacity 1
	pending []Transition  // guarded by Monitor.mu
}

// queueForLog adds a change to the next report. The lock is held.
func (n *notifier) queueForLog(change Transition) {
	if len(n.pending) >= 2*MaxTargets {
		n.pending = n.pending[1:]
	}
	n.pending = append(n.pending, change)
	n.wake()
}

// wake requests a report.
func (n *notifier) wake() {
	await.Signal(n.changed)
}

// reportChanges reports changes, outside the lock, as fast as pace allows.
func (m *Monitor) reportChanges() {
	var seen reported
	var pace pace
	for {
		select {
		case <-m.workers.quit:
			return
		case <-m.notifier.changed:
		}
		targets := m.report(&seen)
		pace.every = max(notifyEvery, time.Duration(targets)*notifyPerTarget)
		if !backoff.Sleep(m.workers.quit, pace.pause(time.Now())) {
			return
		}
	}
}

// pace rate-limits reports. It allows a burst of notifyBurst, and then waits until the
// average is back to its limit. A single change is reported without delay, while
// thousands of changes result in at most two reports per second.
type pace struct {
	every time.Duration
	due   time.Time // when the reports so far would have gone at that rate
}

// pause returns how long to wait after a report made at now.
func (p *pace) pause(now time.Time) time.Duration {
	if p.due.Before(now) {
		p.due = now
	}
	p.due = p.due.Add(p.every)
	if owed := p.due.Sub(now); owed >= notifyBurst*p.every {
		return owed
	}
	return 0
}

// reported is the state of this prober that was last logged.
type reported struct {
	isolated bool
	epoch    uint64
}

// report logs the changes and passes the row to the owner.
func (m *Monitor) report(seen *reported) (targets int) {
	m.mu.Lock()
	row, changes := m.row(time.Now()), m.notifier.pending
	m.notifier.pending = nil
	now := reported{isolated: m.self.isolated, epoch: m.epoch}
	m.mu.Unlock()
	m.logSelf(*seen, now)
	*seen = now
	for _, c := range changes {
		m.notifier.logChange(c)
	}
	m.opt.Notify(row)
	return len(row.Entries)
}

func (m *Monitor) logSelf(was, is reported) {
	if is.epoch != was.epoch {
		m.opt.Logger.Warn("process was paused, probe results discarded", "pauses", is.epoch)
	}
	switch {
	case is.isolated && !was.isolated:
		m.opt.Logger.Warn("prober isolated, keeping verdicts", "references", m.References())
	case was.isolated && !is.isolated:
		m.opt.Logger.Info("prober isolation ended")
	}
}

func (n *notifier) logChange(c Transition) {
	log := n.log.Info
	if c.New == routing.Down {
		log = n.log.Warn
	}
	if c.Addr.IsValid() {
		log("address health changed", "target", c.Target, "address", c.Addr, "old", c.Old, "new", c.New, "reason", c.Reason, "detail", c.Detail)
		return
	}
	log("target health changed", "target", c.Target, "old", c.Old, "new", c.New,
		"reason", c.Reason, "detail", c.Detail, "first_probe", c.First, "count", c.Count)
}
