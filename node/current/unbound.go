package current

import (
	"fmt"

	"meridian/admin/api"
	"meridian/routing"
)

// maxUnbound is how many endpoints and records of one location are listed.
const maxUnbound = 50

// StillAnswered describes, one sentence each, the endpoints and records that keep
// sending clients to a location when it is disabled. s is a snapshot of g.
func (g *Generation) StillAnswered(s *routing.Snapshot, location routing.LocationName) []string {
	var out []string
	for _, u := range g.Service.Unbound {
		if u.Location == location && (!u.IsEndpoint || s.EndpointTier(u.Endpoint) != routing.TierOff) {
			out = append(out, fmt.Sprintf("%s is still answered by %s; %s", location, u.Subject, u.Remedy))
		}
	}
	if more := len(out) - maxUnbound; more > 0 {
		out = append(out[:maxUnbound], fmt.Sprintf("%s is still answered by %s", location, api.Counted(more, "more endpoint or record", "more endpoints and records")))
	}
	return out
}
