package views

import (
	"cmp"
	"time"

	"meridian/healthprobe"
	"meridian/routing"
)

// outageDrillOf returns the id of the outage drill that affects one of the targets, or "".
func (l liveView) outageDrillOf(targets ...healthprobe.TargetID) string {
	for _, id := range targets {
		if drill := l.OutageOf(id); drill != "" {
			return drill
		}
		if l.Health(id) != routing.Down {
			continue
		}
		if drill := l.DownForDrill(id, time.Now()); drill != "" {
			return drill
		}
	}
	return ""
}

// outageDrillNote returns a clause that names the outage drill affecting one of the
// targets, to be appended to their health status. It is empty if there is no such drill.
func (l liveView) outageDrillNote(targets ...healthprobe.TargetID) string {
	if drill := l.outageDrillOf(targets...); drill != "" {
		return " (outage simulated by drill " + drill + ")"
	}
	return ""
}

// noteOutageDrills adds a note to a trace for each outage drill that affects a profile
// or its nested profiles.
func (l liveView) noteOutageDrills(profile routing.ProfileID, trace *routing.Trace) {
	for _, p := range l.Tree(profile) {
		for i := range l.Service.Plan.Profiles[p].Endpoints {
			for _, id := range l.TargetsOf(p, i) {
				if drill := l.outageDrillOf(id); drill != "" {
					addNote(trace, "the probes of "+cmp.Or(l.HomeOf(l.Index.Monitor[id]).Label(), string(id))+" fail because of outage drill "+drill)
				}
			}
		}
	}
}
