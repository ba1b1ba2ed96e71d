package plans

import (
	"context"
	"fmt"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/members/rpc"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// committer makes a proposal the cluster's newest plan.
type committer struct {
	o         *Options
	history   *planstore.History
	role      *primary.Role
	lock      *loadLock
	file      *serviceFile
	merger    *merger
	failures  *Failures
	peers     *peerCompiler
	checks    *checker
	activator *Activator
}

// committed is the result of a commit.
type committed struct {
	answers  api.AnswerChanges
	delivery *replica.Change // nil unless the proposal has a change
}

// commit checks a proposal and makes it the cluster's newest plan. This node must be
// the primary, or be promoting itself, and the caller must hold the load lock. Every
// step that can fail happens before the active plan changes.
func (cm *committer) commit(ctx context.Context, before *snapshot.Live, p proposal) (out committed, err error) {
	v, err := cm.role.VersionToCommit(p.term)
	if err != nil {
		return out, err
	}
	g, err := cm.merger.owners.compileProposal(before, p, v)
	if err != nil {
		return out, err
	}
	if !p.endsMigration() {
		continueMigration(before.GenerationOrNil(), g) // before the other nodes get the plan
	}
	ctx = rpc.WithSkipList(ctx)
	defer func() { cm.o.Canary.End(ctx, err == nil) }()
	held, err := cm.checks.checkProposal(ctx, before, g, p)
	if err != nil {
		return out, err
	}
	if err := ctx.Err(); err != nil { // some peers may not have responded
		return out, api.Errorf(api.Unavailable, "the plan was not applied because checking it on the other nodes was interrupted: %v", err)
	}
	if len(held.Dangers)+len(held.Rejections) > 0 {
		// A refused rollback leaves nothing to correct, and a command must not hide that the file is held.
		if p.isShared() && !p.rollback && (p.isFile(cm.o) || !cm.failures.holdsFile(before)) {
			cm.failures.hold(held)
		}
		return out, held
	}
	if _, err := cm.role.VersionToCommit(p.term); err != nil { // another node may have been promoted meanwhile
		return out, err
	}
	cm.warn(p, held.Warnings)
	previous, _ := cm.o.Heads.Newest()
	h := cm.newHead(g, before, previous, p)
	if p.term != 0 { // first, so that a crash cannot leave a primary without this record
		cm.file.adopt(p.term, before.Version.Seq)
	}
	out.delivery, err = cm.writeHead(ctx, g, h, p, func() {
		out.answers = cm.applyCommitted(before, g, previous, h, p)
		if p.change != nil {
			cm.describeCommitted(p.change, out.answers, p.profiles)
		}
	})
	return out, err
}

// warn tells the author of a plan about findings that do not hold it.
func (cm *committer) warn(p proposal, warnings []api.Finding) {
	for _, w := range warnings {
		cm.o.Logger.Warn("plan accepted with warning", "check", w.Rule, "warning", w.Text)
	}
	if p.change != nil {
		p.change.Findings = append(p.change.Findings, warnings...)
	}
}

// applyCommitted activates the plan g after its head h has replaced previous.
func (cm *committer) applyCommitted(before *snapshot.Live, g *snapshot.Generation, previous, h planhead.Head, p proposal) api.AnswerChanges {
	cm.peers.forgetLost(g.Version.Hash)
	cm.failures.clearApplyFailure()
	if p.term != 0 {
		cm.file.setProposed(true) // the promotion has already read the file
	}
	cm.history.Record(before.GenerationOrNil(), g, h)
	if p.whole {
		cm.history.SetSuspect(p.suspectID(), false, nil)
	}
	if cm.o.Clustered && previous.Version().Compare(h.Parent) > 0 { // this node never applied the previous head
		cm.history.RecordSuperseded(cm.history.EntryFor(previous))
	}
	diff := cm.activator.activate(before, g)
	cm.checks.recordShift(h.At, before, g)
	cm.settle(before, p, g.Version)
	return diff
}

// settle notes that the active plan, whose version is v, has all the changes of p. before may be nil.
func (cm *committer) settle(before *snapshot.Live, p proposal, v intent.PlanVersion) {
	cm.merger.record(p.document, v.Seq)
	endsRejection := p.isFile(cm.o) || p.term != 0
	if endsRejection || p.isShared() && !cm.failures.holdsFile(before) {
		cm.failures.clearHeld()
	}
	if p.isFile(cm.o) {
		cm.file.remember(p.document.bundle.Hash, v.Term)
		cm.file.clearIgnored()
	}
	switch {
	case before == nil || before.Rejected == "":
	case endsRejection:
		cm.o.Publisher.SetRejected("")
	default: // a new plan has cleared it
		cm.o.Publisher.SetRejected(before.Rejected)
	}
}

// newHead builds the head that announces g. before is the active plan, which g
// replaces, and previous is the newest head so far.
func (cm *committer) newHead(g *snapshot.Generation, before *snapshot.Live, previous planhead.Head, p proposal) planhead.Head {
	h := planhead.Head{
		Term: g.Version.Term, Seq: g.Version.Seq, Hash: g.Version.Hash, Writer: cm.o.Heads.Any.ID(), At: time.Now().UTC(),
		By: headText(p.by), Reason: headText(p.reason), Source: headText(p.source),
		Resolved: cm.history.ResolvedBy(previous, p.bundle.Hash, p.dismiss), RevertsFrom: p.revertsFrom,
	}
	if before != nil && !before.Provisional() {
		h.Parent = before.Version
		parent := previous
		if parent.Version() != h.Parent {
			entry, _ := cm.history.Find(h.Parent)
			parent = planhead.Head{Term: h.Parent.Term, Seq: h.Parent.Seq, Writer: entry.WriterID, Lineage: entry.Lineage}
		}
		h.Lineage = parent.Ancestry()
	} else if p.term != 0 { // this node has missed all plans, so its promotion supersedes all
		h.Lineage = planhead.Spans{{Term: 1}}
	}
	h.Lineage = h.Lineage.With(planhead.Span{Term: h.Term, Writer: h.Writer, First: h.Seq, Last: h.Seq})
	return h
}

// headText returns s as valid UTF-8, truncated to fit into a head.
func headText(s string) string {
	return shorten.To(strings.ToValidUTF8(s, "\uFFFD"), planhead.MaxText)
}

// checkReason rejects a reason that does not fit into a head.
func checkReason(reason string) error {
	if len(reason) > planhead.MaxText {
		return api.Errorf(api.Invalid, "reason %.20q… is %d bytes long in UTF-8; the limit is %d", reason, len(reason), planhead.MaxText)
	}
	return nil
}

// writeHead makes h the newest head, which commits the plan g, and calls apply before the
// other nodes are told. If it fails, nothing has changed. The document is saved first, so
// that a node that crashes afterwards finds it by the head.
func (cm *committer) writeHead(ctx context.Context, g *snapshot.Generation, h planhead.Head, p proposal,
	apply func(),
) (*replica.Change, error) {
	b := replica.Batch{Bypass: p.bypass, Change: p.change, Apply: func() error {
		_ = cm.o.Heads.Any.Save() // first, so that after a crash this node knows who wrote its plan
		apply()
		return cm.activator.checkSaved()
	}}
	if p.by == byFile || !cm.o.Clustered && p.rollback { // a repair must work, and the file is read again after a restart
		b.Bypass = []string{catalogue.CheckStored}
	}
	if cm.o.Clustered { // a standalone node needs no head
		draft, err := h.Draft()
		if err != nil {
			return nil, err
		}
		if err := cm.history.Archive(g); err != nil && cm.o.Heads.Any.MustStore(b.Bypass) {
			return nil, replica.NotStored(err)
		}
		b.Drafts = []cluster.Draft{draft}
	}
	return cm.o.Heads.Any.Commit(ctx, b)
}

// restoreHead writes the head of the active plan again if this node committed that plan
// but has lost the head, for example in a crash.
func (cm *committer) restoreHead(ctx context.Context) {
	if _, _, missing := cm.headMissing(); !missing || cm.lock.acquire(ctx) != nil {
		return
	}
	defer cm.lock.release()
	previous, l, missing := cm.headMissing()
	if !missing {
		return
	}
	p := proposal{bundle: l.Bundle, source: l.Source, by: "restart", bypass: []string{catalogue.CheckStored}}
	h := cm.newHead(l.Generation, nil, previous, p)
	h.Parent = previous.Version()
	h.Lineage = previous.Ancestry().With(planhead.Span{Term: h.Term, Writer: h.Writer, First: previous.Seq + 1, Last: h.Seq})
	if _, err := cm.writeHead(ctx, l.Generation, h, p, func() { cm.history.Record(nil, l.Generation, h) }); err != nil {
		cm.o.Logger.Error("plan not announced to peers", "error", err)
	}
}

// headMissing reports whether the active plan is newer than the newest head and belongs
// to this node's term as primary.
func (cm *committer) headMissing() (h planhead.Head, l *snapshot.Live, missing bool) {
	l = cm.o.Publisher.Load() // read first, because a commit writes the head before it applies the plan
	h, known := cm.o.Heads.Newest()
	return h, l, known && l != nil && h.Writer == cm.o.Heads.Any.ID() && l.Version.Term == h.Term && l.Version.Seq > h.Seq
}

// describeCommitted completes a change once its plan is active.
func (cm *committer) describeCommitted(out *api.Change, diff api.AnswerChanges, profiles []string) {
	after := cm.o.Publisher.Load()
	out.ID, out.Value = changeID(after.Version), planhead.ShowVersion(after.Version).Text
	out.Answers = safety.OnlyProfiles(&diff, profiles)
	for _, h := range overriddenSettings(cm.o, after, after.Generation) {
		if len(profiles) > 0 && !cm.merger.owners.Owns(profiles, h.Object) {
			continue
		}
		out.Notes = append(out.Notes, fmt.Sprintf("%s of %s remains %s because of an override set by %s", h.Property,
			h.Object, h.Intent.Value, api.DescribeCaller(h.Intent.By)))
	}
}
