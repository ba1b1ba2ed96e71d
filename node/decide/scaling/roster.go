package scaling

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/routing"
)

// settleTime is how long a node waits for reports from the other nodes in its location
// after it starts or resumes. They may know that a request has already been executed.
const settleTime = 15 * time.Second

// roster is a snapshot of the registered nodes and their latest reports.
type roster struct {
	nodes   []members.Registration
	reports map[cluster.NodeID]members.Report
	now     time.Time
	began   time.Time // when this node started or last resumed
}

func (s *Scaler) roster(now time.Time) roster {
	return roster{s.opts.Peers.Registered(), s.opts.Peers.Reports(), now, s.opts.Group.RunningSince(now)}
}

// of lists the active nodes of a location.
// Nodes that are shutting down are not counted.
func (r *roster) of(location routing.LocationName) (out []members.Registration) {
	for _, n := range r.nodes {
		if n.Place == location && n.State == intent.Active {
			out = append(out, n)
		}
	}
	return out
}

// acting returns the acting node of a location: the longest-running one that has a
// driver. A node that is shutting down keeps acting until it has stopped, so that no other
// node repeats its action in progress.
func (r *roster) acting(location routing.LocationName) (n members.Registration, known bool) {
	e := members.Election{Nodes: r.nodes, Reports: r.reports, Now: r.now}
	ids := e.Candidates(location, func(_ members.Registration, report members.Report) bool { return report.Scaling != nil })
	if len(ids) == 0 {
		return n, false
	}
	return r.nodes[slices.IndexFunc(r.nodes, func(n members.Registration) bool { return n.ID == ids[0] })], true
}

// requireActing returns the acting node of a location, or an error that explains why
// there is none.
func (r *roster) requireActing(location routing.LocationName) (members.Registration, error) {
	n, known := r.acting(location)
	if known {
		return n, nil
	}
	var names []string
	for _, n := range r.nodes {
		if n.Place == location && r.reports[n.ID].Scaling != nil {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return n, api.Errorf(api.Conflict, "no node in %s has a scaling driver; add a scaling section to the node file of one of its nodes", location)
	}
	return n, api.Errorf(api.Unavailable, "cannot scale %s, because all nodes with a scaling driver are unreachable: %s", location, strings.Join(names, ", "))
}

// applied reports whether any node of a location knows that a request has been
// executed.
func (r *roster) applied(location routing.LocationName, id intent.ID) bool {
	return slices.ContainsFunc(r.nodes, func(n members.Registration) bool {
		report := r.reports[n.ID].Scaling
		return n.Place == location && report != nil && report.Applied == id
	})
}

// superseded reports whether a node of a location has executed a later request that
// this node has not received yet.
func (r *roster) superseded(location routing.LocationName, o *request) bool {
	return slices.ContainsFunc(r.nodes, func(n members.Registration) bool {
		report := r.reports[n.ID].Scaling
		return n.Place == location && report != nil && o.ID.Less(report.Applied) && !o.Seen.Has(report.Applied)
	})
}

// isActing reports whether this node is the acting node of its location.
func (s *Scaler) isActing(r *roster) bool {
	n, known := r.acting(s.opts.Location)
	return known && n.ID == s.opts.Peers.ID() && r.informed(n.Place)
}

// informed reports whether this node knows what the other nodes of a location have
// done, or has waited settleTime for their reports. It needs reports from most nodes
// first, because until then its registry dates from its last run and may list running
// nodes as leaving.
func (r *roster) informed(location routing.LocationName) bool {
	heard := 0
	for _, n := range r.nodes {
		if report, known := r.reports[n.ID]; known && !report.LastSeen.Before(r.began) {
			heard++
		}
	}
	return 2*heard > len(r.nodes) && r.complete(location) || r.now.Sub(r.began) >= settleTime
}

// maybeIsolated reports whether this node may be isolated: it has no reports from some
// node in its location, nor from most locations.
func (s *Scaler) maybeIsolated(r *roster) bool {
	return !r.complete(s.opts.Location) && !s.opts.InTouch()
}

// complete reports whether every node of a location has sent a recent report since this
// node started or resumed.
func (r *roster) complete(location routing.LocationName) bool {
	return !slices.ContainsFunc(r.of(location), func(n members.Registration) bool {
		report := r.reports[n.ID]
		return !report.InContact(r.now) || report.LastSeen.Before(r.began)
	})
}

// unitCount returns the number of units that a location is meant to have: units if it
// is known, and otherwise the number of registered gateways. A count of zero is an
// error while gateways are running.
func (r *roster) unitCount(location routing.LocationName, units int, known bool, err error) (int, error) {
	n := r.gateways(location)
	switch {
	case err != nil || !known:
		return n, err
	case units == 0 && n > 0:
		return 0, fmt.Errorf("the driver reports 0 units, but the location has %s running", api.Counted(n, "gateway"))
	}
	return units, nil
}

// gateways counts the gateways registered in a location, which serves as the unit count
// if the driver cannot count. A gateway that has been silent for startTime is not
// counted.
func (r *roster) gateways(location routing.LocationName) (n int) {
	for _, node := range r.of(location) {
		seen := r.began // until its first report arrives
		if report, known := r.reports[node.ID]; known {
			seen = report.LastSeen
		}
		if node.Has(intent.RoleGateway) && r.now.Sub(seen) < startTime {
			n++
		}
	}
	return n
}
