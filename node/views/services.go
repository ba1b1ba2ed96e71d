package views

import (
	"cmp"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/routing"
)

// maxServices limits the rows of the grid in a status.
const maxServices = 1000

// reasons holds the state of a service in each location.
type reasons = map[routing.LocationName]current.Reason

// services returns the grid of services by location.
func (l liveView) services(backends current.BackendHealth) (out []api.ServiceStatus) {
	worst, known := map[string]current.Reason{}, map[routing.ProfileID]reasons{}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		row := api.ServiceStatus{Profile: string(name), Host: l.Service.HostOf(name), Locations: map[string]string{}}
		row.SteeringState, row.Active = l.steeringState(id), l.activeLocation(id)
		bypassed := backends.Bypassed(id)
		for location, state := range l.serviceStates(id, known) {
			if slices.Contains(bypassed, location) {
				state = state.Impaired()
			}
			row.Locations[string(location)], worst[row.Profile] = state.String(), max(worst[row.Profile], state)
		}
		if len(row.Locations) > 0 && !l.Service.Unused(id) {
			out = append(out, row)
		}
	}
	slices.SortStableFunc(out, func(a, b api.ServiceStatus) int { return cmp.Compare(worst[b.Profile], worst[a.Profile]) })
	return out[:min(len(out), maxServices)]
}

// backendHealth combines the reports of the gateways that are in contact.
func (vw *Views) backendHealth(l *current.Live) current.BackendHealth {
	unusable, reports := map[routing.LocationName][]map[string]bool{}, vw.o.Registry.Reports()
	for _, n := range vw.o.Registry.Registered() {
		if r := reports[n.ID]; n.CanTakeOver() && time.Since(r.LastSeen) < members.ContactTime {
			unusable[n.Place] = append(unusable[n.Place], r.UnusableSet(l.Version.Hash, l.Index.Backends))
		}
	}
	return l.BackendHealth(unusable)
}

// withSteering adds the findings of steering to the grid, and lists the services that have one
// before those that are up everywhere.
func (vw *Views) withSteering(l *current.Live, grid []api.ServiceStatus) (out []api.ServiceStatus) {
	var healthy []api.ServiceStatus
	for _, row := range grid {
		row.Steering = vw.o.Steering.Labels(l, routing.ProfileName(row.Profile))
		notable := len(row.Steering) > 0 || row.Active != nil && (row.Active.NoMajority || row.Active.Activated)
		for _, state := range row.Locations {
			notable = notable || state != current.ReasonUp.String() && state != current.ReasonUnchecked.String()
		}
		if notable {
			out = append(out, row)
		} else {
			healthy = append(healthy, row)
		}
	}
	return append(out, healthy...)
}

// serviceStates returns the state of a profile in each of its locations. known caches those
// of nested profiles.
func (l liveView) serviceStates(profile routing.ProfileID, known map[routing.ProfileID]reasons) reasons {
	states := reasons{}
	add := func(location routing.LocationName, s current.Reason) {
		if other, seen := states[location]; seen {
			s = s.With(other)
		}
		states[location] = s
	}
	for id, e := range l.Endpoints(profile) {
		state := l.AssessEndpoint(id).Reason
		var below reasons // a nested profile may serve from other locations than its endpointLocation
		if child, nested := l.Structure.ProfileID(e.Target.Profile); nested && !l.Declares(e.Home()) {
			if known[child] == nil {
				known[child] = l.serviceStates(child, known)
			}
			below = known[child]
		}
		if at := cmp.Or(e.Home(), e.Location); l.Declares(at) && len(below) == 0 {
			add(at, state)
		}
		for location, s := range below {
			if state == current.ReasonDisabled {
				s = state
			}
			add(location, s)
		}
	}
	return states
}
