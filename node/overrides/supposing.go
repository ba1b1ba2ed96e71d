package overrides

import (
	"context"
	"errors"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/current"
	"meridian/routing"
)

// Suppose returns what would be in service after commands, with the plan of g.
// Nothing is written or delivered. Safety rules that would refuse the commands are
// reported in notes, and do not hold them.
func (o *Orders) Suppose(ctx context.Context, l *current.Live, g *current.Generation, commands []intent.Command) (after *routing.Snapshot, notes []string, err error) {
	in := o.inputFor(g, commands)
	drafts, notes, err := draft(g, in, commands)
	if err != nil {
		return nil, nil, err
	}
	id := intent.ID{Time: o.members.Tick(time.Now()), Node: intent.NodeID(o.members.Replicas.Id())}
	var refused *api.Error
	switch err := o.admit(ctx, l, commands, drafts, in, id); {
	case errors.As(err, &refused) && refused.Kind == api.Conflict:
		notes = append(notes, "this would be refused: "+refused.Error())
		for i := range drafts {
			drafts[i].Reason, drafts[i].Bypass = "supposed", []string{intent.BypassMinEnabled}
		}
	case err != nil:
		return nil, nil, err
	}
	return l.Supposing(g, in.With(drafts, id)), notes, nil
}
