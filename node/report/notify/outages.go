package notify

import (
	"maps"
	"slices"
	"time"

	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// foldOutages makes one alert of a failing service and the other problems with its cause. Those that have
// not been announced are removed from s, until they have had time to recover after the service. If
// one has just been announced as critical, the service joins its incident.
func (n *Notifier) foldOutages(l *snapshot.Live, s *observation, open map[string]Notice) {
	folded := map[string]time.Time{}
	maps.Copy(folded, n.folded)
	maps.DeleteFunc(folded, func(_ string, at time.Time) bool { return s.now.Sub(at) >= n.opts.Timing.Warning })
	s.joins, s.absorbed = map[string]string{}, map[string]bool{}
	for id, members := range n.outages(l, s) {
		for _, p := range members {
			cause := open[causeKey(n.causes.covered[p.key()])]
			s.absorbed[cause.key()] = cause.Kind != catalogue.ServiceFailing
			recent := s.now.Sub(n.seen[p.key()]) < n.opts.Timing.Warning
			if recent && isCritical(cause) {
				s.joins[causeKey(id)] = cause.Incident
			}
			wholeService := p.Code == catalogue.ServiceFailing || p.Code == catalogue.ServingBestEffort
			if !wholeService && cause.Incident == "" {
				folded[p.key()] = s.now
			}
		}
	}
	n.folded = folded
	s.problems = slices.DeleteFunc(s.problems, func(p problem) bool { return !folded[p.key()].IsZero() })
}

// outages returns the problems of each cause that is a failing service.
func (n *Notifier) outages(l *snapshot.Live, s *observation) map[string][]*problem {
	failing := func(p *problem) bool { return p.Code == catalogue.ServiceFailing }
	if !slices.ContainsFunc(s.problems, func(p problem) bool { return failing(&p) }) {
		return nil
	}
	_, members := n.groupByCause(l, s)
	maps.DeleteFunc(members, func(_ string, all []*problem) bool { return !slices.ContainsFunc(all, failing) })
	return members
}

// batchTime is longer while the outage of a service is being confirmed, so that its backends do not
// get an alert of their own just before.
func (n *Notifier) batchTime(l *snapshot.Live, found []Notice) time.Duration {
	unconfirmed := func(id routing.ProfileID) bool {
		all := slices.Collect(maps.Values(l.AssessProfile(id)))
		down := slices.ContainsFunc(all, func(a snapshot.Assessment) bool { return a.Application.Down() })
		return down && !slices.ContainsFunc(all, snapshot.Assessment.Serves)
	}
	confirmed := slices.ContainsFunc(found, func(n Notice) bool { return n.Kind == catalogue.ServiceFailing })
	if !confirmed && slices.ContainsFunc(l.Service.Services, unconfirmed) {
		return 3 * n.opts.Timing.Batch
	}
	return n.opts.Timing.Batch
}
