package drillrunner

import (
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/drill"
)

// scheduleGrace is how late a scheduled drill may still start.
const scheduleGrace = 2 * time.Minute

// retryEvery is how often a scheduled drill that was refused is tried again.
const retryEvery = 5 * time.Second

// StandInAfter is how long after its time another node starts a scheduled
// drill, if the writer of the plan has not.
const StandInAfter = 20 * time.Second

// StartDue starts the scheduled drills that are due. The writer of the plan
// does that; if it does not, the first reachable node. Each start has one id,
// so that a second start changes nothing.
func (d *Drills) StartDue(now time.Time) {
	l := d.current.Load()
	if l == nil {
		return
	}
	for _, s := range l.Service.Drills {
		start, due := s.Due(now, scheduleGrace)
		if !due || !d.Starts(now.Sub(start)) {
			continue
		}
		spec := s.At(start)
		if try, first := d.due(spec, now); try && !l.Drilled(spec) {
			d.Spawn(func() { d.startScheduled(spec, s.Blocked, first) })
		}
	}
}

// attempt is when a scheduled drill was last tried.
type attempt struct {
	id string
	at time.Time
}

// due reports whether to try a drill now, and whether for the first time. It is
// retried because what blocked it may end while it may still start.
func (d *Drills) due(s drill.Spec, now time.Time) (try, first bool) {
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

func (d *Drills) startScheduled(spec drill.Spec, blocked []drill.Interval, first bool) {
	if _, err := d.startDrill(d.Running(), spec, termsOf(spec.By, spec.Reason), blocked); err != nil && first {
		d.Log.Warn("scheduled drill not started", "drill", spec.ID, "error", err)
		d.Journal.Event("drill_blocked", "drill/"+spec.ID, "%s is due and did not start yet: %v", spec.Schedule, err)
	}
}

// Starts reports whether this node has to start a drill that has been overdue
// for a while.
func (d *Drills) Starts(overdue time.Duration) bool {
	writer, gossip := d.plans.Writer(), d.members.Gossip()
	if writer == d.members.Replicas.Id() {
		return true
	}
	if overdue < StandInAfter || gossip[writer].State == cluster.Alive {
		return false
	}
	var alive []cluster.NodeID
	for _, r := range d.members.Registered() {
		if r.State == intent.Active && gossip[r.ID].State == cluster.Alive {
			alive = append(alive, r.ID)
		}
	}
	return len(alive) > 0 && slices.Min(alive) == d.members.Replicas.Id()
}
