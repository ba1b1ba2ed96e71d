package views

import (
	"slices"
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
	if len(trace.Steps) == 0 {
		return
	}
	step := &trace.Steps[0]
	for i := range l.Service.Places {
		location := l.Service.Places[i].Name
		for _, id := range l.TargetsOfGateways(location) {
			drill := l.outageDrillOf(id)
			note := "the probes of " + location.Label() + " fail because of outage drill " + drill
			if drill != "" && !slices.Contains(step.Notes, note) && l.dependsOnLocation(profile, location) {
				step.Notes = append(step.Notes, note)
			}
		}
	}
}

func (l liveView) dependsOnLocation(profile routing.ProfileID, location routing.LocationName) bool {
	return slices.ContainsFunc(l.TargetsIn(location), func(id healthprobe.TargetID) bool {
		_, dependent := l.DependentProfiles(id, []routing.ProfileID{profile})
		return len(dependent) > 0
	})
}
