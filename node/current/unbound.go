package current

import (
	"fmt"

	"meridian/admin/api"
	"meridian/routing"
)

// maxUnbound is the maximum number of endpoints and records listed for one location.
const maxUnbound = 50

// StillAnswered describes, one sentence each, the endpoints and records that keep
// sending clients to a location when it is disabled. s is a snapshot of g.
func (g *Generation) StillAnswered(s *routing.Snapshot, location routing.LocationName) []string {
	var out []string
	for _, u := range g.Service.Unbound {
		if u.Location == location && (!u.IsEndpoint || s.EndpointTier(u.Endpoint) != routing.TierOff) {
			out = append(out, fmt.Sprintf("DNS answers still point to %s through %s; %s", location, u.Subject, u.Remedy))
		}
	}
	if more := len(out) - maxUnbound; more > 0 {
		out = append(out[:maxUnbound], fmt.Sprintf("DNS answers still point to %s through %s", location, api.Counted(more, "more endpoint or record", "more endpoints and records")))
	}
	return out
}
