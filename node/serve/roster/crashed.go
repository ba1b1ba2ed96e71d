package roster

import (
	"maps"
	"time"

	"meridian/cluster"
	"meridian/node/base/members"
	"meridian/routing"
)

// crashDelay is how long a gateway must be missing before it counts as crashed. It covers
// the start and the end of a partition, when gossip has only some of a location's nodes.
const crashDelay = members.ContactTime

// FindCrashed tells the publisher which gateways behind load balancers have crashed. They
// cannot be probed individually, so gossip is the only evidence. It must be called about
// once a second, from one goroutine.
func (r *Roster) FindCrashed(now time.Time) {
	live := r.o.Publisher.Load()
	if live == nil {
		return
	}
	reachable := map[cluster.NodeID]bool{r.o.Registrations.Any.ID(): true}
	for _, node := range r.o.Registry.Reachable() {
		reachable[node.ID] = true
	}
	reports := r.o.Registry.Reports()
	missing, inContact := map[string]routing.LocationName{}, map[routing.LocationName]bool{}
	for _, node := range r.o.Registry.Registered() {
		switch {
		case reachable[node.ID] && reports[node.ID].InContact(now):
			inContact[node.Place] = true
		case !reachable[node.ID] && live.BalancedWith(node.Place, node.Name) != nil:
			missing[node.Name] = node.Place
		}
	}
	next := r.crashes.next(now, missing, inContact)
	if !maps.Equal(next.crashed, r.crashes.crashed) {
		r.o.Publisher.UpdateCrashed(next.crashed)
	}
	r.crashes = next
}

// crashDetector tells a crash from a partition. A missing gateway has crashed only if other
// nodes of its location are still in contact. It then stays crashed until it returns.
type crashDetector struct {
	missingSince map[string]time.Time
	crashed      map[string]bool
}

func (d crashDetector) next(now time.Time, missing map[string]routing.LocationName, inContact map[routing.LocationName]bool) crashDetector {
	next := crashDetector{map[string]time.Time{}, map[string]bool{}}
	for node, location := range missing {
		since, ok := d.missingSince[node]
		if !ok || !inContact[location] {
			since = now
		}
		next.missingSince[node] = since
		if d.crashed[node] || now.Sub(since) >= crashDelay {
			next.crashed[node] = true
		}
	}
	return next
}
