package observer

import (
	"slices"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/members"
	"meridian/routing"
)

const (
	// Interval is the time between two ticks.
	Interval = time.Second
	// rowLimit is the maximum size in bytes of one part of a row, which must fit in a
	// record.
	rowLimit = 60_000
	// AloneAfter is how long a node must be unable to reach most locations before it marks
	// its answers as coming from an isolated node.
	AloneAfter = 30 * time.Second
)

const (
	// lagLimit is how late a tick may always be before this process is considered slow.
	lagLimit = 300 * time.Millisecond
	// lagPeriod is how long the process is considered slow after a late tick.
	lagPeriod = 10 * time.Second
)

// Tick checks for changes that cause no event: renewed rows, a step of the system clock,
// a slow process, and nodes that gossip has lost or found. It must be called every
// Interval. It reports whether the gossip state of any node has changed.
func (ob *Observer) Tick(now time.Time) (moved bool) {
	ob.followClock(now)
	if ob.prober != nil {
		ob.checkLag(now)
		if l := ob.opts.Live(); l != nil && ob.opts.Registry.Connected() {
			ob.prober.SetReferences(outsideReferences(ob.opts.Config.References, l.Service, ob.opts.Registry.Registered()))
			ob.followSilence(l, now)
		}
		ob.onRow(ob.prober.Row())
	} else {
		ob.RowsChanged()
	}
	ob.opts.Publisher.SetIsolated(ob.Alone(now))
	ob.allowForgetting(now)
	return ob.followMembers()
}

// allowForgetting lets the registry expire unreachable nodes for the next few seconds,
// but only if this node has been running and reaching most locations for AloneAfter.
// Otherwise this node may be the one that was isolated or suspended.
func (ob *Observer) allowForgetting(now time.Time) {
	if !ob.InTouch() {
		ob.lastIsolated = now
	}
	if now.Sub(ob.lastIsolated) >= AloneAfter && now.Sub(ob.opts.Group.RunningSince(now)) >= AloneAfter {
		ob.opts.AllowForgetting(now.Add(members.ContactTime))
	}
}

// lagDetector records whether this process is slow. Only Tick writes to it.
type lagDetector struct {
	ticked, lagged time.Time
	slow           atomic.Bool
}

// Slow reports whether this process is too slow for its probe results to be trusted.
func (ob *Observer) Slow() bool { return ob.lag.slow.Load() }

// checkLag makes the prober abstain while this process is slow.
//
// Gossip's awareness score rises when replies from reachable nodes arrive late, but
// also when a node is down. While a node is down, only late ticks count as evidence.
// Otherwise the loss of a region would make the remaining observers abstain just when
// they need to report it.
func (ob *Observer) checkLag(now time.Time) {
	d := &ob.lag
	if !d.ticked.IsZero() && ob.endangersProbes(now.Sub(d.ticked)-Interval) {
		d.lagged = now
	}
	d.ticked = now
	if !ob.opts.Registry.Connected() {
		return
	}
	lagging := !d.lagged.IsZero() && now.Sub(d.lagged) < lagPeriod
	slow := ob.opts.Registry.Awareness() > 0 && (lagging || !ob.opts.Registry.AnyUnreachable())
	d.slow.Store(slow)
	ob.prober.Distrust(slow)
}

// endangersProbes reports whether a delay of this process is long enough to make probes
// time out. A shorter one must not keep a busy survivor from voting.
func (ob *Observer) endangersProbes(delay time.Duration) bool {
	l := ob.opts.Live()
	return delay > lagLimit && (l == nil || slices.ContainsFunc(l.Service.Monitors, func(m configs.Monitor) bool { return delay > m.Check.Timeout/4 }))
}

// Alone reports whether this node has been unable to reach most registered locations
// for AloneAfter. A standalone node is never alone.
func (ob *Observer) Alone(now time.Time) bool {
	if ob.InTouch() {
		ob.lastContact.Store(&now)
	}
	return now.Sub(*ob.lastContact.Load()) >= AloneAfter
}

// InTouch reports whether this node has recent reports from most registered
// locations.
func (ob *Observer) InTouch() bool {
	if !ob.opts.Registry.Connected() {
		return true
	}
	return inTouch(ob.opts.Location, ob.opts.Registry.Registered(), ob.reportAges())
}

// inTouch reports whether there are recent reports from a majority of the locations
// that have registered nodes. Location here always counts as reachable.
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

// followMembers logs changes in the gossip state of nodes, and reports whether there
// were any.
func (ob *Observer) followMembers() (moved bool) {
	if !ob.opts.Registry.Connected() {
		return false
	}
	for id, m := range ob.opts.Registry.Gossip() {
		was, known := ob.memberStates[id]
		ob.memberStates[id] = m.State
		moved = moved || was != m.State
		if known && was != m.State {
			name := ob.opts.Registry.NameOf(id)
			ob.opts.Event("node_"+string(m.State), "node/"+name, "the gossip state of node %s changed from %s to %s", name, was, m.State)
			ob.opts.Logger.Info("member state changed", "peer", name, "peer_id", id, "from", was, "to", m.State)
		}
	}
	return moved
}
