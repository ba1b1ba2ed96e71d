package demo

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// reconnectDelay is the pause before following another node's events after one is lost.
const reconnectDelay = 200 * time.Millisecond

// followEvents prints the events of a running node until ctx is canceled. It prints
// nothing during the tour, which has its own reports.
func (d *Demo) followEvents(ctx context.Context) {
	for ctx.Err() == nil {
		if all := d.runningSites(); len(all) > 0 {
			d.followSite(ctx, all[0])
		}
		_ = sleep(ctx, reconnectDelay) // ctx is checked above
	}
}

// followSite prints the events of one node until its stream ends.
func (d *Demo) followSite(ctx context.Context, s *site) {
	printed := []string{
		catalogue.PlanChanged, catalogue.PlanRejected, catalogue.PlanHeld, catalogue.TargetDown,
		catalogue.TargetUp, catalogue.Switched, catalogue.DrillStarted, catalogue.DrillEnded,
	}
	after := ""
	if all, err := s.api.Events(ctx, "", 0); err == nil && len(all.Events) > 0 {
		after = all.Events[len(all.Events)-1].ID
	}
	_ = s.api.Stream(ctx, after, func(e api.Event) error { // ends when the node or the demo stops
		if slices.Contains(printed, e.Kind) && !d.touring.Load() {
			printLine(d.options.Out, "%s  at %s: %s", clock(e.At), s.Display, e.Text)
		}
		return nil
	})
}
