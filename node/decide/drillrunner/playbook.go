package drillrunner

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// PreparePlaybook runs the checks before a drill for the rehearsal of a playbook, and scales the receiving
// locations. services lists those that move without a switchover.
func (d *Runner) PreparePlaybook(
	ctx context.Context, o api.DrillOrder, services []routing.ProfileName, t api.ChangeOptions,
) (drill.Spec, []api.Finding, error) {
	o.For = "1h" // a specification needs a duration, although a playbook has none
	spec, err := specOf(o, t, time.Now())
	if err != nil {
		return spec, nil, api.Errorf(api.Invalid, "%v", err)
	}
	l := d.opts.Snapshots.Load()
	spec.Services = append([]routing.ProfileName{}, services...)
	spec.Context = d.contextOf(l, &spec)
	findings, err := d.prepare(ctx, l, &spec, t, nil, t.Timeout)
	return spec, findings, err
}

// WhyStayed explains why DNS still sends clients of a service to a location that it should have left, or returns "".
func WhyStayed(l *snapshot.Live, id routing.ProfileID, location routing.LocationName) string {
	for _, result := range profileResults(l, &drill.Spec{Profile: l.Service.Plan.Profiles[id].Name, Location: location}) {
		return result.Why
	}
	return ""
}
