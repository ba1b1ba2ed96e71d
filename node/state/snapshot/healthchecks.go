package snapshot

import (
	"net/http"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/routing"
)

// healthCheck identifies the request of a health check. The profile replaces the host, which a
// load balancer may have rewritten.
type healthCheck struct {
	healthprobe.Request
	profile routing.ProfileID
}

func healthCheckOf(s *configs.Service, r healthprobe.Request) healthCheck {
	profile, _ := s.ProfileOf(r.Host)
	r.Host = ""
	return healthCheck{r, profile}
}

func healthChecksOf(s *configs.Service) map[healthCheck]bool {
	all := map[healthCheck]bool{}
	for i := range s.Monitors {
		for _, r := range s.Monitors[i].Requests() {
			all[healthCheckOf(s, r)] = true
		}
	}
	return all
}

// IsHealthCheck reports whether a request is one that a health check of the plan sends.
func (g *Generation) IsHealthCheck(r *http.Request) bool {
	probe, ok := healthprobe.RequestOf(r)
	return ok && g.Index.healthChecks()[healthCheckOf(g.Service, probe)]
}
