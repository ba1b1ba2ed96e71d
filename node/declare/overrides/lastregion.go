package overrides

import (
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend"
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

// lastBackendFindings warns if a command leaves APIs or listeners without a backend.
func lastBackendFindings(l, next *snapshot.Live, c intent.Command) []api.Finding {
	if c.Object.Kind() != "backend" {
		return nil
	}
	name := strings.ToLower(c.Object.Name())
	lost := map[string]bool{name: takesRequests(l, name) && !takesRequests(next, name)}
	for _, p := range l.Service.Pools {
		usable := func(l *snapshot.Live) bool {
			return slices.ContainsFunc(p.Members, func(m backend.Member) bool { return takesRequests(l, m.Backend) })
		}
		lost[strings.ToLower(p.Name)] = usable(l) && !usable(next)
	}
	isLost := func(target string) bool { return lost[strings.ToLower(target)] }
	var users []string
	for i := range l.Service.APIs {
		if a := &l.Service.APIs[i]; slices.ContainsFunc(snapshot.TargetsOfAPI(a), isLost) {
			users = append(users, "API "+a.Name)
		}
	}
	for i := range l.Service.Listeners {
		if listener := &l.Service.Listeners[i]; slices.ContainsFunc(listener.Backends(), isLost) {
			users = append(users, "listener "+listener.Name)
		}
	}
	if len(users) == 0 {
		return nil
	}
	text := fmt.Sprintf("no backend would be left for %s, whose requests would fail", configs.Listed(users))
	return []api.Finding{{Rule: api.FindingLastRegion, Severity: "warning", Text: text}}
}

// takesRequests reports whether operators have neither disabled a backend nor tripped its breaker.
func takesRequests(l *snapshot.Live, name string) bool {
	breaker := intent.Target{Object: intent.BackendObject(strings.ToLower(name)), Property: intent.Breaker}
	return isEnabled(l, backend.Member{Backend: name}) && l.Outcome.At(breaker).Text != "open"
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
