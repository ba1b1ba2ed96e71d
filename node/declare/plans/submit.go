package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs/yamldoc"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/resource"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// submitter commits a change or a promotion under the load lock, and describes the result.
type submitter struct {
	o        *Options
	role     *primary.Role
	syncer   *plansync.Syncer
	lock     *loadLock
	file     *serviceFile
	merger   *merger
	failures *Failures
	checks   *checker
	commits  *committer
	follower *Follower
}

// submit commits a plan and waits for the nodes that t asks for.
func (sb *submitter) submit(ctx context.Context, p proposal, t api.ChangeOptions) (api.Change, error) {
	var cause error
	if !t.DryRun && len(t.Profiles) == 0 && sb.isUrgent(p) {
		cause = errTrialStopped
	}
	if err := sb.lock.acquireFor(ctx, cause); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "%v", err)
	}
	c, out, err := sb.submitLocked(ctx, p, t)
	sb.lock.release()
	if errors.Is(err, errRetry) {
		return sb.submit(ctx, p, t)
	}
	if c == nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// submitLocked commits a plan and starts to deliver it. c is nil if nothing was
// committed. The caller must hold the load lock.
func (sb *submitter) submitLocked(ctx context.Context, p proposal, t api.ChangeOptions) (c *replica.Change, out api.Change, err error) {
	out = api.Change{
		Kind: "plan", Object: "plan", By: t.By, Reason: t.Reason, Node: sb.o.Node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	p.profiles, p.grants = t.Profiles, t.AllowedAddresses
	if p.term != 0 { // a promotion commits the current plan again, unless it is part of an undo
		if err := cmp.Or(sb.checkMajority(ctx, p.bypass), sb.catchUp(ctx, p.bypass, &out)); err != nil {
			return nil, out, err
		}
		p.bundle = sb.o.Publisher.Load().Bundle
		p.bypass = append(slices.Clip(p.bypass), catalogue.CheckRefusedPlan) // catchUp has warned if a plan will be superseded
		out.Findings = append(out.Findings, sb.file.promotionWarnings(p.bundle)...)
	}
	before := sb.o.Publisher.Load()
	if t.DryRun {
		out.State = planhead.ShowVersion(before.Version).Text
	}
	if p.amend != nil {
		if p.bundle, err = p.amend(before, &p); err != nil {
			return nil, out, commitError(err, p)
		}
	}
	if out.Notes = append(out.Notes, p.notes...); p.changesNothing(before) && !sb.failures.Refused() { // others may serve that plan
		if out.Noop = true; !t.DryRun {
			sb.commits.settle(before, p, before.Version)
		}
		return nil, out, nil
	}
	if t.DryRun {
		err = sb.dryRun(ctx, before, p, &out)
		return nil, out, err
	}
	out.At, p.change = time.Now().UTC(), &out
	result, err := sb.commits.commit(ctx, before, p)
	if err != nil {
		return nil, out, commitError(err, p)
	}
	return result.delivery, out, nil
}

// dryRun fills out with the version that a plan would get, its effect on DNS answers,
// and the safety checks that would hold it.
func (sb *submitter) dryRun(ctx context.Context, before *snapshot.Live, p proposal, out *api.Change) error {
	g, err := sb.merger.owners.compileProposal(before, p, sb.role.NextVersion())
	if err != nil {
		return asInvalid(commitError(err, p))
	}
	out.Value, out.Answers = planhead.ShowVersion(g.Version).Text, safety.OnlyProfiles(safety.Compare(before, g), p.profiles)
	for _, d := range sb.checks.runSafetyChecks(ctx, before, g, p.bypass, true) {
		text := fmt.Sprintf("this plan would be held by %s: %s", d.Rule, d.Text)
		out.Findings = append(out.Findings, api.Finding{Rule: d.Rule, Severity: api.Refusal, Text: text})
	}
	return nil
}

func commitError(err error, p proposal) error {
	var held *HeldPlan
	var problems yamldoc.Problems
	switch {
	case errors.As(err, &held) && p.rollback && len(held.Dangers) > 0:
		return api.Errorf(api.Conflict, "%v. To roll back anyway, add --bypass %s", held, held.Dangers[0].Rule)
	case errors.As(err, &held):
		return api.Errorf(api.Conflict, "%v", held)
	case errors.As(err, &problems) && p.undoes != "":
		d, _ := resource.Open(p.bundle) // it has errors only if it is too large
		refusal := api.Errorf(api.Conflict, "%s cannot be undone, because later changes depend on it: %s", p.undoes, Reason(err))
		return cmp.Or(d, &resource.Document{}).Explain(refusal)
	case errors.As(err, &problems):
		return api.Errorf(api.Invalid, "%s", Reason(err))
	}
	return err
}

// promote makes this node the primary. It commits the newest plan that it can serve
// under the next term.
func (sb *submitter) promote(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	sb.syncer.SyncWith(ctx, sb.o.Members.Others())
	l := sb.o.Publisher.Load()
	if l == nil {
		return api.Change{}, api.Errorf(api.Unavailable, "node %s cannot be promoted because it has no plan yet", sb.o.Node)
	}
	h, _ := sb.o.Heads.Newest()
	p := proposal{source: cmp.Or(h.Source, l.Source), by: t.By, reason: t.Reason, bypass: t.Bypass, term: sb.nextTerm(l)}
	if sb.file.source() == "file" {
		p.source = sb.o.File
	}
	return sb.submit(ctx, p, t)
}

func (sb *submitter) nextTerm(l *snapshot.Live) uint64 {
	h, _ := sb.o.Heads.Newest()
	return max(l.Version.Term, h.Term, 1) + 1 // this node may have missed the first term
}

// catchUpTimeout is how long a promotion tries to fetch the newest plan. It must be
// well below the CLI's default timeout.
const catchUpTimeout = 5 * time.Second

// catchUp applies the newest known plan before a promotion, whose higher term would
// otherwise undo it. If that fails, the promotion needs a bypass, as when the plan has
// been lost with the old primary. It adds warnings to out about the plans that are or
// may be superseded.
func (sb *submitter) catchUp(ctx context.Context, bypass []string, out *api.Change) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	h, known := sb.o.Heads.Newest()
	if !known {
		return nil
	}
	version := planhead.ShowVersion(h.Version()).Text
	if err := sb.follower.applyHead(ctx, h); err != nil {
		if !slices.Contains(bypass, catalogue.CheckNewerPlan) {
			return api.Errorf(api.Conflict, "node %s cannot apply plan %s (%s), so promoting it would revert all nodes to "+
				"an older plan. Promote a node that serves that plan, or use --bypass %s and give a reason",
				sb.o.Node, version, Reason(err), catalogue.CheckNewerPlan)
		}
		if !out.DryRun {
			sb.o.Logger.Warn("promoting without newest plan", "version", version, "error", err)
		}
		out.Findings = append(out.Findings, warning("plan_given_up", "this promotion supersedes plan %s. To restore it afterwards, run: %s",
			version, planstore.RestoreCommand(h.Version()))...)
		out.Notes = append(out.Notes, fmt.Sprintf("plan %s will be superseded and all nodes will revert to the active plan "+
			"of %s, because that node cannot apply it: %s",
			version, sb.o.Node, Reason(err)))
	}
	if sb.o.Members.Gossip()[h.Writer].State != cluster.Alive {
		out.Findings = append(out.Findings, warning("primary_unreachable",
			"the current primary %s is unreachable. If it accepted plans after %s, "+
				"they will be superseded, and status will report them as plan_superseded when that node returns",
			sb.o.Members.NameOf(h.Writer), version)...)
	}
	return nil
}

// checkMajority refuses to promote this node if it reaches at most half of three or more locations. The others
// may still have a primary, whose changes the promotion would supersede.
func (sb *submitter) checkMajority(ctx context.Context, bypass []string) error {
	reached, all := reachedLocations(sb.o, sb.checks.peers.rollCall(ctx))
	if all < 3 || 2*reached > all || slices.Contains(bypass, catalogue.CheckMajority) {
		return nil
	}
	return api.Errorf(api.Conflict, "%s", minorityText(sb.o, reached, all))
}
