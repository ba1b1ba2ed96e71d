package active

import (
	"time"

	"meridian/routing"
)

// IsActive reports whether this node's DNS answers name a location as the active one of a profile, and
// one of its gateways, if the profile uses any, admits requests.
func (s *Service) IsActive(name routing.ProfileName, location routing.LocationName) bool {
	if l := s.opts.Live(); l == nil || l.Active[name].Location != location || l.Active[name].Unavailable() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r, v := s.latest.results[name], s.views[name]
	if v == nil || r.Location != location || !r.Open {
		return false
	}
	return !v.HasGatewaysIn(location) || len(r.Serving) > 0 || time.Now().Before(r.OpenUntil)
}
