package apiproxy

import (
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// reportOverdue is the silence after which a gateway in a small cluster no longer vouches for its backends.
const reportOverdue = 2 * time.Second

// updateStandby leaves the backends that this gateway does not need to the gateways of their own locations,
// as long as all of those can use them. If none can, pools avoid a backend until it passes a probe from here.
func (s *Server) updateStandby(now time.Time) {
	paces, failed := make(map[healthprobe.TargetID]healthprobe.Pace, s.probeCount.Load()), map[string]bool{}
	if l := s.opts.Live(); l != nil && s.opts.Peers != nil {
		reports, spare, direct := s.unusableElsewhere(l, now), s.pipeline.BackendState().Spares(now), namedDirectly(l.Service)
		for i, key := range l.Index.Backends {
			b := &l.Service.Backends[i]
			gateways := reports[routing.LocationName(b.Region)]
			switch {
			case len(gateways) == 0:
			case !slices.ContainsFunc(gateways, func(unusable map[string]bool) bool { return unusable[key] }):
				if !direct[key] {
					paces[healthprobe.TargetID(b.Name)] = min(healthprobe.Pace(spare[b.Name]), healthprobe.Standby)
				}
			case !slices.ContainsFunc(gateways, func(unusable map[string]bool) bool { return !unusable[key] }):
				failed[b.Name] = !s.pipeline.Backends().Lost(b.Name) // a real loss would not be reported
			}
		}
	}
	s.probes.SetPaces(paces)
	if before := s.failed.Swap(&failed); before != nil && !maps.Equal(*before, failed) {
		s.FollowProbes()
	}
}

// unusableElsewhere returns the unusable backends of each gateway in another location whose report is reliable.
func (s *Server) unusableElsewhere(l *snapshot.Live, now time.Time) map[routing.LocationName][]map[string]bool {
	out := map[routing.LocationName][]map[string]bool{}
	nodes, reports := s.opts.Peers.Registered(), s.opts.Peers.Reports()
	for _, n := range nodes {
		r := reports[n.ID]
		hasPlan := r.Hash != "" && r.Refused == ""
		inContact := now.Sub(r.LastSeen) < reportOverdue+members.BatchInterval(len(nodes))/2
		if n.Place != s.opts.Location && n.CanTakeOver() && hasPlan && inContact {
			out[n.Place] = append(out[n.Place], r.UnusableSet(l.Version.Hash, l.Index.Backends))
		}
	}
	return out
}

// namedDirectly returns the lower-case names of the backends and pools that APIs and listeners refer to.
func namedDirectly(service *configs.Service) map[string]bool {
	out := map[string]bool{}
	for i := range service.APIs {
		out[strings.ToLower(service.APIs[i].Backend)] = true
	}
	for i := range service.Listeners {
		for _, name := range service.Listeners[i].Backends() {
			out[strings.ToLower(name)] = true
		}
	}
	return out
}
