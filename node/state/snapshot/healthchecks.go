package snapshot

import (
	"net/http"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/routing"
)

// healthCheck identifies the request of a health check. The profile replaces a host that the plan does
// not name, because a load balancer may have rewritten it.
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
			all[healthCheck{Request: r}], all[healthCheckOf(s, r)] = true, true
		}
	}
	return all
}

// IsHealthCheck reports whether a request is one that a health check of the plan sends.
func (g *Generation) IsHealthCheck(r *http.Request) bool {
	probe, ok := healthprobe.RequestOf(r)
	all := g.Index.healthChecks()
	return ok && (all[healthCheck{Request: probe}] || !g.Service.Publishes(probe.Host) && all[healthCheckOf(g.Service, probe)])
}
