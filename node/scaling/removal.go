package scaling

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/replica"
	"meridian/routing"
)

const (
	// stopTime is how long after a scale-in a unit that vanishes without a clean
	// shutdown is taken to have been stopped by the driver.
	stopTime = 15 * time.Minute
	// reportGap is how much older than a scale-in the last report of a unit that it
	// stopped can be. Nodes report every second.
	reportGap = 2 * time.Second
	// maxRemovals is how many removals of a location are kept for nodes that missed
	// them. They must fit in intent.MaxDetail.
	maxRemovals = 100
)

// scaleIns sums up the recent scale-ins of a location.
type scaleIns struct {
	units int       // that they were to stop
	since time.Time // of the first one
}

// recentScaleIns returns the scale-ins whose units may still be stopping.
func (o *ordered) recentScaleIns(now time.Time) (out scaleIns) {
	for _, c := range o.changes() {
		if at := o.timeOf(c); !c.Replaced && c.To < c.From && now.Sub(at) < stopTime {
			out = scaleIns{out.units + c.From - c.To, at.Add(-reportGap)}
		}
	}
	return out
}

// scaledAway returns the gateways of a location that have stopped because it needs
// only wanted units. Drivers do not say which nodes they stop, so it goes by the
// surplus of registered gateways. Nodes that shut down cleanly come first. A node
// that just vanished counts only if it did so after a recent scale-in that no other
// node accounts for; otherwise it has crashed. keep reports the nodes that must stay.
func (r *roster) scaledAway(location routing.LocationName, wanted int, recent scaleIns, earlier []replica.Removal, keep func(members.Registration) bool) []members.Registration {
	var stopped, vanished []members.Registration
	surplus, unexplained := -wanted, recent.units
	for _, removal := range earlier {
		if removal.LastSeen.After(recent.since) {
			unexplained--
		}
	}
	for _, n := range r.nodes {
		if n.Place != location || !n.Has(intent.RoleGateway) {
			continue
		}
		surplus++
		seenSince := r.reports[n.ID].LastSeen.After(recent.since)
		if n.State != intent.Active && seenSince {
			unexplained--
		}
		switch age, _ := r.age(n); {
		case keep(n):
		case n.State != intent.Active:
			stopped = append(stopped, n)
		case seenSince && age >= members.ContactTime:
			vanished = append(vanished, n)
		}
	}
	all := slices.Concat(stopped, vanished[:min(len(vanished), max(0, unexplained))])
	return all[:min(len(all), max(0, surplus), maxRemovals)]
}

// removeScaledAway removes the nodes that were scaled away from the registry of all
// nodes. If that fails, the next evaluation tries again.
func (s *Scaling) removeScaledAway(l *current.Live, r *roster, is *situation) {
	if is.open || is.alone || !is.known && is.order == nil {
		return
	}
	wanted := is.present
	if !is.known {
		wanted = is.order.to
	}
	target := intent.Target{Object: intent.LocationObject(string(s.Config.Location)), Property: intent.RemovedUnits}
	setting, gossip := l.Outcome.At(target), s.members.Gossip()
	earlier := replica.RemovalsIn(&setting)
	plan, _ := s.members.Replicas.Newest()
	nodes := r.scaledAway(s.Config.Location, wanted, is.order.recentScaleIns(r.now), earlier, func(n members.Registration) bool {
		return gossip[n.ID].State.Live() || n.ID == plan.Writer || n.Name == l.Service.PrimaryNode
	})
	if len(nodes) == 0 {
		return
	}
	if err := s.remove(target, r, nodes, earlier); err != nil {
		s.Log.Warn("scaled-away nodes not removed from the registry", "error", err)
	}
}

// remove adds nodes to the removals of a location.
func (s *Scaling) remove(target intent.Target, r *roster, nodes []members.Registration, earlier []replica.Removal) error {
	var removals []replica.Removal
	var names []string
	for _, n := range nodes {
		var version cluster.Version
		for _, e := range s.members.Replicas.Registry.Of(string(n.ID)) {
			if e.Value.State == n.State { // otherwise it has just been started again
				version = e.Record.Version
			}
		}
		removals = append(removals, replica.Removal{ID: n.ID, Version: version, LastSeen: r.reports[n.ID].LastSeen.UTC().Truncate(time.Millisecond)})
		names = append(names, n.Name)
	}
	removals = append(removals, earlier[:min(len(earlier), maxRemovals-len(removals))]...)
	detail, err := json.Marshal(removals)
	if err != nil {
		return err
	}
	why := sentence("scaled away: " + strings.Join(names, ", "))
	_, err = s.orders.Order(s.Running(), []intent.Command{{
		Object: target.Object, Property: target.Property, Text: strconv.Itoa(len(removals)), By: byRules, Reason: why, Detail: detail,
	}}, api.Terms{By: byRules, Reason: why, Wait: api.WaitNone, Timeout: delivery.NodeTime})
	if err == nil {
		s.Log.Info("scaled-away nodes removed from the registry", "nodes", names)
	}
	return err
}
