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

// Observer probes targets, and combines the results of all observers.
type Observer struct {
	*base.Base
	members      *members.Members
	current      *current.Publisher
	held         store.Saver                // saves frozen verdicts
	newest       map[string]cluster.Version // version of the newest row received from each voter, by key; owned by the cluster's worker
	lastContact  atomic.Pointer[time.Time]  // last contact with most locations
	apart        time.Time                  // when this node last had no contact to most locations; owned by Tick
	doubt        selfDoubt
	walltime     walltime
	memberStates map[cluster.NodeID]cluster.MemberState // last logged states; owned by Tick
	Prober       *healthprobe.Monitor                   // nil without the role
}

// New returns the observer of a node, which does not probe yet.
func New(m *members.Members, c *current.Publisher) *Observer {
	ob := &Observer{Base: m.Base, members: m, current: c, newest: map[string]cluster.Version{}, memberStates: map[cluster.NodeID]cluster.MemberState{}}
	ob.held.Save = ob.saveFrozen
	ob.lastContact.Store(&m.Started)
	ob.walltime.epoch = m.Started
	c.Spread = ob.spreadRow
	m.Handle(CallRelease, ob.releaseAsked)
	return ob
}
