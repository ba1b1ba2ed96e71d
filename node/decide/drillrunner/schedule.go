package drillrunner

import (
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/node/base/members"
)

// scheduleGrace is how late a scheduled drill may still start.
const scheduleGrace = 2 * time.Minute

// retryEvery is how often a scheduled drill that was refused is retried.
const retryEvery = 5 * time.Second

// StandInAfter is how overdue a scheduled drill must be before a node other than the
// primary starts it.
const StandInAfter = 25 * time.Second

// StartDue starts the scheduled drills that are due. Normally the primary starts them.
// If it is unreachable, the longest-running node does. Each occurrence has
// a fixed ID, so starting it twice has no effect.
func (d *Runner) StartDue(now time.Time) {
	l := d.opts.Snapshots.Load()
	if l == nil {
		return
	}
	for _, s := range l.Service.Drills {
		start, due := s.Due(now, scheduleGrace)
		if !due || !d.Starts(now.Sub(start)) {
			continue
		}
		spec := s.At(start)
		if try, first := d.shouldTry(spec, now); try && !l.DrillStarted(spec) {
			d.opts.Group.Go(func() { d.startScheduled(spec, s.Blocked, s.ScalingWait(now), first) })
		}
	}
}

// attempt records the last attempt to start a scheduled drill.
type attempt struct {
	id string
	at time.Time
}

// shouldTry reports whether to try to start a drill now, and whether this is the first
// attempt. A refused drill is retried, because the cause may go away within
// scheduleGrace.
func (d *Runner) shouldTry(s drill.Spec, now time.Time) (try, first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.tried[s.Schedule]
	first = last.id != s.ID
	if d.find(s.ID) != nil || !first && now.Sub(last.at) < retryEvery {
		return false, false
	}
	d.tried[s.Schedule] = attempt{s.ID, now}
	return true, first
}

func (d *Runner) startScheduled(spec drill.Spec, blocked []drill.Interval, wait time.Duration, first bool) {
	if _, busy := d.starting.LoadOrStore(spec.ID, true); busy {
		return
	}
	defer d.starting.Delete(spec.ID)
	began := time.Now()
	if _, err := d.startDrill(d.opts.Group.Context(), spec, termsOf(spec.By, spec.Reason), blocked, wait); err != nil && (first || time.Since(began) > retryEvery) {
		d.opts.Logger.Warn("scheduled drill not started", "drill", spec.ID, "error", err)
		d.event(&spec, api.Event{Kind: catalogue.DrillBlocked}, "scheduled drill %s is due but could not start yet: %v", spec.Schedule, err)
	}
}

// Starts reports whether this node is responsible for starting a scheduled drill that
// is overdue by the given time.
func (d *Runner) Starts(overdue time.Duration) bool {
	primary, gossip := d.opts.Primary(), d.opts.Peers.Gossip()
	if primary == d.opts.Peers.ID() {
		return true
	}
	if overdue < StandInAfter || gossip[primary].State == cluster.Alive {
		return false
	}
	ids := d.opts.Owners.Candidates(members.WholeCluster, func(n members.Registration, r members.Report) bool {
		return n.State == intent.Active && r.Hash != ""
	})
	return len(ids) > 0 && ids[0] == d.opts.Peers.ID()
}
