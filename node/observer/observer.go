package observer

import (
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/storage/store"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/members"
)

// Observer probes targets and passes the results of all nodes to the publisher.
type Observer struct {
	*base.Base
	members      *members.Members
	current      *current.Publisher
	frozenSaver  store.Saver                // saves the frozen health statuses
	newest       map[string]cluster.Version // the newest version received of each row, by key; only RowsChanged uses it
	lastContact  atomic.Pointer[time.Time]  // when this node last reached most locations
	lastIsolated time.Time                  // when this node last failed to reach most locations; only Tick uses it
	lag          lagDetector
	clock        clockWatch
	memberStates map[cluster.NodeID]cluster.MemberState // the gossip states that were last logged; only Tick uses it
	Prober       *healthprobe.Monitor                   // nil if the node does not have the probe role
}

// New returns the observer of a node, which does not probe yet.
func New(m *members.Members, c *current.Publisher) *Observer {
	ob := &Observer{Base: m.Base, members: m, current: c, newest: map[string]cluster.Version{}, memberStates: map[cluster.NodeID]cluster.MemberState{}}
	ob.frozenSaver.Save = ob.saveFrozen
	ob.lastContact.Store(&m.Started)
	ob.clock.epoch = m.Started
	c.Spread = ob.SendRow
	m.Handle(CallRelease, ob.serveRelease)
	return ob
}
