package members

import (
	"encoding/json"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// Removal removes a node from the registry after a scale-in. It applies only to the
// node's registrations up to Version, so unlike a forgotten node, the node can rejoin
// with the same data directory.
type Removal struct {
	ID       cluster.NodeID  `json:"id"`
	Version  cluster.Version `json:"version"`
	LastSeen time.Time       `json:"lastSeen"`
}

// RemovalsIn returns the removals in an intent.RemovedUnits setting, newest first.
func RemovalsIn(e *intent.Effective) (out []Removal) {
	if h := e.Layers[intent.Standing]; h == nil || json.Unmarshal(h.Detail, &out) != nil {
		return nil
	}
	return out
}

// ApplyRemovals drops the registrations that any location's removals cover, and
// prevents them from being merged again. It reports whether it dropped any, and whether
// a removal covers this node's own registration, which is never dropped.
func (r *Registrations) ApplyRemovals(o *intent.Outcome) (dropped, self bool) {
	versions := map[cluster.NodeID]cluster.Version{}
	for t, e := range o.Effective {
		if t.Property != intent.RemovedUnits {
			continue
		}
		for _, removal := range RemovalsIn(&e) {
			if versions[removal.ID].Less(removal.Version) {
				versions[removal.ID] = removal.Version
			}
		}
	}
	r.removed.Store(&versions)
	for _, e := range r.Of(string(r.Any.ID())) {
		self = r.isRemoved(e.Value)
	}
	return len(versions) > 0 && r.Ledger.Expire(), self
}

func (r *Registrations) isRemoved(e registration) bool {
	versions := r.removed.Load()
	if versions == nil {
		return false
	}
	last, listed := (*versions)[cluster.NodeID(e.ID)]
	return listed && !last.Less(e.version)
}
