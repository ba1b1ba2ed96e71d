package plans

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
)

// checkProbeValues rejects a plan that adds named values to probe headers while a node would send the
// references literally. Earlier releases reject new keys themselves, but this feature has none.
func (pc *peerCompiler) checkProbeValues(before, next *snapshot.Generation) error {
	others := pc.o.Members.Others()
	old := slices.IndexFunc(others, func(n members.Registration) bool { return !n.Supports(intent.FeatureProbeValues) })
	if old < 0 || before == nil {
		return nil
	}
	existing := probesWithValues(before.Service)
	for _, name := range slices.Sorted(maps.Keys(probesWithValues(next.Service))) {
		if !existing[name] {
			return fmt.Errorf("the health check of %s has a named value in a header, but node %s runs an earlier release, "+
				"which would send the reference literally; upgrade that node first", name, others[old].Name)
		}
	}
	return nil
}

// probesWithValues returns the objects whose main check has named values in its headers.
func probesWithValues(s *configs.Service) map[string]bool {
	out := map[string]bool{}
	for i := range s.Monitors {
		if m := &s.Monitors[i]; len(m.Check.Values) > 0 && len(m.Check.Headers) > 0 {
			out["profile "+cmp.Or(string(m.Profile), s.Name)] = true
		}
	}
	for i := range s.Probes {
		if t := &s.Probes[i]; len(t.Check.Values) > 0 && len(t.Check.Headers) > 0 {
			out["backend "+string(t.ID)] = true
		}
	}
	return out
}
