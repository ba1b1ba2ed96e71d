package snapshot

import (
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/routing"
)

// maxUnbound is the maximum number of endpoints and records listed for one location.
const maxUnbound = 50

// StillAnswered describes, one sentence each, the endpoints and records that keep
// sending clients to a location when it is disabled. s is a snapshot of g. If profiles
// are given, only their endpoints are described.
func (g *Generation) StillAnswered(s *routing.Snapshot, location routing.LocationName, profiles ...routing.ProfileID) []string {
	var out []string
	for _, u := range g.Service.Unbound {
		if len(profiles) > 0 {
			if owner, _ := g.Structure.Endpoint(u.Endpoint); !u.IsEndpoint || !slices.Contains(profiles, owner) {
				continue
			}
		}
		if u.Location == location && (!u.IsEndpoint || s.EndpointTier(u.Endpoint) != routing.TierOff) {
			out = append(out, fmt.Sprintf("DNS answers still point to %s through %s; %s", location, u.Subject, u.Remedy))
		}
	}
	if more := len(out) - maxUnbound; more > 0 {
		out = append(out[:maxUnbound], fmt.Sprintf("DNS answers still point to %s through %s", location, api.Counted(more, "more endpoint or record", "more endpoints and records")))
	}
	return out
}
