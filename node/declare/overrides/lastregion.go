package overrides

import (
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// lastRegionFindings warns if a command disables a location or an endpoint, and leaves a service
// that has used it without a working endpoint. next holds the overrides with the command applied.
func lastRegionFindings(l *snapshot.Live, next intent.Input, c intent.Command) (out []api.Finding) {
	if !slices.Contains([]intent.Property{intent.DisableGateway, intent.DisableLocation, intent.EndpointStatus}, c.Property) {
		return nil
	}
	after := l.WithOverrides(next).SnapshotFrom(l, snapshot.Changes{Nodes: true})
	stranded := map[routing.Tier][]string{} // by the best remaining tier
	for _, id := range l.Service.Services {
		if tier := after.ProfileTier(id); tier < routing.TierDrill && losesEndpoint(l, after, id) {
			stranded[tier] = append(stranded[tier], string(l.Service.Plan.Profiles[id].Name))
		}
	}
	add := func(names []string, effect string) {
		if len(names) > 0 {
			text := fmt.Sprintf("no working endpoint would be left for %s, whose clients would %s", configs.Listed(names), effect)
			out = append(out, api.Finding{Rule: api.FindingLastRegion, Severity: "warning", Text: text})
		}
	}
	add(stranded[routing.TierOff], "get no DNS answer")
	add(stranded[routing.TierDegraded], "be sent to endpoints that are down")
	return out
}

// losesEndpoint reports whether DNS can return an endpoint of a service now, but not in after. Its
// health does not matter, because an endpoint that is down may be the one that still works.
func losesEndpoint(l *snapshot.Live, after *routing.Snapshot, service routing.ProfileID) bool {
	for id := range l.Endpoints(l.Parts(service)...) {
		if l.Snapshot.EndpointTier(id) != routing.TierOff && after.EndpointTier(id) == routing.TierOff {
			return true
		}
	}
	return false
}
