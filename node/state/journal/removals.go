package journal

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Nothing observes the recovery of a subject that has left the plan, so the journal ends its faults with the
// event catalogue.RemovedFromPlan.

// trackFault updates the open faults with an event.
func (j *Journal) trackFault(e *api.Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if catalogue.EventOf(e.Kind).IsFault() {
		if !slices.Contains(j.faults[e.Subject], e.Kind) {
			j.faults[e.Subject] = append(j.faults[e.Subject], e.Kind)
		}
		return
	}
	endsWith := func(kind string) bool { return catalogue.EventOf(kind).EndsWith(e.Kind) }
	if j.faults[e.Subject] = slices.DeleteFunc(j.faults[e.Subject], endsWith); len(j.faults[e.Subject]) == 0 {
		delete(j.faults, e.Subject)
	}
}

// recordRemovals records the subjects of open faults that next no longer has, and the gateways that have left.
func (j *Journal) recordRemovals(prev, next *snapshot.Live) {
	var gone []string
	j.mu.Lock()
	for subject, kinds := range j.faults {
		stays := func(kind string) bool { return canEnd(prev.Generation, next.Generation, subject, kind) }
		if !slices.ContainsFunc(kinds, stays) {
			gone = append(gone, subject)
		}
	}
	j.mu.Unlock()
	for _, subject := range slices.Sorted(slices.Values(gone)) {
		j.Record(removalOf(prev.Generation, subject))
	}
	remaining, before := gatewayNodes(next.Service), gatewayNodes(prev.Service)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, stays := remaining[name]; !stays {
			j.add(api.Event{
				Kind: catalogue.RemovedFromPlan, Subject: "node/" + name, Locations: []string{string(before[name])},
				Text: fmt.Sprintf("node %s is no longer one of the gateways", name),
			}, !j.catchingUp())
		}
	}
}

// canEnd reports whether the plan g still has the part that would observe the end of a fault.
func canEnd(before, g *snapshot.Generation, subject, faultKind string) bool {
	object := intent.Object(subject)
	switch name := object.Name(); object.Kind() {
	case "target":
		return g.Index.Monitor[healthprobe.TargetID(name)] != nil
	case "backend":
		return serverOf(before, name) == serverOf(g, name) && watchesBackend(g, name, faultKind)
	case "location":
		return g.Declares(routing.LocationName(name))
	}
	return true // steering ends its own findings
}

// serverOf returns the host and port of a backend. The health of a backend that gets another starts anew.
func serverOf(g *snapshot.Generation, backend string) string {
	if i, listed := g.Index.BackendAt[backend]; listed {
		return g.Service.Backends[i].URL.Host
	}
	return ""
}

func watchesBackend(g *snapshot.Generation, name, faultKind string) bool {
	i, listed := g.Index.BackendAt[name]
	switch {
	case !listed:
		return false
	case faultKind == catalogue.BackendDown:
		return slices.ContainsFunc(g.Service.Probes, func(t healthprobe.Target) bool { return string(t.ID) == name })
	case faultKind == catalogue.BackendOutlier:
		isMember := func(m backend.Member) bool { return strings.EqualFold(m.Backend, name) }
		return slices.ContainsFunc(g.Service.Pools, func(p backend.Pool) bool {
			return slices.ContainsFunc(p.Members, isMember)
		})
	}
	return g.Service.Backends[i].Breaker != nil
}

// removalOf returns the event for a subject. Only the previous plan g can say what it belonged to.
func removalOf(g *snapshot.Generation, subject string) api.Event {
	kind, name, _ := strings.Cut(subject, "/")
	e := api.Event{
		Kind: catalogue.RemovedFromPlan, Subject: subject,
		Text: fmt.Sprintf("%s %s is no longer monitored, because the plan has changed", kind, name),
	}
	var location string
	if m := g.Index.Monitor[healthprobe.TargetID(name)]; m != nil && kind == "target" {
		if location = string(g.LocationOf(m)); m.Profile != "" {
			e.Profiles = []string{string(m.Profile)}
		}
	} else if i, listed := g.Index.BackendAt[name]; listed && kind == "backend" {
		location = g.Service.Backends[i].Region
	}
	if location != "" {
		e.Locations = []string{location}
	}
	return e
}

// gatewayNodes returns the location of each registered node that runs a gateway.
func gatewayNodes(s *configs.Service) map[string]routing.LocationName {
	out := map[string]routing.LocationName{}
	for i := range s.Gateways {
		g := &s.Gateways[i]
		if g.Registered && !g.Balancer {
			out[g.Name] = g.Location
		}
		for _, node := range g.Nodes {
			out[node] = g.Location
		}
	}
	return out
}
