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
	// changed has the hosts of the backends that differ. It is nil if any of them may.
	changed map[string]bool
}

func findUnchanged(before, next *snapshot.Generation) unchanged {
	out := unchanged{map[routing.ProfileName]bool{}, changedHosts(before.Service, next.Service)}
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

// changedHosts relies on servers with different host names never standing for each other.
func changedHosts(a, b *configs.Service) map[string]bool {
	if len(a.Backends) != len(b.Backends) ||
		len(a.Listeners) > 0 && !maps.EqualFunc(listenersByBackend(a), listenersByBackend(b), slices.Equal) {
		return nil
	}
	out, before, after := map[string]bool{}, a.BackendProbes(), b.BackendProbes()
	for i := range a.Backends {
		x, y := &a.Backends[i], &b.Backends[i]
		sameProbe := before[i] == after[i] || before[i] != nil && after[i] != nil && before[i].SameProbe(after[i])
		if !sameProbe || !x.Equal(y) {
			out[x.URL.Hostname()], out[y.URL.Hostname()] = true, true
		}
	}
	return out
}
