package views

import (
	"fmt"
	"strconv"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// diversions reports running drills, and locations and endpoints that are partly drained.
// They are intended, so only a stopped ramp affects the exit code of status.
func (l liveView) diversions() []api.Problem {
	var out []api.Problem
	add := problems.Collect(&out)
	for id, h := range snapshot.Drills(l.Outcome) {
		if s, err := drill.DecodeSpec(h.Detail); err == nil {
			where, abort := string(s.Location), ""
			if s.Profile != "" {
				where, abort = where+" for profile "+string(s.Profile), " "+id
			}
			add(catalogue.DrillRunning, "drill/"+id, "drill %s is running in %s, so %s. It was started by %s and ends at %s. To end it now, run: meridian drill abort%s",
				id, where, drillEffect(&s), describeAuthor(h), h.ID.Time.Wall().Add(s.For).UTC().Format(time.RFC3339), abort)
		}
	}
	for t, e := range l.Outcome.Effective {
		if slots, _ := strconv.Atoi(e.Text); t.Property == intent.Shed && slots > 0 && !l.isDisabled(t.Object) && !l.reportReturn(add, e.By) {
			add(catalogue.PartlyDrained, string(t.Object), "%s %s is partly drained%s, so %s. %s",
				t.Object.Kind(), t.Object.Name(), l.describeOverride(e.By), sentElsewhere(float64(slots)/routing.Slots),
				l.howToUndo(t, "restore"))
		}
	}
	l.movedProfiles(add)
	l.reportWarmUps(add)
	return sorted(out)
}

// isDisabled reports whether a location or an endpoint is disabled completely.
func (l liveView) isDisabled(o intent.Object) bool {
	if o.Kind() == "location" {
		return l.Assess(routing.LocationName(o.Name())).Disabled()
	}
	id, known := l.EndpointOf(o.Name())
	return known && l.Snapshot.EndpointState(id).Switch == routing.Off
}

func drillEffect(s *drill.Spec) string {
	switch {
	case s.Portion() < 1:
		return sentElsewhere(s.Portion())
	case s.Mode == drill.Outage:
		return "its probes and requests fail as in an outage"
	case s.Mode == drill.Loss:
		return "its clients are sent elsewhere and requests that still arrive are refused"
	}
	return "its clients are sent elsewhere and requests that still arrive are relayed"
}

func sentElsewhere(share float64) string {
	return fmt.Sprintf("%.3g%% of its clients are sent elsewhere", 100*share)
}
