package scaling

import (
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/replica"
)

// state is what Watch has last seen of a location.
type state struct {
	node    string    // that acts for it, or did last
	applied intent.ID // order that was carried out last
	failing bool
}

// Watch reads in the reports of all nodes what has happened in each location,
// and writes it to this node's events. It is called every second.
func (s *Scaling) Watch(now time.Time) {
	l := s.current.Load()
	if l == nil {
		return
	}
	if l.Off(s.Config.Location) || l.LossDrill(s.Config.Location) {
		s.mu.Lock()
		s.off = now
		s.mu.Unlock()
	}
	r := s.roster(now)
	for i := range l.Service.Regions {
		region := &l.Service.Regions[i]
		was, known := s.seen[region.Name]
		is, order, report := was, orderFor(l, region.Name), replica.Scaling{}
		if n, acted := r.acting(region.Name); acted {
			report = *r.reports[n.ID].Scaling
			is.node, is.failing = n.Name, report.Attempts > 0
		}
		if order != nil && r.applied(region.Name, order.ID) {
			is.applied = order.ID
			if done, _ := s.done(order.ID, now); !done && region.Name == s.Config.Location && s.Config.Scaling != nil {
				s.learn(order.ID)
			}
		}
		if s.seen[region.Name] = is; known && was != is {
			s.recordEvents(region, was, is, order, report.Error)
		}
	}
}

// recordEvents writes an event for each thing that has changed in a location.
func (s *Scaling) recordEvents(region *configs.Region, was, is state, order *ordered, problem string) {
	event := func(kind, format string, args ...any) {
		s.Journal.Event(kind, string(intent.LocationObject(string(region.Name))), format, args...)
	}
	if was.node != is.node && was.node != "" {
		event("scaling_moved", "%s changes the number of units of %s, before it was %s", is.node, region.Display, was.node)
	}
	if is.failing && !was.failing {
		event("scaling_failed", "the number of units of %s cannot be changed, it is tried again: %s", region.Display, problem)
	}
	if was.applied != is.applied && order.at.After(s.Started) {
		event("location_scaled", "%s has %s, before %d, by %s", region.Display, api.Counted(order.to, "unit"), order.From, order.origin())
	}
}
