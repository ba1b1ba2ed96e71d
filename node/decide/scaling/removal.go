package scaling

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// stopTime is the period after a scale-in during which a unit that disappears without a
	// clean shutdown is assumed to have been stopped by the driver.
	stopTime = 15 * time.Minute
	// reportGap is how much older than a scale-in the last report of a unit that it stopped
	// can be. Nodes report every second.
	reportGap = 2 * time.Second
	// maxRemovals is the number of removals retained per location for nodes that missed
	// them. They must fit in intent.MaxDetail.
	maxRemovals = 100
)

// scaleIns sums up the recent scale-ins of a location.
type scaleIns struct {
	units int       // the number of units that they removed
	since time.Time // the time of the earliest one
}

// recentScaleIns returns the scale-ins whose units may still be stopping.
func (o *request) recentScaleIns(now time.Time) (out scaleIns) {
	for _, c := range o.changes() {
		if at := o.timeOf(c); !c.Replaced && c.To < c.From && now.Sub(at) < stopTime {
			out = scaleIns{out.units + c.From - c.To, at.Add(-reportGap)}
		}
	}
	return out
}

// scaledAway returns the gateways of a location that have stopped because it was scaled
// in to wanted units. Drivers do not say which nodes they stop, so it infers them from
// the surplus of registered gateways. Nodes that shut down cleanly are chosen first. A
// node that just disappeared is chosen only if it did so after a recent scale-in that
// no other node accounts for; otherwise it is assumed to have crashed. keep reports
// whether a node must stay in the registry.
func (r *roster) scaledAway(location routing.LocationName, wanted int, recent scaleIns, earlier []members.Removal, keep func(members.Registration) bool) []members.Registration {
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
		switch {
		case keep(n):
		case n.State != intent.Active:
			stopped = append(stopped, n)
		case seenSince && !r.reports[n.ID].InContact(r.now):
			vanished = append(vanished, n)
		}
	}
	all := slices.Concat(stopped, vanished[:min(len(vanished), max(0, unexplained))])
	return all[:min(len(all), max(0, surplus), maxRemovals)]
}

// removeScaledAway removes the nodes that were scaled away from the registry of all
// nodes. If that fails, the next evaluation tries again.
// The primary is never removed. A removed node registers again if it is restarted.
// If the driver can count units, this also removes those that a tool such as kubectl scale has stopped.
func (s *Scaler) removeScaledAway(l *snapshot.Live, r *roster, is *situation) {
	if is.pending || is.isolated || !is.known && is.request == nil {
		return
	}
	wanted := is.present
	if !is.known {
		wanted = is.request.to
	}
	target := intent.Target{Object: intent.LocationObject(string(s.opts.Location)), Property: intent.RemovedUnits}
	setting, gossip := l.Outcome.At(target), s.opts.Peers.Gossip()
	earlier := members.RemovalsIn(&setting)
	plan, _ := s.opts.Heads.Newest()
	nodes := r.scaledAway(s.opts.Location, wanted, is.request.recentScaleIns(r.now), earlier, func(n members.Registration) bool {
		return gossip[n.ID].State.Live() || n.ID == plan.Writer || n.Name == l.Service.PrimaryNode
	})
	if len(nodes) == 0 {
		return
	}
	if err := s.remove(target, r, nodes, earlier); err != nil {
		s.opts.Logger.Warn("scaled-away nodes not removed from the registry", "error", err)
	}
}

// remove adds nodes to the removals of a location.
func (s *Scaler) remove(target intent.Target, r *roster, nodes []members.Registration, earlier []members.Removal) error {
	var removals []members.Removal
	var names []string
	for _, n := range nodes {
		var version cluster.Version
		for _, e := range s.opts.Registrations.Of(string(n.ID)) {
			if e.Value.State == n.State { // otherwise the node has just restarted
				version = e.Record.Version
			}
		}
		removals = append(removals, members.Removal{ID: n.ID, Version: version, LastSeen: r.reports[n.ID].LastSeen.UTC().Truncate(time.Millisecond)})
		names = append(names, n.Name)
	}
	removals = append(removals, earlier[:min(len(earlier), maxRemovals-len(removals))]...)
	detail, err := json.Marshal(removals)
	if err != nil {
		return err
	}
	why := sanitizeReason("scaled away: " + strings.Join(names, ", "))
	_, err = s.submit(s.opts.Group.Context(), intent.Command{
		Object: target.Object, Property: target.Property, Text: strconv.Itoa(len(removals)), By: byRules, Reason: why, Detail: detail,
	})
	if err == nil {
		s.opts.Logger.Info("scaled-away nodes removed from the registry", "nodes", names)
	}
	return err
}
