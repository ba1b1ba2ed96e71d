package views

import (
	"cmp"
	"slices"

	"meridian/admin/api"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// services returns the grid of services by location.
func (l liveView) services() (out []api.ServiceStatus) {
	worst := map[string]snapshot.Reason{}
	for _, id := range l.listedProfiles() {
		name := l.Service.Plan.Profiles[id].Name
		row := api.ServiceStatus{Profile: string(name), Host: l.Service.HostOf(name), Locations: map[string]string{}}
		row.SteeringState, row.Active = l.steeringState(id), l.activeLocation(id)
		for location, a := range l.AssessWhereabouts(id) {
			if l.Declares(location) {
				row.Locations[string(location)], worst[row.Profile] = a.Reason.String(), max(worst[row.Profile], a.Reason)
			}
			if l.Declares(location) && l.MaintenanceOf(id) != nil && !a.Withheld() {
				row.Locations[string(location)] = "maintenance"
			}
		}
		if len(row.Locations) > 0 && !l.Service.Unused(id) {
			out = append(out, row)
		}
	}
	slices.SortStableFunc(out, func(a, b api.ServiceStatus) int { return cmp.Compare(worst[b.Profile], worst[a.Profile]) })
	return out
}

// listedProfiles returns the services, and the profiles of which a service is only an alias.
func (l liveView) listedProfiles() []routing.ProfileID {
	out := slices.Clone(l.Service.Services)
	for _, id := range l.Service.Services {
		if p := &l.Service.Plan.Profiles[id]; len(p.Endpoints) == 1 {
			if to, nested := l.Structure.ProfileID(p.Endpoints[0].Target.Profile); nested && !l.Service.IsGenerated(to) {
				out = append(out, to)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// withSteering adds the findings of steering to the grid, and lists the services that have one
// before those that are up everywhere.
func (vw *Views) withSteering(l *snapshot.Live, grid []api.ServiceStatus) (out []api.ServiceStatus) {
	var healthy []api.ServiceStatus
	for _, row := range grid {
		row.Steering = vw.o.Steering.Labels(l, routing.ProfileName(row.Profile))
		notable := len(row.Steering) > 0 || row.Active != nil && (row.Active.NoMajority || row.Active.Activated)
		for _, state := range row.Locations {
			notable = notable || state != snapshot.ReasonUp.String() && state != snapshot.ReasonUnchecked.String()
		}
		if notable {
			out = append(out, row)
		} else {
			healthy = append(healthy, row)
		}
	}
	return append(out, healthy...)
}
