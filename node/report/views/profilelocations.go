package views

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// profileSettings lists the profiles that have their own overrides in a location, by name.
func (vw *Views) profileSettings(l *snapshot.Live, location routing.LocationName) (out []api.ProfileSettings) {
	objects := map[string]intent.Object{}
	for t := range l.Outcome.Effective {
		if id, at, ok := l.ProfileLocationOf(t.Object); ok && at == location {
			objects[string(l.Service.Plan.Profiles[id].Name)] = t.Object
		}
	}
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		out = append(out, api.ProfileSettings{Profile: name, Settings: vw.o.Overrides.Settings(l, objects[name], intent.DisableLocation, intent.ShedLocation)})
	}
	return out
}

// movedProfiles reports the locations that operators have disabled or drained for one profile.
func (l liveView) movedProfiles(add problems.Add) {
	for t, e := range l.Outcome.Effective {
		id, location, ok := l.ProfileLocationOf(t.Object)
		if !ok || !t.Property.Off(e.Text) || !l.AssessFor(id, location).OutOfService() && l.reportReturn(add, e.By) {
			continue
		}
		code := catalogue.SwitchedOff
		if t.Property.Sheds() {
			code = catalogue.PartlyDrained
		}
		add(code, string(t.Object), "%s. %s, run: meridian location enable %s --profile %s",
			l.describeMove(e.By), undoPurpose(e.By, "restore"), location, l.Service.Plan.Profiles[id].Name)
	}
}

// describeMove describes an override of one profile in a location.
func (l liveView) describeMove(h *intent.Held) string {
	profile, location, _ := h.Object.ProfileLocation()
	state, effect := "disabled", ""
	if slots, _ := strconv.Atoi(h.Text); h.Property.Sheds() {
		state, effect = "partly drained", ", so "+sentElsewhere(float64(slots)/routing.Slots)
	}
	if h.Layer == intent.Drill {
		state = "being drilled"
	}
	return fmt.Sprintf("location %s is %s for profile %s%s%s", location, state, profile, l.describeOverride(h), effect)
}

// noteMoves adds a note to a trace for each override that moves the profile, or one that it
// nests, out of a location.
func (l liveView) noteMoves(profile routing.ProfileID, trace *routing.Trace) {
	for _, id := range l.Tree(profile) {
		for _, e := range l.Endpoints(id) {
			l.noteWarmUp(id, e.Home(), trace)
			if by := l.AssessFor(id, e.Home()).Moved; by != nil {
				addNote(trace, l.describeMove(by))
			}
		}
	}
}

// addNote adds a note to the first step of a trace, unless it is there already.
func addNote(trace *routing.Trace, note string) {
	if len(trace.Steps) > 0 && !slices.Contains(trace.Steps[0].Notes, note) {
		trace.Steps[0].Notes = append(trace.Steps[0].Notes, note)
	}
}
