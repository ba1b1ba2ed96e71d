package drillrunner

import (
	"cmp"
	"context"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
)

// buildReport computes the report of a drill, with the overrides and switchovers that the cluster's timeline has
// for its time. They are stored with the report, which outlives the timeline.
func (d *Runner) buildReport(ctx context.Context, r *drillRun, t *drill.Timeline) *drill.Report {
	d.mu.Lock()
	q := api.EventQuery{
		Since: r.Began, Until: r.Ended, Profile: string(r.spec.Profile), Limit: drill.MaxChanges,
		Kinds: []string{
			catalogue.Switched, catalogue.ActiveLocationChanged, catalogue.Switchover, catalogue.LocationReleased,
		},
	}
	d.mu.Unlock()
	found, err := d.opts.Events(ctx, q)
	var changes []drill.Change
	for _, e := range found.Events {
		c := drill.Change{At: drill.StampOf(e.At), Subject: e.Subject, Text: e.Text, Reason: e.Reason}
		if c.Profile = cmp.Or(e.Profiles...); e.By != "" {
			c.By = api.DescribeCaller(e.By)
		}
		changes = append(changes, c)
	}
	var gap string
	switch {
	case err != nil:
		gap = "the timeline could not be read"
	case found.More:
		gap = "only the latest ones fit; run meridian events to see all"
	}
	report := drill.NewReport(t)
	report.SetChanges(changes, gap)
	return report
}
