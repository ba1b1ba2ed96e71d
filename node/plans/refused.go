package plans

import (
	"fmt"
	"slices"

	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/members"
)

// checkRefused fails while the primary cannot use the newest plan. The other checks then compare g
// with an earlier plan, and miss the effect on the nodes that serve the newest one.
//
// If no node serves the newest plan, a corrected document passes, because it may end an outage.
// A rollback to the primary's active plan is always held. It may have failed another check before
// the restart, and would now be compared only with itself.
func (pl *Plans) checkRefused(before *current.Live, g *current.Generation, bypass []string) []safety.Violation {
	f := pl.applyErr.Load()
	if f == nil || !f.invalid || pl.Primary() != pl.heads.ID() || slices.Contains(bypass, catalogue.CheckRefusedPlan) {
		return nil
	}
	reports := pl.members.Reports()
	mayBeServed := slices.ContainsFunc(pl.members.Others(), func(n members.Registration) bool {
		r, reported := reports[n.ID]
		return !reported || r.Hash != "" && r.RefusedSeq != f.version.Seq
	})
	reverts := before != nil && !before.Provisional() && before.Version.Hash == g.Version.Hash
	if !mayBeServed && !reverts {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckRefusedPlan, Text: fmt.Sprintf(
		"node %s cannot use plan %s, so it cannot check whether replacing that plan is safe. Stop that node and promote one that serves the plan, "+
			"or replace it anyway with: meridian plan apply FILE --bypass %s --reason WHY", pl.opts.Node, f.version, catalogue.CheckRefusedPlan)}}
}
