package roster

import (
	"slices"
	"time"

	"meridian/node/base/members"
)

// oldNodeGrace is how long an unreachable node of an old release still counts as running. That is long
// enough for a restart. After it, the services' own health checks apply again, even if the node never returns.
const oldNodeGrace = 5 * time.Minute

// oldNodes tracks whether a node of release 0.3.0 or earlier is running.
type oldNodes struct {
	seen    time.Time // when one was last reachable, or else when this node first looked
	running bool
}

func (o oldNodes) next(now time.Time, registered, reachable bool) oldNodes {
	if reachable || o.seen.IsZero() {
		o.seen = now
	}
	o.running = registered && now.Sub(o.seen) < oldNodeGrace
	return o
}

// FindOldNodes tells the publisher whether a node of an old release is running. It must be called
// about once a second.
func (r *Roster) FindOldNodes(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.followOldNodes(now)
}

// followOldNodes implements FindOldNodes. The caller must hold mu.
func (r *Roster) followOldNodes(now time.Time) {
	isOld := func(n members.Registration) bool { return n.IsOld() && n.ID != r.o.Registrations.Any.ID() }
	registered := slices.ContainsFunc(r.o.Registry.Registered(), isOld)
	before := r.old.running
	r.old = r.old.next(now, registered, registered && slices.ContainsFunc(r.o.Registry.Reachable(), isOld))
	if r.old.running != before {
		r.o.Publisher.SetOldNodes(r.old.running)
	}
}
