package plans

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checker decides whether a plan is held.
type checker struct {
	o        *Options
	history  *planstore.History
	role     *primary.Role
	lock     *loadLock
	file     *serviceFile
	failures *Failures
	peers    *peerCompiler
	owners   *Ownership

	shifts safety.Shifts
}

// check runs the safety checks on g, and has the other nodes compile it. A dry run does the latter
// even if a safety check fails.
func (ck *checker) check(ctx context.Context, before *snapshot.Live, g *snapshot.Generation, bypass []string, dryRun bool,
) (held *HeldPlan, running map[cluster.NodeID]bool) {
	running = ck.peers.rollCall(ctx) // first, because the safety checks send the plan to other nodes too
	held = &HeldPlan{At: time.Now(), Version: g.Version}
	held.Dangers = ck.runSafetyChecks(ctx, before, g, bypass, dryRun)
	if reached, all := reachedLocations(ck.o, running); all >= 3 && 2*reached < all && before != nil && !before.Provisional() {
		minority := []safety.Violation{{Rule: catalogue.CheckMajority, Text: minorityText(ck.o, reached, all)}}
		held.Dangers = append(held.Dangers, exceptBypassed(minority, bypass)...)
	}
	if len(held.Dangers) > 0 && !dryRun {
		return held, running
	}
	var lost map[cluster.NodeID]bool
	held.Rejections, lost = ck.peers.compileOnPeers(ctx, g, running)
	isActive := before != nil && !before.Provisional() && before.Version.Hash == g.Version.Hash // as in a promotion
	if ctx.Err() == nil && !isActive && !slices.Contains(bypass, catalogue.CheckNodeLost) {
		if ck.peers.rememberLost(g.Version.Hash, lost, running); len(lost) > 0 {
			held.Dangers = append(held.Dangers, ck.peers.lostViolation(lost))
		}
	}
	return held, running
}

// reachedLocations counts the locations that have nodes, and those among them that have this node or a running one.
func reachedLocations(o *Options, running map[cluster.NodeID]bool) (reached, all int) {
	places, responding := map[routing.LocationName]bool{}, map[routing.LocationName]bool{}
	for _, n := range o.Members.Registered() {
		if places[n.Place] = true; running[n.ID] || n.ID == o.Heads.Any.ID() {
			responding[n.Place] = true
		}
	}
	return len(responding), len(places)
}

func minorityText(o *Options, reached, all int) string {
	return fmt.Sprintf("node %s reaches only %d of %d locations, so the others may still be changing the plan. "+
		"If they are lost, use --bypass %s and give a reason", o.Node, reached, all, catalogue.CheckMajority)
}

// runSafetyChecks returns the checks that hold g, except those in bypass.
func (ck *checker) runSafetyChecks(ctx context.Context, before *snapshot.Live, g *snapshot.Generation, bypass []string,
	dryRun bool,
) []safety.Violation {
	if dangers := exceptBypassed(checkMigration(before.GenerationOrNil(), g), bypass); len(dangers) > 0 {
		return dangers // the other checks would only report its effects
	}
	dangers := slices.Concat(checkProtection(ck.o, before.GenerationOrNil(), g), ck.checkRefused(before, g),
		ck.checkEffectOnTraffic(ctx, before, g, bypass, dryRun))
	if before != nil && !before.Provisional() && !slices.Contains(bypass, catalogue.CheckProbes) {
		dangers = append(dangers, ck.o.CheckProbes(context.WithoutCancel(ctx), before.Generation, g, dryRun)...)
	}
	dangers = exceptBypassed(append(dangers, ck.checkLockout(ctx, before, g)...), bypass)
	return append(dangers, ck.checkDNSSEC(ctx, before.GenerationOrNil(), g, bypass, true)...)
}

// exceptBypassed returns the failed checks that are not in bypass.
func exceptBypassed(failed []safety.Violation, bypass []string) []safety.Violation {
	return slices.DeleteFunc(slices.Clone(failed), func(v safety.Violation) bool { return slices.Contains(bypass, v.Rule) })
}

// catchUpAfterRestore is how long a change may be one that was first made after the backup.
const catchUpAfterRestore = 30 * 24 * time.Hour

// checkEffectOnTraffic runs the safety checks that do not concern DNSSEC.
func (ck *checker) checkEffectOnTraffic(ctx context.Context, before *snapshot.Live, g *snapshot.Generation,
	bypass []string, dryRun bool,
) []safety.Violation {
	dangers := safety.Check(before, g, ck.o.Held(), ck.shifts.LastMinute(time.Now()))
	if before == nil {
		return dangers
	}
	isRecentRestore := func(e planstore.Entry) bool { return time.Since(e.RestoredAt) < catchUpAfterRestore }
	if slices.ContainsFunc(ck.history.Entries(), isRecentRestore) {
		dangers = append(dangers, safety.CheckAfterRestore(before, g)...)
	}
	if before.Provisional() {
		bypass = append(slices.Clip(bypass), catalogue.CheckLiveTraffic)
	}
	return append(dangers, ck.checkLiveTraffic(ctx, before.Generation, g, bypass, dryRun)...)
}

