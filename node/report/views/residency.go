package views

import (
	"strings"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// boundaryProblems reports the profiles with a residency boundary that has no healthy endpoint.
func (l liveView) boundaryProblems() (out []api.Problem) {
	for id := range routing.ProfileID(len(l.Service.Plan.Profiles)) {
		p := &l.Service.Plan.Profiles[id]
		if !p.HasResidency() {
			continue
		}
		var texts []string
		for _, f := range l.Snapshot.Shortfalls(id) {
			if f.Tier <= routing.TierDegraded {
				texts = append(texts, snapshot.ShortfallText(p, f))
			}
		}
		if len(texts) > 0 {
			out = append(out, api.NewProblem(catalogue.BoundaryDown, "profile/"+string(p.Name), "%s", strings.Join(texts, "; ")))
		}
	}
	return out
}
