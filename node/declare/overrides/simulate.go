package overrides

import (
	"context"
	"errors"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Simulate returns the snapshot that would result from executing commands under the
// plan g. It changes nothing. A failed safety check is reported in notes and does not
// stop the simulation.
func (o *Overrides) Simulate(ctx context.Context, l *snapshot.Live, g *snapshot.Generation, commands []intent.Command) (after *routing.Snapshot, notes []string, err error) {
	in := o.inputFor(g, commands)
	drafts, notes, err := draft(g, in, commands)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range commands {
		if g.Bundle == l.Bundle { // the forecast itself covers only the most queried profiles
			stranded, _ := checkStranded(l, c)
			notes = slices.Concat(notes, stranded, deposingNotes(l, c))
		}
	}
	id := intent.ID{Time: o.opts.Table.Tick(time.Now()), Node: intent.NodeID(o.opts.Table.Any.ID())}
	var refused *api.Error
	warnings, err := o.runSafetyChecks(ctx, l, commands, nil, drafts, in, id)
	for _, w := range warnings {
		notes = append(notes, w.Text)
	}
	switch {
	case errors.As(err, &refused) && refused.Kind == api.Conflict:
		notes = append(notes, "this change would be rejected: "+refused.Error())
		for i := range drafts {
			drafts[i].Reason, drafts[i].Bypass = "supposed", []string{catalogue.CheckMinEnabled}
		}
	case err != nil:
		return nil, nil, err
	}
	after = l.SnapshotWith(g, in.With(drafts, id))
	return after, slices.Concat(notes, geographyNotes(l.Snapshot, after), activationNotes(l)), nil
}
