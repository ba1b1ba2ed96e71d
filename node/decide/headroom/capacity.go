package headroom

import (
	"maps"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// listingTime is how long a new gateway may take to appear in the plan. One that is still not
// listed is behind an address from the service document.
const listingTime = 15 * time.Second

// Gateways counts the healthy gateways of a location. Without Meridian gateways, these are the
// ones that the plan lists, or else the location counts as one.
func (s *Service) Gateways(l *snapshot.Live, at routing.LocationName) int {
	health := map[string]routing.Health{}
	if id, known := l.Snapshot.LocationID(at); known {
		for _, g := range l.Snapshot.LocationState(id).Gateways {
			if health[g.Node] != routing.Up {
				health[g.Node] = g.Health
			}
		}
	}
	nodes := slices.DeleteFunc(s.opts.Cluster.Registered(), func(n members.Registration) bool { return n.Place != at || !n.Has(intent.RoleGateway) })
	if len(nodes) == 0 {
		maps.DeleteFunc(health, func(_ string, h routing.Health) bool { return h == routing.Down })
		return max(1, len(health))
	}
	return s.countHealthy(nodes, health)
}

func (s *Service) countHealthy(nodes []members.Registration, health map[string]routing.Health) (count int) {
	reports := s.opts.Cluster.Reports()
	probed := slices.ContainsFunc(nodes, func(n members.Registration) bool { return health[n.Name] == routing.Up })
	for _, n := range nodes {
		r := reports[n.ID]
		if !n.CanTakeOver() || !r.InContact(time.Now()) || r.Readiness.Gateway != "" {
			continue
		}
		if h, listed := health[n.Name]; h == routing.Up || !probed && h != routing.Down || !listed && time.Since(r.Started) > listingTime {
			count++
		}
	}
	return count
}

// capacities returns the capacity of the locations that have one under the plan g, now and after
// autoscaling to the maximum.
func (s *Service) capacities(l *snapshot.Live, g *snapshot.Generation) (now, most rates) {
	now, most = rates{}, rates{}
	for i := range g.Service.Regions {
		if r := &g.Service.Regions[i]; r.UnitRPS > 0 {
			units := max(1, s.Gateways(l, r.Name)) // 0 would mean no limit
			now[r.Name] = float64(r.UnitRPS) * float64(units)
			most[r.Name] = float64(r.UnitRPS) * float64(max(units, s.opts.MaxUnits(l, r.Name)))
		}
	}
	return now, most
}

// busiest returns the location with the highest load, and that load as a fraction of its capacity.
func busiest(loads, capacity rates) (at routing.LocationName, level float64) {
	for _, name := range slices.Sorted(maps.Keys(capacity)) {
		if l := loads[name] / capacity[name]; l > level {
			at, level = name, l
		}
	}
	return at, level
}