// checkLiveTraffic runs the safety checks that protect whatever has recently had traffic.
func (ck *checker) checkLiveTraffic(ctx context.Context, before, g *snapshot.Generation, bypass []string, dryRun bool,
) (dangers []safety.Violation) {
	if !slices.Contains(bypass, catalogue.CheckLiveTraffic) {
		dangers = ck.o.CheckTraffic(ctx, before, g)
	}
	// A plan that is held for its dependencies is retried. A removal must not be, because it would
	// pass after an hour without traffic.
	if len(dangers) == 0 && !slices.Contains(bypass, catalogue.CheckDependencies) {
		dangers = ck.o.CheckDependencies(ctx, before, g, dryRun)
	}
	return dangers
}

// holdAtStart holds the document that a node starts with if it undoes a migration, lets more clients in, breaks
// something that had traffic under the saved plan, or fails a DNSSEC check. saved may be nil.
func (ck *checker) holdAtStart(saved, g *snapshot.Generation) error {
	ctx := ck.o.Group.Context()
	continueMigration(saved, g)
	dangers := append(checkMigration(saved, g), checkProtection(ck.o, saved, g)...)
	switch {
	case len(dangers) > 0:
	case ck.o.Clustered: // the other checks run when the primary commits the document
		dangers = ck.o.DNSSEC.CheckUnsigning(ctx, saved, g, nil)
	case saved == nil: // there is no plan to fall back to, and importing a key needs a running node
		for _, d := range ck.checkDNSSEC(ctx, nil, g, nil, false) {
			ck.o.Logger.Error("dnssec keys not created", "reason", d.Text)
		}
	default:
		dangers = append(ck.checkLiveTraffic(ctx, saved, g, nil, false), ck.earlierFailures(saved, g, g.Bundle.Hash)...)
		dangers = append(dangers, ck.checkDNSSEC(ctx, saved, g, nil, len(dangers) > 0)...)
	}
	return ck.failures.holdFor(g, dangers)
}

// recordShift counts the traffic that g has moved towards the limit for later plans. g must be active.
func (ck *checker) recordShift(at time.Time, before *snapshot.Live, g *snapshot.Generation) {
	if after := ck.o.Publisher.Load(); before != nil && after != nil {
		ck.shifts.Add(at, safety.Shift(before, after.Snapshot, g))
	}
}

// checkRefused fails while the primary cannot use the newest plan. The other checks then compare g
// with an earlier plan, and miss the effect on the nodes that serve the newest one.
//
// If no node serves the newest plan, a corrected document passes, because it may end an outage.
// A rollback to the primary's active plan is always held. It may have failed another check before
// the restart, and would now be compared only with itself.
func (ck *checker) checkRefused(before *snapshot.Live, g *snapshot.Generation) []safety.Violation {
	f := ck.failures.applyErr.Load()
	if f == nil || !f.invalid || ck.role.Primary() != ck.o.Heads.Any.ID() {
		return nil
	}
	reports := ck.o.Members.Reports()
	mayBeServed := slices.ContainsFunc(ck.o.Members.Others(), func(n members.Registration) bool {
		r, reported := reports[n.ID]
		return !reported || r.Hash != "" && r.RefusedSeq != f.version.Seq
	})
	reverts := before != nil && !before.Provisional() && before.Version.Hash == g.Version.Hash
	if !mayBeServed && !reverts {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckRefusedPlan, Text: fmt.Sprintf(
		"node %s cannot use plan %s, so it cannot check whether replacing that plan is safe. "+
			"Stop that node and promote one that serves the plan, "+
			"or replace it anyway with: meridian plan apply FILE --bypass %s --reason WHY", ck.o.Node, f.version,
		catalogue.CheckRefusedPlan)}}
}

// checkDNSSEC runs the DNSSEC checks. It creates no keys for a plan that is held.
func (ck *checker) checkDNSSEC(ctx context.Context, before, g *snapshot.Generation, bypass []string, dryRun bool) []safety.Violation {
	dangers := ck.o.DNSSEC.CheckUnsigning(ctx, before, g, bypass)
	if dryRun || len(dangers) > 0 {
		return append(dangers, ck.o.DNSSEC.PrepareSigning(ctx, before, g, bypass, true)...)
	}
	return ck.acceptDNSSEC(ctx, before, g, bypass)
}

// acceptDNSSEC creates the keys and updates the DS states for a plan that has passed every other check.
func (ck *checker) acceptDNSSEC(ctx context.Context, before, g *snapshot.Generation, bypass []string,
) []safety.Violation {
	if dangers := ck.o.DNSSEC.PrepareSigning(ctx, before, g, bypass, false); len(dangers) > 0 {
		return dangers
	}
	return ck.o.DNSSEC.Accept(ctx, before, g)
}
