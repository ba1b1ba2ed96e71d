package overrides

import (
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxGeographyNotes limits the warnings of one change.
const maxGeographyNotes = 50

// geographyNotesFor is geographyNotes for new overrides. It computes their snapshot only if
// the plan has a profile to warn about.
func geographyNotesFor(l *snapshot.Live, in intent.Input) []string {
	if !slices.ContainsFunc(l.Service.Plan.Profiles, func(p routing.Profile) bool { return p.ConfinesByGeography() }) {
		return nil
	}
	return geographyNotes(l.Snapshot, l.WithOverrides(in).SnapshotFrom(l, snapshot.Changes{Nodes: true}))
}

// geographyNotes warns if a change moves the clients of a strict profile to another mapping, or
// leaves a residency boundary without an available endpoint. The plans may differ.
func geographyNotes(before, after *routing.Snapshot) (notes []string) {
	for id := range routing.ProfileID(len(after.Plan().Profiles)) {
		p := &after.Plan().Profiles[id]
		var known []routing.Shortfall
		if old, existed := before.ProfileID(p.Name); existed {
			known = before.Shortfalls(old)
		}
		for _, f := range after.Shortfalls(id) {
			if i := slices.IndexFunc(known, f.Like); i >= 0 {
				f.Codes = slices.DeleteFunc(f.Codes, func(c routing.GeoCode) bool { return slices.Contains(known[i].Codes, c) })
			}
			if len(f.Codes) > 0 {
				notes = append(notes, snapshot.ShortfallText(p, f))
			}
		}
	}
	if more := len(notes) - maxGeographyNotes; more > 0 {
		notes = append(notes[:maxGeographyNotes], fmt.Sprintf("omitted %s about strict and residency profiles", api.Counted(more, "more warning")))
	}
	return notes
}
