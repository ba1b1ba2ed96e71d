package pipeline

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxUnhealthyList keeps the list of unhealthy services within the header limit of probes.
const maxUnhealthyList = 48 << 10

// serviceHealth applies the rules of health.go to each Service.
type serviceHealth struct {
	mu        sync.Mutex
	services  map[string]*serviceWatch // by Service.Key
	unhealthy string
}

type serviceWatch struct {
	watch
	traffic
}

func (c *Config) servicePools(t *table) map[string][]healthPool {
	out := make(map[string][]healthPool, len(c.Services))
	for i := range c.Services {
		out[c.Services[i].Key] = c.healthPools(t, &c.Services[i])
	}
	return out
}

// observe updates the health of every service. When a plan first has separate services, they
// inherit gatewayDown, so that clients do not return to pools that are still unhealthy.
func (s *serviceHealth) observe(g *generation, gatewayDown bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var down []string
	next := make(map[string]*serviceWatch, len(g.byService))
	for key, pools := range g.byService {
		w, known := s.services[key]
		if !known {
			w = &serviceWatch{}
		}
		next[key] = w
		healthy, all := worstShare(w.used(g.set, pools), now)
		if len(s.services) == 0 {
			w.down.Store(gatewayDown && 100*healthy < shareUp*all)
		}
		if w.observe(healthy, all, now) {
			down = append(down, key)
		}
	}
	slices.Sort(down)
	s.services, s.unhealthy = next, strings.Join(down, ",")
	if len(s.unhealthy) > maxUnhealthyList {
		s.unhealthy = "all"
	}
}

// UnhealthyServices lists the keys of the services for which Healthy would be false, or
// returns "none" or "all". It returns "" if Config.Services is empty or has not been observed yet.
func (p *Pipeline) UnhealthyServices() string {
	if g := p.live.Load(); g == nil || len(g.byService) == 0 {
		return ""
	}
	p.services.mu.Lock()
	defer p.services.mu.Unlock()
	if len(p.services.services) == 0 {
		return ""
	}
	return cmp.Or(p.services.unhealthy, "none")
}
