package snapshot

import (
	"maps"
	"slices"

	"meridian/healthprobe"
	"meridian/routing"
)

// gatewayLookup returns the gateways of a location. The result must not be modified.
type gatewayLookup func(routing.LocationID) *routing.LocationState

func (f *Folding) gatewaysIn(id routing.LocationID) *routing.LocationState {
	l := f.Location(id)
	return &routing.LocationState{Gateways: l.Gateways, HostAddrs: l.HostAddrs}
}

// sharedGateways returns a lookup that calls gatewaysIn only once for each location.
func (f *Folding) sharedGateways() gatewayLookup {
	known := make([]*routing.LocationState, len(f.Service.Plan.Locations))
	return func(id routing.LocationID) *routing.LocationState {
		if known[id] == nil {
			known[id] = f.gatewaysIn(id)
		}
		return known[id]
	}
}

// serviceLocation returns the gateways of a location with the health that they have for an
// endpoint with its own checks. It copies shared only if they may differ.
func (f *Folding) serviceLocation(
	id routing.EndpointID, location routing.LocationID, shared *routing.LocationState,
) *routing.LocationState {
	l := shared
	for i, gw := range f.Index.Gateways[f.Service.Plan.Locations[location].Name] {
		if f.Leaving(gw.Name) {
			continue
		}
		check, pools := f.decidingTargets(id, gw.Target)
		g := shared.Gateways[i]
		if check != gw.Target {
			g.Health, g.Detail = f.Health(check), f.healthDetail(check)
		}
		if h := f.Health(pools); (h == routing.Down || h == routing.Failing) && g.Health != routing.Down {
			g.Health, g.Detail.Resort = h, f.healthDetail(pools).Resort
		}
		if g == shared.Gateways[i] && gw.Host == "" {
			continue
		}
		if l == shared {
			l = &routing.LocationState{Gateways: slices.Clone(shared.Gateways), HostAddrs: maps.Clone(shared.HostAddrs)}
		}
		l.Gateways[i] = g
		if gw.Host != "" {
			l.HostAddrs[string(gw.Host)] = f.Statuses[pools].UsableAddresses(f.usableAddresses(gw.Host, check))
		}
	}
	return l
}

// decidingTargets returns the targets that decide the health of a gateway address for an
// endpoint. pools may be empty.
//
// The gateway's own target stands in while the endpoint's has no status. Forcing its status applies to
// all profiles.
func (f *Folding) decidingTargets(id routing.EndpointID, gateway healthprobe.TargetID) (check, pools healthprobe.TargetID) {
	check = gateway
	_, forced := f.overrides.health[gateway]
	for _, target := range f.Index.byEndpoint[id] {
		_, ownForced := f.overrides.health[target]
		switch m := f.Index.Monitor[target]; {
		case m.Refines != gateway && !m.Indirect, forced && !ownForced:
		case m.Service != "":
			pools = target
		case f.Health(target).Judged(), f.Health(target) == routing.Failing && f.Health(gateway) != routing.Down:
			check = target
		}
	}
	return check, pools
}
