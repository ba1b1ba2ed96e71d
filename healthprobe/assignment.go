package healthprobe

import (
	"cmp"
	"slices"
	"time"

	"meridian/routing"
)

// In a large cluster, a healthy target is assigned to a few nodes, and is on standby at the others. Each
// node derives the assignment from the rows that it receives, so a silent node is replaced, and an isolated
// one probes everything. A node on standby casts no vote but remains an elector. At the first sign of a
// failure, all nodes probe again, so that it takes the usual quorum to change a health status.

const (
	// assignedLocations is the number of locations that probe a healthy target, in addition to its own.
	assignedLocations = 3
	// replaceAfter is the silence after which a node's targets are assigned to others.
	replaceAfter = 5 * time.Second
)

// assign allows standby for the targets that are assigned to other nodes. The lock is held.
func (m *Monitor) assign(q *Quorum, now time.Time) {
	var rows []received
	locations := map[routing.LocationName]bool{}
	for _, h := range q.rows {
		if m.vantage.around.StandbyID == "" || now.Sub(h.at) >= replaceAfter {
			continue
		}
		if h.row.Observer == m.opt.Node {
			h.row.Observer = m.vantage.around.StandbyID
		}
		rows, locations[h.row.Location] = append(rows, h), true
	}
	m.assigning = len(locations) > assignedLocations
	rankings := map[string][]*received{}
	for _, w := range m.watches.sorted {
		t := &w.target
		// Meridian's gateways are few, and their responses show that this node's network works.
		isGateway := q.history[t.ID].relays && (t.Node != "" || t.Service != "")
		if !m.assigning || isGateway || q.held[t.ID] != routing.Up {
			w.allowStandby(false, now)
			continue
		}
		// The targets of a location stay together, because their load reports are combined.
		key := string(t.Location)
		if key == "" {
			key = t.Place()
		}
		if rankings[key] == nil {
			rankings[key] = rankObservers(rows, key)
		}
		w.allowStandby(w.reached && assignedToOthers(t, m.vantage.around.StandbyID, rankings[key]), now)
	}
}

// rankObservers returns the rows in a pseudo-random order that is the same on all nodes.
func rankObservers(rows []received, key string) []*received {
	out := make([]*received, len(rows))
	for i := range rows {
		out[i] = &rows[i]
	}
	score := func(h *received) uint64 {
		return routing.Mix(TargetHash(TargetID(key)) ^ TargetHash(TargetID(h.row.node())))
	}
	slices.SortFunc(out, func(a, b *received) int { return cmp.Compare(score(a), score(b)) })
	return out
}

// assignedToOthers reports whether no node suspects a target, and enough that reach it rank before self.
func assignedToOthers(t *Target, self string, ranking []*received) (spare bool) {
	assigned := make([]routing.LocationName, 0, assignedLocations+1)
	hint, remote := 0, 0
	for _, h := range ranking {
		e, at := h.row.find(t.ID, &hint), h.row.Location
		switch {
		case e == nil:
		case e.showsFailure():
			return false
		case !h.reaches(e, t):
		case slices.Contains(assigned, at), at != t.Location && remote == assignedLocations:
			spare = spare || h.row.Observer == self
		case at == t.Location:
			assigned = append(assigned, at)
		default:
			assigned, remote = append(assigned, at), remote+1
		}
	}
	return spare
}

// reaches reports whether an observer votes a target up, or would if it were not on standby.
func (h *received) reaches(e *Entry, t *Target) bool {
	current := e.Age >= 0 && e.AgeAt(h.row.Renewed, t.Check.Interval) < FreshFor(t.Check.Interval)
	return e.Health == routing.Up && !h.row.Abstains && (current || e.Reason == ReasonStandby)
}

// setConfirming records whether a failed or slow probe is being repeated, and alerts the nodes on standby.
func (m *Monitor) setConfirming(w *watch, confirming bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.confirming = confirming; confirming && m.assigning {
		m.notifier.wake()
	}
}
