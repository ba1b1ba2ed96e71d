package scaling

import (
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
)

// locationState is the scaling state of a location as Watch last saw it.
type locationState struct {
	node    string    // the current or most recent acting node
	applied intent.ID // the last request that was executed
	failing bool
}

// Watch follows the scaling of all locations in the nodes' reports, and records changes
// as events. It must be called every second.
func (s *Scaler) Watch(now time.Time) {
	l := s.opts.Snapshots.Load()
	if l == nil {
		return
	}
	if l.Assess(s.opts.Location).Withheld() {
		s.mu.Lock()
		s.disabledAt = now
		s.mu.Unlock()
	}
	s.followDrills(l, now)
	r := s.roster(now)
	for i := range l.Service.Regions {
		region := &l.Service.Regions[i]
		was, known := s.seen[region.Name]
		is, order, report := was, latestRequest(l, region.Name), nodereport.Scaling{}
		if n, acted := r.acting(region.Name); acted {
			report = *r.reports[n.ID].Scaling
			is.node, is.failing = n.Name, report.Attempts > 0
		}
		if order != nil && r.applied(region.Name, order.ID) {
			is.applied = order.ID
			if done, _ := s.done(order.ID, now); !done && region.Name == s.opts.Location && s.opts.Config != nil {
				s.markApplied(order.ID)
			}
		}
		if s.seen[region.Name] = is; known && was != is {
			s.recordEvents(region, was, is, order, report.Error)
		}
	}
}

// recordEvents records an event for each change in a location's scaling state.
func (s *Scaler) recordEvents(region *configs.Region, was, is locationState, order *request, problem string) {
	event := func(kind, format string, args ...any) {
		s.opts.Event(kind, string(intent.LocationObject(string(region.Name))), format, args...)
	}
	if was.node != is.node && was.node != "" {
		event(catalogue.ScalingMoved, "node %s has taken over scaling of %s from node %s", is.node, region.Name, was.node)
	}
	if is.failing && !was.failing {
		event(catalogue.ScalingFailed, "scaling %s failed and will be retried: %s", region.Name, problem)
	}
	if was.applied != is.applied && order.at.After(s.opts.Group.Started()) {
		s.opts.Record(api.Event{
			Key: "scaled/" + order.ID.String() + "/" + string(region.Name), Kind: catalogue.LocationScaled, Subject: string(order.Object), By: order.By, Reason: order.Reason,
			Text: fmt.Sprintf("%s was scaled to %s (from %d) by %s",
				region.Name, api.Counted(order.to, "unit"), order.From, order.origin()),
		})
	}
}
