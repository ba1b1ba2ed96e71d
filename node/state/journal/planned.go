package journal

import (
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// A target that goes down because of planned work has not failed, and neither has one that is about to return
// after that work. It becomes a failure if it stays down.

// DuringPlannedWork is added to the texts about such a target.
const DuringPlannedWork = ", as expected during planned work"

// plannedTarget is a target that went down during planned work.
type plannedTarget struct {
	at   time.Time // when the work last explained its health status, or when it returned
	down bool
}

// disabledSince reports whether anything has been disabled since a target may have stopped working. The operator has
// then probably reacted to its failure. firstProbe is the first that has failed, or nil if another node has sent it.
func disabledSince(l *snapshot.Live, m *configs.Monitor, firstProbe *time.Time) bool {
	round := m.Check.Interval + m.Check.Timeout
	since := time.Duration(m.Check.Tolerated+2) * round
	if firstProbe != nil {
		since = time.Since(*firstProbe) + round
	}
	for _, e := range l.Outcome.Effective {
		if e.By != nil && e.By.Off() && e.By.Age+time.Since(l.Folded) < since {
			return true
		}
	}
	return false
}

// trackPlanned reports whether the new health status of a target belongs to planned work.
func (j *Journal) trackPlanned(l *snapshot.Live, id healthprobe.TargetID, to routing.Health, firstProbe *time.Time) bool {
	m := l.Index.Monitor[id]
	expected := to == routing.Down && m != nil && l.ExpectedDown(m) && (l.FailsOnPurpose(m) || !disabledSince(l, m, firstProbe))
	j.mu.Lock()
	defer j.mu.Unlock()
	returns := j.planned[id].down && to != routing.Down
	if delete(j.planned, id); expected || returns {
		j.planned[id] = plannedTarget{time.Now(), expected}
	}
	return expected || returns
}

// IsPlanned reports whether a target went down during planned work, and is not overdue or has only just returned.
func (j *Journal) IsPlanned(id healthprobe.TargetID) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, planned := j.planned[id]
	return planned
}

// RecordOverdue records the failure of the targets that have not returned after planned work. Call it periodically.
func (j *Journal) RecordOverdue(l *snapshot.Live) {
	var overdue []healthprobe.TargetID
	j.mu.Lock()
	now := time.Now() // with the lock held, so that the events are dated before a concurrent recovery
	for id, p := range j.planned {
		switch m := l.Index.Monitor[id]; {
		case m == nil:
			delete(j.planned, id)
		case p.down && l.ExpectedDown(m):
			j.planned[id] = plannedTarget{now, true}
		case now.Sub(p.at) > snapshot.RecoveryTime(m)+catchUpTime:
			if delete(j.planned, id); p.down {
				overdue = append(overdue, id)
			}
		}
	}
	j.mu.Unlock()
	for _, id := range overdue {
		j.Record(api.Event{
			At: now, Kind: catalogue.TargetDown, Subject: "target/" + string(id),
			Text: fmt.Sprintf("%s is still down, although the planned work has ended", id),
		})
	}
}
