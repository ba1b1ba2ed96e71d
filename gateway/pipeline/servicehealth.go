package pipeline

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/record"
)

// maxUnhealthyList keeps the list of unhealthy services within the header limit of probes.
const maxUnhealthyList = 48 << 10

// serviceHealth applies the rules of health.go to each Service.
type serviceHealth struct {
	mu        sync.Mutex
	services  map[string]*serviceWatch // by Service.Key
	unhealthy string
	cutOff    []string // see SetCutOff
}

type serviceWatch struct {
	watch
	traffic
	own watch // of an exclusive service's backends
}

// observeService reports whether a service is unhealthy, given the share of its worst pool.
func (s *serviceHealth) observeService(g *generation, key string, w *serviceWatch, healthy, all int, now time.Time) bool {
	e, exclusive := g.exclusive[key]
	if !exclusive {
		return w.observe(healthy, all, now)
	}
	counts := e.probes(g.set, now)
	tooFew := w.observeFor(max(shareFor, e.Delay), healthy, all, now)
	none := w.own.observeFor(e.Delay, min(counts.All-counts.Down, 1), min(counts.All, 1), now)
	return tooFew || none || counts.AllSkipped() || slices.Contains(s.cutOff, e.Profile)
}

// SetCutOff lists the profiles with a single active location that this gateway cannot serve, because it
// is out of contact with most locations. They are unhealthy, so that another location takes over.
func (p *Pipeline) SetCutOff(profiles []string) {
	p.services.mu.Lock()
	defer p.services.mu.Unlock()
	p.services.cutOff = profiles
}

// AwaitedBackends lists the failed backends of the profiles with a single active location that have
// no other here. Their recovery must be noticed within the failover delay.
// A probe that sets its own interval, timeout or failures is never repeated early, so the delay must
// also cover the wait for its next scheduled probes.
func (p *Pipeline) AwaitedBackends(now time.Time) (names []string) {
	if g := p.live.Load(); g != nil {
		for _, s := range g.exclusive {
			if counts := s.probes(g.set, now); counts.Passing == 0 {
				names = append(names, counts.Failing...)
			}
		}
	}
	return names
}

// exclusiveService is a Service with Exclusive, as this gateway uses it.
type exclusiveService struct {
	*Exclusive
	here    string
	targets []string // names of backends and pools
}

func (c *Config) exclusiveServices(t *table) map[string]exclusiveService {
	out := map[string]exclusiveService{}
	for i := range c.Services {
		if s := &c.Services[i]; s.Exclusive != nil {
			used := c.usageAt(Site{c.Deployment, c.Listened}, t, s)
			out[s.Key] = exclusiveService{s.Exclusive, c.Deployment.GatewayID, slices.Collect(maps.Keys(used))}
		}
	}
	return out
}

// Access implements record.Restriction.
func (s exclusiveService) Access(region, _ string) record.Access {
	switch {
	case region == "", region == s.here:
		return record.Allowed
	case slices.Contains(s.Locations, region):
		return record.Standby
	}
	return record.Foreign
}

// probes sums up the probes of the backends that the service may use here.
func (s exclusiveService) probes(set *backend.Set, now time.Time) (sum backend.ProbeCounts) {
	for _, name := range s.targets {
		if t, known := set.Find(name); known {
			t.CountProbes(&sum, s, now)
		}
	}
	return sum
}

// Readiness is the state of the backends that a profile with a single active location may use here.
type Readiness string

// The values of Readiness.
const (
	NotProbed Readiness = "not probed"
	Ready     Readiness = "ready"  // one is known to work, or there are none to ask
	Broken    Readiness = "broken" // all are down, or in other locations
)

// Readiness returns the state of a profile's backends.
// Failed requests do not affect it, so a backend without a probe counts as working even if they all fail.
func (p *Pipeline) Readiness(profile string, now time.Time) Readiness {
	g := p.live.Load()
	if g == nil {
		return NotProbed
	}
	if s, known := g.byProfile[profile]; known {
		switch counts := s.probes(g.set, now); {
		case counts.AllSkipped(), counts.All > 0 && counts.Down == counts.All:
			return Broken
		case counts.All > 0 && counts.Passing == 0:
			return NotProbed
		}
	}
	return Ready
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
		if s.observeService(g, key, w, healthy, all, now) {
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
