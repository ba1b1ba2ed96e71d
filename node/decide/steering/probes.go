package steering

import (
	"cmp"
	"maps"
	"slices"

	"meridian/healthprobe"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// servers holds the probe targets of each server. A gateway has several if it is dual-stack.
type servers map[string][]healthprobe.TargetID

// serversOf returns the enabled servers of a profile that are not down, by location.
func serversOf(l *snapshot.Live, id routing.ProfileID) map[routing.LocationName]servers {
	out := map[routing.LocationName]servers{}
	for _, part := range l.Tree(id) {
		i := -1
		for endpoint := range l.Endpoints(part) {
			i++
			at, bound := l.PositionOf(endpoint)
			if !bound || l.Snapshot.EndpointState(endpoint).Switch == routing.Off {
				continue
			}
			if out[at] == nil {
				out[at] = servers{}
			}
			for _, target := range l.TargetsOf(part, i) {
				if m := l.Index.Monitor[target]; l.Health(target) != routing.Down {
					name := cmp.Or(cmp.Or(l.Index.Monitor[m.Refines], m).Gateway, string(target))
					out[at][name] = append(out[at][name], target)
				}
			}
		}
	}
	return out
}

// probedReports turns the headers of probe responses into reports for the profiles that use them. Profiles
// that share a health check also share its report. The rates of different profiles are not added up.
func probedReports(l *snapshot.Live, loads map[healthprobe.TargetID]healthprobe.LoadReport) reports {
	out := reports{}
	if len(loads) == 0 {
		return out
	}
	for _, id := range l.Service.Services {
		for at, all := range serversOf(l, id) {
			if r, found := all.report(loads); found {
				r.Report = withLoad(r.Report, l, at, len(all))
				out[reportKey{Profile: l.Service.Plan.Profiles[id].Name, Location: at}] = r
			}
		}
	}
	return out
}

// report combines the reports of the servers. Silent ones are assumed to be like the others.
func (all servers) report(loads map[healthprobe.TargetID]healthprobe.LoadReport) (r report, found bool) {
	var values []healthprobe.Load
	silent := len(all)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, target := range all[name] {
			if probe, known := loads[target]; known {
				values, silent = append(values, probe.Servers...), silent-1
				if probe.At.After(r.at) {
					r.at, r.lifetime = probe.At, probe.Lifetime
				}
				break
			}
		}
	}
	var load, errors, rate mean
	for _, v := range values {
		load.add(v.Load, 1)
		rate.add(v.Rate, 1)
	}
	for _, v := range values {
		errors.add(v.Errors, max(*cmp.Or(v.Rate, rate.times(1), new(1.0)), idleRate))
	}
	r.Report = steering.Report{Load: load.times(1), Errors: errors.times(1), Rate: rate.times(len(values) + silent)}
	return r, len(values) > 0
}

// mean is a weighted average of optional values.
type mean struct{ sum, weight float64 }

func (m *mean) add(v *float64, weight float64) {
	if v != nil {
		m.sum, m.weight = m.sum+*v*weight, m.weight+weight
	}
}

// times returns n times the average, or nil if there are no values.
func (m *mean) times(n int) *float64 {
	if m.weight == 0 {
		return nil
	}
	return new(float64(n) * m.sum / m.weight)
}

// withLoad derives a missing load from the rate. Each server is a unit, unless there is only one
// and it stands for the units of sku.capacity, as a load balancer does.
func withLoad(r steering.Report, l *snapshot.Live, at routing.LocationName, units int) steering.Report {
	for i := range l.Service.Regions {
		if region := &l.Service.Regions[i]; region.Name == at && region.UnitRPS > 0 && r.Load == nil && r.Rate != nil {
			if units <= 1 {
				units = max(region.Capacity, 1)
			}
			r.Load = new(*r.Rate / float64(units*region.UnitRPS))
		}
	}
	return r
}
