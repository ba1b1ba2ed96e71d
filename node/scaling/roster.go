package scaling

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base"
	"meridian/node/members"
	"meridian/routing"
)

const (
	// goneAfter is the age of a node's last report at which another one acts in its
	// place. It is longer than members.ContactTime, so that a node that is cut off
	// finds that out first.
	goneAfter = base.PauseTime
	// settleTime is how long after its start, or a break, a node waits for reports of the others of
	// its location: they may know that an order was carried out.
	settleTime = 15 * time.Second
)

// roster is which nodes there are, and what they have reported.
type roster struct {
	nodes   []members.Registration
	reports map[cluster.NodeID]members.Report
	now     time.Time
	began   time.Time // since when this node has listened
}

func (s *Scaling) roster(now time.Time) roster {
	return roster{s.members.Registered(), s.members.Reports(), now, s.Since(now)}
}

// of lists the active nodes of a location.
func (r *roster) of(location routing.LocationName) (out []members.Registration) {
	for _, n := range r.nodes {
		if n.Place == location && n.State == intent.Active {
			out = append(out, n)
		}
	}
	return out
}

// age is how long ago a node wrote its last report; known is false without one.
func (r *roster) age(n members.Registration) (age time.Duration, known bool) {
	report, known := r.reports[n.ID]
	if !known {
		return r.now.Sub(r.began), false
	}
	return r.now.Sub(report.LastSeen), true
}

// drivers lists the nodes of a location that have a driver, whether they still
// send reports or not. One that is leaving goes on until it has stopped, so that nobody
// else begins what it is doing.
func (r *roster) drivers(location routing.LocationName) (out []members.Registration) {
	for _, n := range r.nodes {
		if n.Place == location && r.reports[n.ID].Scaling != nil {
			out = append(out, n)
		}
	}
	return out
}

// acting returns the node that acts for a location: of those with a driver that
// send reports the one that runs longest, then the smallest id.
func (r *roster) acting(location routing.LocationName) (n members.Registration, known bool) {
	reporting := slices.DeleteFunc(r.drivers(location), func(n members.Registration) bool {
		age, _ := r.age(n)
		return age >= goneAfter
	})
	if len(reporting) == 0 {
		return n, false
	}
	return slices.MinFunc(reporting, func(a, b members.Registration) int {
		return cmp.Or(r.reports[a.ID].Started.Compare(r.reports[b.ID].Started), cmp.Compare(a.ID, b.ID))
	}), true
}

// able returns the node that can change the units of a location now.
func (r *roster) able(location routing.LocationName) (members.Registration, error) {
	n, known := r.acting(location)
	if known {
		return n, nil
	}
	var names []string
	for _, n := range r.drivers(location) {
		names = append(names, n.Name)
	}
	if len(names) == 0 {
		return n, api.Errorf(api.Conflict, "no node of %s can change its number of units: want a section scaling in the node file of one", location)
	}
	return n, api.Errorf(api.Unavailable, "the nodes that can change the number of units of %s cannot be reached: %s", location, strings.Join(names, ", "))
}

// applied reports whether any node of a location knows that an order was carried
// out.
func (r *roster) applied(location routing.LocationName, id intent.ID) bool {
	return slices.ContainsFunc(r.nodes, func(n members.Registration) bool {
		report := r.reports[n.ID].Scaling
		return n.Place == location && report != nil && report.Applied == id
	})
}

// superseded reports whether a node of a location has carried out a later order, which
// this node has yet to receive.
func (r *roster) superseded(location routing.LocationName, o *ordered) bool {
	return slices.ContainsFunc(r.nodes, func(n members.Registration) bool {
		report := r.reports[n.ID].Scaling
		return n.Place == location && report != nil && o.ID.Less(report.Applied) && !o.Seen.Has(report.Applied)
	})
}

// acts reports whether this node acts for its location now.
func (s *Scaling) acts(r *roster) bool {
	n, known := r.acting(s.Config.Location)
	return known && n.ID == s.members.Replicas.Id() && r.informed(n.Place)
}

// informed reports whether this node knows what the others of a location have done, or
// has waited long enough for it. Until it has heard most nodes its registry is that
// of its last run, where nodes that are back may be listed as leaving.
func (r *roster) informed(location routing.LocationName) bool {
	heard := 0
	for _, n := range r.nodes {
		if report, known := r.reports[n.ID]; known && !report.LastSeen.Before(r.began) {
			heard++
		}
	}
	return 2*heard > len(r.nodes) && r.complete(location) || r.now.Sub(r.began) >= settleTime
}

// cutOff reports whether this node may be the one that is cut off: another one of
// its location sends no reports, and neither do most locations.
func (s *Scaling) cutOff(r *roster) bool { return !r.complete(s.Config.Location) && !s.inTouch() }

// complete reports whether the reports of all nodes of a location arrive, since this
// node listens.
func (r *roster) complete(location routing.LocationName) bool {
	return !slices.ContainsFunc(r.of(location), func(n members.Registration) bool {
		age, known := r.age(n)
		return !known || age >= members.ContactTime || r.reports[n.ID].LastSeen.Before(r.began)
	})
}

// counted returns how many units a location is meant to have: the number that is
// known, else that of its gateways. Zero counts as unknown while gateways run.
func (r *roster) counted(location routing.LocationName, units int, known bool, err error) (int, error) {
	n := r.gateways(location)
	switch {
	case err != nil || !known:
		return n, err
	case units == 0 && n > 0:
		return 0, fmt.Errorf("the driver counts none, but %s run", api.Counted(n, "gateway"))
	}
	return units, nil
}

// gateways counts the gateways that are registered in a location: its units,
// where the driver cannot count. One that has sent no report for as long as a new one
// may take to start no longer counts.
func (r *roster) gateways(location routing.LocationName) (n int) {
	for _, node := range r.of(location) {
		if age, _ := r.age(node); node.Has(intent.RoleGateway) && age < startTime {
			n++
		}
	}
	return n
}
