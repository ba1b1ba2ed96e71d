package snapshot

import (
	"slices"

	"meridian/healthprobe"
	"meridian/routing"
)

// BarsLastResort reports whether a node's gateway must not get a profile's requests even if no other
// gateway can serve them. That is so where being down is an operator's decision: the status is
// forced, or a target in the location has manual failback and has not been released.
func (l *Live) BarsLastResort(profile routing.ProfileID, location routing.LocationName, node string) bool {
	var targets, own []healthprobe.TargetID // of the location, and of the node's addresses
	for _, g := range l.Index.Gateways[location] {
		targets = append(targets, g.Target)
		if g.Name == node || slices.Contains(g.Nodes, node) {
			own = append(own, g.Target)
		}
	}
	for id, e := range l.Endpoints(routing.WalkProfiles(profile, l.Index.childrenOf, nil)...) {
		if e.Home() == location {
			targets = append(targets, l.Index.byEndpoint[id]...)
		}
	}
	return slices.ContainsFunc(targets, func(id healthprobe.TargetID) bool {
		m := l.Index.Monitor[id]
		if m == nil || l.Health(id) != routing.Down {
			return false
		}
		_, forced := l.overrides.health[id]
		ofEndpoint := m.Profile != "" && m.Refines == ""
		ofNode := slices.Contains(own, id) || slices.Contains(own, m.Refines)
		return m.Check.Failback == healthprobe.FailbackManual || forced && (ofEndpoint || ofNode)
	})
}
