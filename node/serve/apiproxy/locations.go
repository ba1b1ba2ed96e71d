package apiproxy

import (
	"meridian/gateway/backend"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// backendLocations returns the locations whose backends a gateway in location here must
// avoid, and the locations that a drill treats as lost.
//
// A gateway never avoids its own location. While that location is disabled, the gateway
// serves only requests that are meant for it, such as tests through its direct name.
// Other locations also stay avoided while they are enabled for less than half of their clients.
func backendLocations(l *snapshot.Live, here routing.LocationName) backend.Locations {
	out := backend.Locations{Avoided: map[string]bool{}, Lost: map[string]bool{}}
	for i := range l.Service.Regions {
		name := l.Service.Regions[i].Name
		out.Avoided[string(name)] = (l.Assess(name).OutOfService() || l.Canary(name)) && name != here
		out.Lost[string(name)] = l.Assess(name).Lost()
	}
	return out
}

// isLost reports whether a drill simulates the loss of this gateway's location.
func (s *Server) isLost() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lost[string(s.opts.Location)]
}

// remoteBackends returns the names of the backends in other locations that have gateways.
func remoteBackends(g *snapshot.Generation, here routing.LocationName) map[string]bool {
	out := make(map[string]bool, len(g.Service.Backends))
	for i := range g.Service.Backends {
		b := &g.Service.Backends[i]
		at := routing.LocationName(b.Region)
		out[b.Name] = at != here && len(g.Index.Gateways[at]) > 0
	}
	return out
}
