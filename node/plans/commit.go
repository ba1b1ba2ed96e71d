package plans

import (
	"context"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/members/nodereport"
	"meridian/node/plans/planhead"
	"meridian/node/replica"
)

// proposal is a plan that is about to be committed.
type proposal struct {
	bundle *configs.Bundle
	amend  func(*current.Live) (*configs.Bundle, error) // if not nil, derives bundle from the active plan
	source string
	by     string
	reason string
	bypass []string // safety checks to skip
	term   uint64   // new term if this is a promotion, otherwise 0

	profiles []string       // if not empty, the author may change only the objects of these profiles
	grants   []string       // with profiles, the address patterns that the author may add
	fileHash string         // hash of this node's service document, recorded with the plan; may be empty
	dismiss  *planhead.Span // superseded plans to dismiss

	change *api.Change // if not nil, it is completed, and the plan is pushed to the other nodes
}

// committed is the result of a commit.
type committed struct {
	answers  api.AnswerChanges
	delivery *replica.Change // nil unless the proposal has a change
}

// byFile is the author of plans that were read from the primary's file.
const byFile = "file"

// commit checks a proposal and makes it the cluster's newest plan. This node must be
// the primary, or be promoting itself, and the caller must hold the load lock. Every
// step that can fail happens before the active plan changes.
func (pl *Plans) commit(ctx context.Context, before *current.Live, p proposal) (out committed, err error) {
	v, err := pl.versionToCommit(p.term)
	if err != nil {
		return out, err
	}
	g, err := pl.compileProposal(before, p, v)
	if err != nil {
		return out, err
	}
	held := pl.check(ctx, before, g, p.bypass, false)
	if err := ctx.Err(); err != nil { // some peers may not have responded
		return out, api.Errorf(api.Unavailable, "the plan was not applied because checking it on the other nodes was interrupted: %v", err)
	}
	if len(held.Dangers)+len(held.Rejections) > 0 {
		if p.isShared() {
			pl.hold(held)
		}
		return out, held
	}
	previous, _ := pl.heads.Newest()
	h := pl.newHead(g, before, previous, p)
	if p.term != 0 && p.fileHash != "" { // first, so that a crash cannot leave a primary without this record
		pl.rememberFile(p.fileHash, p.term)
	}
	out.delivery, err = pl.writeHead(ctx, g, h, p, func() {
		out.answers = pl.applyCommitted(before, g, previous, h, p)
		if p.change != nil {
			pl.describeCommitted(p.change, out.answers, p.profiles)
		}
	})
	return out, err
}

// applyCommitted activates the plan g after its head h has replaced previous.
func (pl *Plans) applyCommitted(before *current.Live, g *current.Generation, previous, h planhead.Head, p proposal) api.AnswerChanges {
	if p.isShared() {
		pl.held.Store(nil)
	}
	if lost := pl.lost.Load(); lost != nil && lost.hash == g.Version.Hash { // so that it can be rolled back to
		pl.lost.Store(nil)
	}
	pl.applyErr.Store(nil)
	if p.term != 0 {
		pl.proposed.Store(true) // the promotion has already read the file
	}
	pl.record(g, h)
	if pl.opts.Clustered && previous.Version().Compare(h.Parent) > 0 { // this node never applied the previous head
		pl.recordSuperseded(pl.entryFor(previous))
	}
	diff := pl.activate(before, g)
	if after := pl.current.Load(); before != nil && after != nil {
		pl.shifts.Add(h.At, safety.Shift(before, after.Snapshot, g))
	}
	pl.noteFile(p.fileHash, g)
	return diff
}

// noteFile remembers the content of this node's file after a commit, and reports
// it if it differs from the new plan.
func (pl *Plans) noteFile(hash string, g *current.Generation) {
	switch {
	case hash == g.Version.Hash:
		pl.rememberFile(hash, g.Version.Term)
		pl.ignored.Store(nil)
	case hash != "" && hash == pl.known.Hash:
		pl.reportIgnored(hash)
	}
}

// newHead builds the head that announces g. before is the active plan, which g
// replaces, and previous is the newest head so far.
func (pl *Plans) newHead(g *current.Generation, before *current.Live, previous planhead.Head, p proposal) planhead.Head {
	h := planhead.Head{
		Term: g.Version.Term, Seq: g.Version.Seq, Hash: g.Version.Hash, Writer: pl.heads.ID(), At: time.Now().UTC(),
		By: headText(p.by), Reason: headText(p.reason), Source: headText(p.source), Resolved: pl.resolvedBy(previous, p),
	}
	if before != nil && !before.Provisional() {
		h.Parent = before.Version
		parent := previous
		if parent.Version() != h.Parent {
			entry, _ := pl.entryOf(h.Parent)
			parent = planhead.Head{Term: h.Parent.Term, Seq: h.Parent.Seq, Writer: entry.WriterID, Lineage: entry.Lineage}
		}
		h.Lineage = parent.Ancestry()
	}
	h.Lineage = h.Lineage.With(planhead.Span{Term: h.Term, Writer: h.Writer, First: h.Seq, Last: h.Seq})
	return h
}

// headText returns s as valid UTF-8, truncated to fit into a head.
func headText(s string) string {
	return nodereport.Cut(strings.ToValidUTF8(s, "\uFFFD"), planhead.MaxText)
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
func (pl *Plans) writeHead(ctx context.Context, g *current.Generation, h planhead.Head, p proposal, apply func()) (*replica.Change, error) {
	b := replica.Batch{Bypass: p.bypass, Change: p.change, Apply: func() error {
		_ = pl.heads.Save() // first, so that after a crash this node knows who wrote its plan
		apply()
		return pl.checkSaved()
	}}
	if p.by == byFile || !pl.opts.Clustered { // the file is read again after a restart
		b.Bypass = []string{catalogue.CheckStored}
	}
	if pl.opts.Clustered { // a standalone node needs no head
		draft, err := h.Draft()
		if err != nil {
			return nil, err
		}
		if err := pl.archive(g); err != nil && pl.heads.MustStore(b.Bypass) {
			return nil, replica.NotStored(err)
		}
		b.Drafts = []cluster.Draft{draft}
	}
	return pl.heads.Commit(ctx, b)
}

// restoreHead writes the head of the active plan again if this node committed that plan
// but has lost the head, for example in a crash.
func (pl *Plans) restoreHead(ctx context.Context) {
	if _, _, missing := pl.headMissing(); !missing || pl.lock(ctx) != nil {
		return
	}
	defer pl.unlock()
	previous, l, missing := pl.headMissing()
	if !missing {
		return
	}
	p := proposal{bundle: l.Bundle, source: l.Source, by: "restart", bypass: []string{catalogue.CheckStored}}
	h := pl.newHead(l.Generation, nil, previous, p)
	h.Parent = previous.Version()
	h.Lineage = previous.Ancestry().With(planhead.Span{Term: h.Term, Writer: h.Writer, First: previous.Seq + 1, Last: h.Seq})
	if _, err := pl.writeHead(ctx, l.Generation, h, p, func() { pl.record(l.Generation, h) }); err != nil {
		pl.log.Error("plan not announced to peers", "error", err)
	}
}

// headMissing reports whether the active plan is newer than the newest head and belongs
// to this node's term as primary.
func (pl *Plans) headMissing() (h planhead.Head, l *current.Live, missing bool) {
	l = pl.current.Load() // read first, because a commit writes the head before it applies the plan
	h, known := pl.heads.Newest()
	return h, l, known && l != nil && h.Writer == pl.heads.ID() && l.Version.Term == h.Term && l.Version.Seq > h.Seq
}
