package views

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/routing"
	"meridian/routing/steering"
)

// reportReturn reports a location that was enabled for a share of its clients. It returns false
// for any other override.
func (l liveView) reportReturn(add problems.Add, h *intent.Held) bool {
	ramp, ok := h.Ramp()
	if !ok || l.Outcome.At(h.Target()).Plan == "" { // a removed location has no setting
		return false
	}
	name, arguments := h.Object.Name(), h.Object.Name()
	if profile, location, ok := h.Object.ProfileLocation(); ok {
		name, arguments = location+" (profile "+profile+")", location+" --profile "+profile
	}
	shed, _ := strconv.Atoi(h.Text)
	state := fmt.Sprintf("location %s receives %s of its clients", name, keptShare(shed))
	switch {
	case ramp.Ended:
		add(catalogue.RampStopped, string(h.Object), "%s: %s. To continue, run: meridian location enable %s --over 10m", state, h.Reason, arguments)
	case ramp.Over > 0:
		add(catalogue.PartlyDrained, string(h.Object), "%s, and will receive all of them at %s unless errors rise. It has been enabled%s",
			state, l.Folded.Add(ramp.Over-h.Age).UTC().Format(time.RFC3339), l.describeOverride(h))
	default:
		add(catalogue.PartlyDrained, string(h.Object), "%s, as set%s. To give it all of them, run: meridian location enable %s", state, l.describeOverride(h), arguments)
	}
	return true
}

// reportWarmUps reports the locations that are warming up after a recovery.
func (l liveView) reportWarmUps(add problems.Add) {
	profiles := map[routing.LocationName][]string{}
	for t, share := range l.Warming {
		profiles[t.Location] = append(profiles[t.Location], fmt.Sprintf("%s (%s)", t.Profile, keptShare(int(share.Slots))))
	}
	for at, names := range profiles {
		slices.Sort(names)
		add(catalogue.WarmingUp, "location/"+string(at), "location %s has recovered and is warming up, so it receives only some of its clients for %s", at, configs.Listed(names))
	}
}

// noteWarmUp adds a note to a trace if a location is warming up for a profile.
func (l liveView) noteWarmUp(id routing.ProfileID, at routing.LocationName, trace *routing.Trace) {
	if share, warming := l.Warming[steering.Target{Profile: l.Service.Plan.Profiles[id].Name, Location: at}]; warming {
		addNote(trace, fmt.Sprintf("location %s has recovered and is warming up, so it receives %s of its clients", at, keptShare(int(share.Slots))))
	}
}

func keptShare(shed int) string {
	return fmt.Sprintf("%.3g%%", 100-100*float64(shed)/routing.Slots)
}
