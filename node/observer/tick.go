package observer

import (
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/routing"
)

const (
	// Interval is the time between two ticks.
	Interval = time.Second
	// rowLimit is the most bytes of one part of a row: a record has room for it.
	rowLimit = 60_000
	// AloneAfter is how long a node has no contact to most locations before its
	// answers are marked.
	AloneAfter = 30 * time.Second
)

const (
	// lagLimit is how late a tick may be before this process counts as slow.
	lagLimit = 300 * time.Millisecond
	// lagTime is how long it counts as slow after a late tick.
	lagTime = 10 * time.Second
)

// Tick checks for changes without an event: a clock that was set, a slow
// process, nodes that gossip lost or found. It is called every Interval, and
// reports whether gossip lost or found one.
func (ob *Observer) Tick(now time.Time) (moved bool) {
	ob.followClock(now)
	if ob.Prober != nil {
		ob.doubtSelf(now)
		ob.onRow(ob.Prober.Row())
	}
	alone := ob.Alone(now)
	ob.current.Do(func(p *current.Publisher) { p.SetAlone(alone) })
	ob.forgetUnreachable(now)
	return ob.followMembers()
}

// forgetUnreachable has this node forget unreachable nodes that may be forgotten, for a
// moment: only while it has had contact to most locations for a time. Otherwise it may
// be the one that is cut off, or that was suspended.
func (ob *Observer) forgetUnreachable(now time.Time) {
	if !ob.InTouch() {
		ob.apart = now
	}
	if now.Sub(ob.apart) >= AloneAfter && now.Sub(ob.Since(now)) >= AloneAfter {
		until := now.Add(members.ContactTime)
		ob.members.Replicas.Forgets.Store(&until)
	}
}

// selfDoubt records whether this process is slow. It belongs to Tick.
type selfDoubt struct {
	ticked, lagged time.Time
	slow           atomic.Bool
}

// Slow reports whether this process is what is slow.
func (ob *Observer) Slow() bool { return ob.doubt.slow.Load() }

// doubtSelf has the prober abstain while this process is slow. Gossip's
// awareness rises when replies of reachable nodes arrive late. It also rises
// when a node is gone, and then only late ticks of this process count:
// otherwise the loss of a region would make the remaining observers abstain
// just when they have to report it.
func (ob *Observer) doubtSelf(now time.Time) {
	d := &ob.doubt
	if !d.ticked.IsZero() && now.Sub(d.ticked) > Interval+lagLimit {
		d.lagged = now
	}
	d.ticked = now
	if ob.members.Cluster.Load() == nil {
		return
	}
	lagging := !d.lagged.IsZero() && now.Sub(d.lagged) < lagTime
	slow := ob.members.Cluster.Load().Awareness() > 0 && (lagging || !ob.members.Missing())
	d.slow.Store(slow)
	ob.Prober.Distrust(slow)
}

// Alone reports whether this node has had no contact to most registered
// locations for a while. A node without a cluster is never alone.
func (ob *Observer) Alone(now time.Time) bool {
	if ob.InTouch() {
		ob.lastContact.Store(&now)
	}
	return now.Sub(*ob.lastContact.Load()) >= AloneAfter
}

// InTouch reports whether this node has recent reports from most registered
// locations.
func (ob *Observer) InTouch() bool {
	if ob.members.Cluster.Load() == nil {
		return true
	}
	ages := map[cluster.NodeID]time.Duration{}
	for _, e := range ob.members.Replicas.Reports.Entries() {
		ages[cluster.NodeID(e.Record.Key)] = e.Record.Age
	}
	return inTouch(ob.Config.Location, ob.members.Registered(), ages)
}

// inTouch reports whether a location has recent reports from most of the
// locations where nodes are registered, counting itself.
func inTouch(here routing.LocationName, nodes []members.Registration, ages map[cluster.NodeID]time.Duration) bool {
	all, reachable := map[routing.LocationName]bool{here: true}, map[routing.LocationName]bool{here: true}
	for _, p := range nodes {
		all[p.Place] = true
		if age, known := ages[p.ID]; known && age < members.ContactTime {
			reachable[p.Place] = true
		}
	}
	return 2*len(reachable) > len(all)
}

// followMembers logs which nodes gossip has lost and found, and reports whether
// there are any.
func (ob *Observer) followMembers() (moved bool) {
	if ob.members.Cluster.Load() == nil {
		return false
	}
	for id, m := range ob.members.Gossip() {
		was, known := ob.memberStates[id]
		ob.memberStates[id] = m.State
		moved = moved || was != m.State
		if known && was != m.State {
			name := ob.members.NameOf(id)
			ob.Journal.Event("node_"+string(m.State), "node/"+name, "gossip state of node %s is %s, was %s", name, m.State, was)
			ob.Log.Info("member state changed", "peer", name, "peer_id", id, "from", was, "to", m.State)
		}
	}
	return moved
}
