package preflight

import (
	"maps"
	"slices"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// unchanged lists the parts of two plans that have the same servers, and therefore no replacement.
// Finding them is much quicker than grouping their servers.
type unchanged struct {
	profiles map[routing.ProfileName]bool // their primary checks may differ
	backends bool
}

func findUnchanged(before, next *snapshot.Generation) unchanged {
	out := unchanged{map[routing.ProfileName]bool{}, sameBackends(before.Service, next.Service)}
	sameServer := func(a, b healthprobe.TargetID) bool {
		x, y := before.Index.Monitor[a], next.Index.Monitor[b]
		return x.Location == y.Location && x.SameProbe(&y.Target)
	}
	for i := range next.Service.Plan.Profiles {
		id, p := routing.ProfileID(i), &next.Service.Plan.Profiles[i]
		old, known := before.Structure.ProfileID(p.Name)
		same := known && len(before.Service.Plan.Profiles[old].Endpoints) == len(p.Endpoints)
		for j := range p.Endpoints {
			same = same && slices.EqualFunc(before.TargetsOf(old, j), next.TargetsOf(id, j), sameServer)
		}
		out.profiles[p.Name] = same
	}
	return out
}

func sameBackends(a, b *configs.Service) bool {
	if len(a.Backends) != len(b.Backends) || len(a.Probes) != len(b.Probes) {
		return false
	}
	for i := range a.Backends {
		if !a.Backends[i].Equal(&b.Backends[i]) {
			return false
		}
	}
	for i := range a.Probes {
		if a.Probes[i].ID != b.Probes[i].ID || !a.Probes[i].SameProbe(&b.Probes[i]) {
			return false
		}
	}
	return len(a.Listeners) == 0 || maps.EqualFunc(listenersByBackend(a), listenersByBackend(b), slices.Equal)
}
