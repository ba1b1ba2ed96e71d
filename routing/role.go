package routing

import "slices"

// Role is the part that an endpoint plays in a profile with a single active location. It changes
// which endpoint DNS returns, but not the endpoint's status or tier.
type Role uint8

const (
	// Active is the role of the active location's endpoints, and of all endpoints of other profiles.
	Active Role = iota
	// Standby is the role of the other locations' endpoints.
	Standby
	// NoMajority is the role of all endpoints while this node cannot know which location is active.
	NoMajority
)

// rankStandbys keeps clients away from the standbys. A standby's gateways relay to the active
// location, so they remain the next choice. Any other standby is excluded, unless no active endpoint
// is enabled, which lasts only until the next location is chosen.
func (st *profileState) rankStandbys(n *profileNode) {
	if !slices.ContainsFunc(st.endpoints, func(e endpointState) bool { return e.input.Role == Active && e.tier != TierOff }) {
		return
	}
	for i := range st.endpoints {
		e, limit := &st.endpoints[i], TierOff
		if e.input.Role != Standby {
			continue
		}
		if kind := n.Endpoints[i].Target.Kind; kind == TargetLocation || kind == TargetGateway {
			limit = TierSteered
		}
		e.tiers = [2]Tier{min(e.tiers[IPv4], limit), min(e.tiers[IPv6], limit)}
	}
}
