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
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// submitter commits a change or a promotion under the load lock, and describes the result.
type submitter struct {
	o        *Options
	role     *primary.Role
	syncer   *plansync.Syncer
	lock     *loadLock
	file     *serviceFile
	owners   *Ownership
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
	if p.term != 0 { // a promotion commits the current plan again
		if err := cmp.Or(sb.checkMajority(ctx, p.bypass), sb.catchUp(ctx, p.bypass, &out)); err != nil {
			return nil, out, err
		}
		p.bundle = sb.o.Publisher.Load().Bundle
		p.bypass = append(slices.Clip(p.bypass), catalogue.CheckRefusedPlan) // catchUp has warned if a plan will be superseded
		out.Findings = append(out.Findings, sb.file.sourceWarning()...)
	}
	before := sb.o.Publisher.Load()
	if p.amend != nil {
		if p.bundle, err = p.amend(before); err != nil {
			return nil, out, err
		}
	}
	if p.changesNothing(before) && !sb.failures.Refused() { // other nodes may be serving the refused plan
		out.Noop = true
		return nil, out, nil
	}
	var warnings []api.Finding
	p.fileHash, warnings = sb.file.warnings(p.bundle, p.rollback)
	out.Findings = slices.Concat(out.Findings, warnings, endpointWarnings(before, p.bundle))
	if t.DryRun {
		err = sb.dryRun(ctx, before, p, &out)
		return nil, out, err
	}
	out.At, p.change = time.Now().UTC(), &out
	result, err := sb.commits.commit(ctx, before, p)
	if err != nil {
		return nil, out, commitError(err, p.rollback)
	}
	return result.delivery, out, nil
}

// dryRun fills out with the version that a plan would get, its effect on DNS answers,
// and the safety checks that would hold it.
func (sb *submitter) dryRun(ctx context.Context, before *snapshot.Live, p proposal, out *api.Change) error {
	g, err := sb.owners.compileProposal(before, p, sb.role.NextVersion())
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return refused
	}
	if err != nil {
		return api.Errorf(api.Invalid, "%s", Reason(err))
	}
	out.Value, out.Answers = planhead.ShowVersion(g.Version).Text, safety.OnlyProfiles(safety.Compare(before, g), p.profiles)
	sb.checks.allowUndo(&p, g)
	for _, d := range sb.checks.runSafetyChecks(ctx, before, g, p.bypass, true) {
		out.Notes = append(out.Notes, fmt.Sprintf("this plan would be held by %s: %s", d.Rule, d.Text))
	}
	return nil
}

func commitError(err error, rollback bool) error {
	var held *HeldPlan
	var problems yamldoc.Problems
	switch {
	case errors.As(err, &held) && rollback && len(held.Dangers) > 0:
		return api.Errorf(api.Conflict, "%v. To roll back anyway, add --bypass %s", held, held.Dangers[0].Rule)
	case errors.As(err, &held):
		return api.Errorf(api.Conflict, "%v", held)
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
	term := max(l.Version.Term, h.Term, 1) + 1 // this node may have missed the first term
	p := proposal{source: cmp.Or(h.Source, l.Source), by: t.By, reason: t.Reason, bypass: t.Bypass, term: term}
	if sb.file.source() == "file" {
		p.source = sb.o.File
	}
	return sb.submit(ctx, p, t)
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
	running := sb.checks.peers.rollCall(ctx)
	all, reached := map[routing.LocationName]bool{}, map[routing.LocationName]bool{}
	for _, n := range sb.o.Members.Registered() {
		if all[n.Place] = true; running[n.ID] || n.ID == sb.o.Heads.Any.ID() {
			reached[n.Place] = true
		}
	}
	if len(all) < 3 || 2*len(reached) > len(all) || slices.Contains(bypass, catalogue.CheckMajority) {
		return nil
	}
	return api.Errorf(api.Conflict, "node %s reaches only %d of %d locations, so the others may still be changing the plan. "+
		"If they are lost, use --bypass %s and give a reason", sb.o.Node, len(reached), len(all), catalogue.CheckMajority)
}
